//! The templates of `docs/templates.md` with real Ansible and Puppet.

use std::collections::BTreeMap;
use std::fs;

use serde_json::json;
use support::programs::{example, on_path};
use support::project;

use crate::harness::site::{BROKERS, CONTROLLERS, Outcome, Run, Site, USUAL, file, host, name};
use crate::loops::migrate;
use crate::loops::role::set_up_ansible;

const LONGER_RETENTION: &str = "changes log.retention.hours from 72 to 96";
const OLD_PHASE: &str = "the file starts a ZooKeeper broker";

/// For each node, the lines of its first file that the template doesn't write.
type OtherLines = BTreeMap<i32, String>;

pub(super) fn other_lines(site: &Site) -> OtherLines {
    let template = fs::read_to_string(project("docs/recipes/server.properties.j2")).expect("the template");
    let is_other = |line: &&str| {
        line.split_once('=')
            .is_some_and(|(name, _)| !template.contains(&format!("\n{name}=")))
    };
    let of_node = |id| {
        let text = site.hosts.as_root(&host(id), &format!("cat {}", file(id)));
        (id, text.lines().filter(is_other).collect::<Vec<_>>().join("\n"))
    };
    site.layout.nodes().into_iter().map(of_node).collect()
}

fn with_longer_retention(lines: &OtherLines) -> OtherLines {
    let longer = |(id, text): (&i32, &String)| (*id, text.replace("hours=72", "hours=96"));
    lines.iter().map(longer).collect()
}

fn phase(id: i32, stage: &str) -> &str {
    match (CONTROLLERS.contains(&id), stage) {
        (false, "finalized") => "brokers-migrated",
        (true, "finalized") | (false, _) => stage,
        (true, _) => "quorum-provisioned",
    }
}

/// The directory of the proof doesn't exist yet.
fn begin_soak_period(site: &Site) {
    let script = r#"proof=/var/lib/kraft-check/soak.json
        printf 'soak = "5s"\nsoak-proof = "%s"\n' $proof >>/etc/kraft-check/config.toml
        kraft-check status --snapshot $proof"#;
    for id in CONTROLLERS {
        site.hosts.as_root(&host(id), script);
    }
}

fn play(site: &Site, stage: &str, lines: &OtherLines, flags: &str) -> Outcome {
    site.run(&format!("{} {flags}", prepare_play(site, stage, lines)))
}

/// Writes the inventory, and returns the command of the manual.
pub(super) fn prepare_play(site: &Site, stage: &str, lines: &OtherLines) -> String {
    let brokers: Vec<i32> = lines.keys().copied().filter(|id| !CONTROLLERS.contains(id)).collect();
    set_up_ansible(site, &brokers, |id| {
        json!({
            "ansible_pipelining": true,
            "kafka_node": name(id),
            "kafka_phase": phase(id, stage),
            "kafka_voters": site.voters(),
            "kafka_zookeeper": site.zookeeper_connect(),
            "kafka_other_lines": lines[&id],
            "kafka_properties": file(id),
        })
    });
    example("docs/templates.md", "## Ansible", "sh").trim().to_owned()
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn ansible_template_migrates_and_refuses_mistakes() {
    Site::with_producer(USUAL, |site| {
        let mut lines = other_lines(site);
        let unused = "--limit c1 -e kafka_properties=/etc/kafka/server.properties";
        play(site, "zookeeper", &lines, unused)
            .ended(2, &[])
            .printed("it runs with /etc/kafka/controller.properties");
        migrate(site, |stage, nodes| {
            if stage == "brokers-migrated" {
                lines = with_longer_retention(&lines);
                play(site, stage, &lines, "--limit b1")
                    .ended(2, &[])
                    .printed(LONGER_RETENTION);
                let accepted = play(site, stage, &lines, "-e kafka_accept=only-changes-of-step");
                let output = &accepted.ended(0, nodes).printed(LONGER_RETENTION).output;
                assert!(output.find(LONGER_RETENTION) < output.find("changed: [b2]"));
                return;
            }
            if stage == "finalized" {
                play(site, stage, &lines, "--limit c1")
                    .ended(2, &[])
                    .printed("no soak period is set");
                begin_soak_period(site);
            }
            play(site, stage, &lines, "").ended(0, nodes);
        });
        let files = site.files();
        for flags in ["--limit b1", "--limit b1 -e kafka_delivery=repair"] {
            play(site, "zookeeper", &lines, flags).ended(2, &[]).printed(OLD_PHASE);
        }
        assert_eq!(site.files(), files);
        deliver_a_cure(site, &lines);
        deliver_a_first_file(site, lines);
    });
}

/// Broker 2 has a file with which it can't start, and a controller is down as well.
fn deliver_a_cure(site: &Site, lines: &OtherLines) {
    site.hosts.as_root(
        "b2",
        "systemctl stop kafka; echo num.partitions=many >>/etc/kafka/server.properties",
    );
    site.systemctl("stop", 3001);
    play(site, "finalized", lines, "--limit b2 -e kafka_delivery=repair").ended(0, &[]);
    for id in [3001, 2] {
        site.systemctl("start", id);
    }
    site.until("health", 0);
}

fn deliver_a_first_file(site: &Site, mut lines: OtherLines) {
    lines.insert(4, lines[&3].replace("b3:", "b4:"));
    play(site, "finalized", &lines, "--limit b4 -e kafka_delivery=repair").ended(2, &[]);
    play(site, "finalized", &lines, "--limit b4 -e kafka_delivery=first-file").ended(0, &[]);
    let cluster = &site.until("health", 0)["cluster"]["id"];
    site.hosts.as_root(
        "b4",
        &format!("kafka-storage.sh format --cluster-id={cluster} -c {}", file(4)),
    );
}

/// Returns the command that applies the manifest on the host of the node.
fn write_manifest(site: &Site, id: i32, stage: &str, lines: &OtherLines) -> &'static str {
    let target = site.hosts.as_root(&host(id), &format!("realpath {}", file(id)));
    let on_host = format!("'{}', properties => '{}'", lines[&id], target.trim());
    let node = example("docs/templates.md", "## Puppet", "puppet")
        .replace("broker/2", &name(id))
        .replace("brokers-in-migration", stage)
        .replace("zk1:2181", &site.zookeeper_connect())
        .replace(r#""listeners=PLAINTEXT://b2:9092\nlog.dirs=/var/lib/kafka""#, &on_host);
    let class = fs::read_to_string(project("docs/recipes/template.pp")).expect("a class");
    site.hosts.write(&host(id), "/tmp/site.pp", &(class + &node));
    // Otherwise, Facter would ask the metadata services of clouds.
    "puppet apply --detailed-exitcodes --facts_terminus yaml --certname node /tmp/site.pp"
}

fn assert_refused(site: &Site, id: i32, stage: &str, lines: &OtherLines, reason: &str) {
    let files = site.files();
    let apply = write_manifest(site, id, stage, lines);
    site.start_as("root", &host(id), apply)
        .finish()
        .ended(4, &[])
        .printed(reason);
    assert_eq!(site.files(), files);
}

#[test]
#[ignore = "needs Puppet, so only a slice runs it"]
fn puppet_agents_take_turns_and_refuse_mistakes() {
    on_path("puppet");
    Site::with_producer(USUAL, |site| {
        let lines = other_lines(site);
        let apply = write_manifest(site, 2, "brokers-in-migration", &lines);
        let with_link = format!("sed -i s,/srv/server,/etc/kafka/server, /tmp/site.pp; {apply}");
        site.start_as("root", "b2", &with_link)
            .finish()
            .ended(4, &[])
            .printed("is a link");
        assert_refused(
            site,
            1,
            "brokers-in-migration",
            &with_longer_retention(&lines),
            LONGER_RETENTION,
        );
        migrate(site, |stage, nodes| {
            if stage == "finalized" {
                assert_refused(site, 3001, stage, &lines, "no soak period is set");
                begin_soak_period(site);
            }
            let start_agent = |id: &i32| {
                let apply = write_manifest(site, *id, stage, &lines);
                let agent = format!("until kraft-check stage {stage} {id} -q; do {apply}; sleep 15; done");
                site.start_as("root", &host(*id), &agent)
            };
            // The agent of the last node starts first and ends last, so its outcome has all restarts.
            let agents: Vec<_> = nodes.iter().rev().map(start_agent).collect();
            let outcomes: Vec<Outcome> = agents.into_iter().map(Run::finish).collect();
            outcomes[0].ended(0, nodes).printed("answer Open: ");
        });
        assert_refused(site, BROKERS[0], "zookeeper", &lines, OLD_PHASE);
    });
}
