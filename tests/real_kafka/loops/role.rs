//! `docs/recipes/roll.yml` with real Ansible, over ssh and sudo.

use std::fs;

use serde_json::{Map, Value, json};
use support::programs::ansible;
use support::project;

use crate::loops::migrate;
use crate::loops::site::{BROKERS, OPERATOR, Site, USUAL, file, host, name};

pub(crate) fn allow_every_command(site: &Site) {
    for id in site.layout.nodes().into_iter().chain([4]) {
        site.hosts
            .write(&host(id), "/etc/sudoers.d/ansible", "sre ALL=(ALL) NOPASSWD: ALL\n");
    }
}

/// Gives the operator the recipes and an inventory.
pub(crate) fn set_up_ansible(site: &Site, brokers: &[i32], variables: impl Fn(i32) -> Value) {
    let group = |ids: &[i32]| json!({"hosts": ids.iter().map(|id| (host(*id), variables(*id))).collect::<Map<_, _>>()});
    let inventory = json!({
        "all": {"vars": {"ansible_python_interpreter": ansible("python")}},
        "kafka_brokers": group(brokers),
        "kafka_controllers": group(site.layout.controllers),
    });
    site.hosts
        .write(OPERATOR, "/srv/sre/inventory.yml", &inventory.to_string());
    let copy = "cd /usr/share/doc/kraft-check/docs/recipes; cp roll.yml template.yml server.properties.j2 /srv/sre";
    site.hosts.as_root(OPERATOR, copy);
    allow_every_command(site);
}

pub(crate) fn set_up_role(site: &Site) {
    set_up_ansible(
        site,
        &BROKERS,
        |id| json!({"kraft_node": name(id), "kraft_properties": file(id)}),
    );
}

/// The command in the comment of the playbook that ends with this text.
pub(crate) fn of_playbook(end: &str) -> String {
    let playbook = fs::read_to_string(project("docs/recipes/roll.yml")).expect("the recipe");
    let mut commands = playbook.lines().filter_map(|line| line.strip_prefix("#   "));
    commands.find(|line| line.ends_with(end)).expect("a command").to_owned()
}

#[test]
#[ignore = "a further migration, so only the release tier runs it"]
fn role_takes_its_order_from_the_gate() {
    Site::with_producer(USUAL, |site| {
        set_up_role(site);
        migrate(site, |stage, nodes| match stage {
            "brokers-migrated" => require_consent(site, &of_playbook(stage)),
            "finalized" => require_soak_period(site, nodes),
            _ => _ = site.run(&of_playbook(stage)).ended(0, nodes),
        });
    });
}

fn require_consent(site: &Site, play: &str) {
    let checksum = || site.hosts.as_root("b1", "sha256sum /etc/kafka/server.properties");
    let before = checksum();
    site.run(&format!("{play} -e kraft_restart=/bin/false"))
        .ended(2, &[])
        .printed("the old file is back");
    assert_eq!(checksum(), before);

    site.hosts
        .as_root("b1", "sed -i s/hours=72/hours=7/ /etc/kafka/server.properties");
    let change = "changes log.retention.hours from 72 to 7";
    site.run(play).ended(2, &[]).printed(change);
    let accepted = site.run(&format!("{play} -e kraft_accept=only-changes-of-step"));
    let output = &accepted.ended(0, &BROKERS).printed(change).output;
    assert!(output.find(change) < output.find("Restart Kafka]"));
}

fn require_soak_period(site: &Site, nodes: &[i32]) {
    let play = of_playbook("finalized");
    site.run(&play.replace("-e kraft_soak=72h", ""))
        .ended(2, &[])
        .printed("no soak period is set");
    site.run(&of_playbook("soak.json")).ended(0, &[]);
    site.run(&play.replace("72h", "5s")).ended(0, nodes);
    site.run(&play).ended(0, &[]);
}
