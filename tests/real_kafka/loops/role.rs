//! `docs/recipes/roll.yml` with real Ansible, over ssh and sudo.

use std::fs;

use serde_json::{Map, Value, json};
use support::programs::ansible;
use support::project;

use crate::harness::site::{BROKERS, OPERATOR, Site, USUAL, file, host, name};
use crate::loops::migrate;

pub(crate) fn allow_every_command(site: &Site) {
    for name in site.layout.kafka_hosts() {
        site.hosts
            .write(&name, "/etc/sudoers.d/ansible", "sre ALL=(ALL) NOPASSWD: ALL\n");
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
        site.layout.brokers,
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
#[ignore = "a further migration, so only a slice runs it"]
fn role_takes_its_order_from_the_gate() {
    Site::with_producer(USUAL, |site| {
        set_up_role(site);
        migrate(site, |stage, nodes| match stage {
            "brokers-migrated" => require_consent(site, &of_playbook(stage)),
            "finalized" => require_soak_period(site, nodes),
            _ => {
                let play = of_playbook(stage);
                refuse_file_of_another_broker(site, &play);
                preview_every_host(site, &play);
                stop_at_a_broker_that_stays_down(site, &play);
            }
        });
        name_interrupted_topic(site);
    });
}

fn refuse_file_of_another_broker(site: &Site, play: &str) {
    let set_id = |id: i32| {
        site.hosts
            .as_root("b1", &format!("sed -i 's/^broker.id=.*/broker.id={id}/' {}", file(1)))
    };
    set_id(2);
    site.run(play).ended(2, &[]).printed("isn't the file of broker/1");
    set_id(1);
}

fn preview_every_host(site: &Site, play: &str) {
    let before = site.files();
    for is_on_host in [true, false] {
        let preview = site.run(&format!("{play} --check --diff -e kraft_try_on_host={is_on_host}"));
        let output = &preview.ended(0, &[]).output;
        assert_eq!(
            output
                .matches(r#""name": "zookeeper.metadata.migration.enable""#)
                .count(),
            BROKERS.len()
        );
    }
    assert_eq!(site.files(), before);
}

fn stop_at_a_broker_that_stays_down(site: &Site, play: &str) {
    let before = site.files();
    let variables = json!({"kraft_restart": "systemctl stop kafka", "kraft_timeout": "15s"});
    site.run(&format!("{play} -e '{variables}'")).ended(2, &[]);
    assert_eq!(site.files()[1..], before[1..], "only broker 1 has got its file");
    site.systemctl("start", 1);
    site.run(play).ended(0, &[2, 3]);
}

fn name_interrupted_topic(site: &Site) {
    let create = "kafka-topics.sh --bootstrap-server b1:9092 --create --topic solo --replica-assignment 2";
    site.hosts.as_root(OPERATOR, create);
    let play = of_playbook("brokers-migrated").replace("brokers-migrated", "restart");
    site.run(&format!("{play} --limit b2 -e kraft_without_interruption=true"))
        .ended(2, &[])
        .printed("solo");
    site.run(&format!("{play} --limit b1,b2"))
        .ended(0, &[1, 2])
        .printed("While broker 2 is down, clients can't read or write solo");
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
    let accepting = format!("{play} -e kraft_accept=only-changes-of-step");
    site.run(&accepting).ended(2, &[]).printed("can lose records");

    site.hosts
        .as_root("b1", "sed -i s/hours=7/hours=96/ /etc/kafka/server.properties");
    let change = "changes log.retention.hours from 72 to 96";
    site.run(play).ended(2, &[]).printed(change);
    let accepted = site.run(&accepting);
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
