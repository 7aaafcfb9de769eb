//! The loop, the role and the templates take a cluster through each step, with the commands of the manual.

mod site;

use std::fs;

use serde_json::{Map, Value, json};
use support::programs::{ansible, example, on_path};
use support::project;

use crate::harness::partition_epochs::repair_until_open;
use crate::loops::site::{BROKERS, CONTROLLERS, Site, name};

const LEADER_LAST: [i32; 3] = [3001, 3003, 3002];
const TWICE: [i32; 6] = [1, 2, 3, 1, 2, 3];

fn of_manual(heading: &str) -> String {
    example("docs/loop.md", heading, "sh")
}

#[test]
#[ignore = "a further migration, so only the release tier runs it"]
fn script_migrates_and_restarts_after_a_kill() {
    Site::with_producer(|site| {
        assert_eq!(site.run_with_kill(&of_manual("## Migration")), (0, TWICE.into()));
        site.put_leader_in_the_middle();
        let finalize = of_manual("### Finalizing");
        assert_eq!(
            site.run(&finalize.replace("--since soak.json --soak 72h", "")),
            (2, Vec::new())
        );
        assert_eq!(
            site.run(&finalize.replace("72h", "72h --timeout 5s")),
            (124, Vec::new())
        );
        assert_eq!(
            site.run_with_kill(&finalize.replace("72h", "5s")),
            (0, LEADER_LAST.into())
        );
        site.until("stage finalized --health", 0);

        site.put_leader_in_the_middle();
        assert_eq!(
            site.run_with_kill(&of_manual("## Everyday restart")),
            (0, [LEADER_LAST, BROKERS].concat())
        );
        site.until("gate upgrade 3.9", 4);
        site.until("gate upgrade 3.9.7 2", 2);
    });
}

#[test]
#[ignore = "a further migration, so only the release tier runs it"]
fn script_rolls_back_after_a_kill() {
    Site::with_producer(|site| {
        assert_eq!(site.run(&of_manual("## Migration")), (0, TWICE.into()));
        assert_eq!(site.run_with_kill(&of_manual("## Rollback")), (2, BROKERS.into()));
        let by_hand = repair_until_open(&site.lab, &CONTROLLERS, || site.ask("gate rollback"));
        site.lab.stop(&CONTROLLERS);
        site.lab.run_commands(1, &by_hand["next_actions"][0]);
        let (code, mut restarted) = site.run_with_kill(&of_manual("## Rollback"));
        restarted.sort_unstable();
        assert_eq!((code, restarted), (0, BROKERS.into()));

        // The brokers of the lab never move their leaders back by themselves.
        let restart = of_manual("## Everyday restart").trim().to_owned() + " --skip 2 --leaders-back";
        let elect = format!(
            "--bootstrap-server {} --election-type preferred --all-topic-partitions",
            site.lab.broker(2)
        );
        let (code, first) = site.run(&format!("{restart} --timeout 40s"));
        assert!(code == 124 && site.output().contains("doesn't lead all its partitions"));
        site.lab.paste(2, &format!("kafka-leader-election.sh {elect}"));
        let (code, second) = site.run(&restart);
        assert!(
            code == 0 && matches!((&*first, &*second), ([1], [3]) | ([3], [1])),
            "{first:?} {second:?}"
        );
    });
}

fn restart_command(id: i32) -> String {
    format!("env NODE={} systemctl restart kafka", name(id))
}

/// The hosts are in another order than the gate's.
fn write_inventory(site: &Site, variables: impl Fn(i32) -> Value) {
    let group = |ids: [i32; 3]| json!({"hosts": ids.into_iter().map(|id| (format!("host{}", 9000 - id), variables(id))).collect::<Map<_, _>>()});
    let local = json!({
        "ansible_connection": "local",
        "ansible_become": false,
        "ansible_pipelining": true,
        "ansible_python_interpreter": ansible("python"),
        "kraft_delay": 1,
    });
    let inventory =
        json!({"all": {"vars": local}, "kafka_brokers": group(BROKERS), "kafka_controllers": group(CONTROLLERS)});
    fs::write(site.path("inventory.yml"), inventory.to_string()).expect("a file");
}

/// `take` returns the nodes that it has restarted.
fn migrate(site: &mut Site, mut take: impl FnMut(&mut Site, &str) -> (i32, Vec<i32>)) {
    for (stage, nodes) in [
        ("brokers-in-migration", BROKERS),
        ("brokers-migrated", BROKERS),
        ("finalized", LEADER_LAST),
    ] {
        if stage == "finalized" {
            site.put_leader_in_the_middle();
        }
        assert_eq!(take(site, stage), (0, nodes.into()), "{stage}");
        site.until(&format!("stage {stage} --health"), 0);
    }
}

#[test]
#[ignore = "a further migration, so only the release tier runs it"]
fn role_takes_its_order_from_the_gate() {
    Site::with_producer(|site| {
        write_inventory(
            site,
            |id| json!({"kraft_node": name(id), "kraft_properties": site.lab.file(id), "kraft_restart": restart_command(id)}),
        );
        let playbook = fs::read_to_string(site.path("roll.yml")).expect("the recipe");
        let command = |stage: &str| {
            let mut commands = playbook.lines().filter_map(|line| line.strip_prefix("#   "));
            commands
                .find(|line| line.ends_with(&format!("kraft_stage={stage}")))
                .expect("a command")
        };
        migrate(site, |site, stage| site.run(command(stage)));
        assert_eq!(site.run(command("finalized")), (0, Vec::new()));
    });
}

/// What a template needs to know about the files that the nodes have at first.
struct Lines(Vec<(i32, String)>);

impl Lines {
    fn of(site: &Site) -> Self {
        let read = |id| (id, fs::read_to_string(site.lab.file(id)).expect("a file"));
        Self(BROKERS.into_iter().chain(CONTROLLERS).map(read).collect())
    }

    fn zookeeper(&self) -> &str {
        self.0[0]
            .1
            .lines()
            .find_map(|line| line.strip_prefix("zookeeper.connect="))
            .expect("an address")
    }

    fn others(&self, id: i32) -> String {
        let template = fs::read_to_string(project("docs/recipes/server.properties.j2")).expect("the template");
        let lines = self
            .0
            .iter()
            .filter(|(other, _)| *other == id)
            .flat_map(|(_, file)| file.lines());
        let is_other = |line: &&str| {
            line.split_once('=')
                .is_some_and(|(name, _)| !template.contains(&format!("\n{name}=")))
        };
        lines.filter(is_other).collect::<Vec<_>>().join("\n")
    }
}

fn phase(id: i32, stage: &str) -> &str {
    match stage {
        "finalized" if BROKERS.contains(&id) => "brokers-migrated",
        _ if stage == "finalized" || BROKERS.contains(&id) => stage,
        _ => "quorum-provisioned",
    }
}

/// Afterward, the first phase must change no file of a broker.
fn migrate_by_template(site: &mut Site, mut apply: impl FnMut(&mut Site, &str) -> (i32, Vec<i32>)) {
    migrate(site, &mut apply);
    let before = Lines::of(site);
    let (code, restarted) = apply(site, "zookeeper");
    assert!(code != 0 && restarted.is_empty() && site.output().contains("the file starts a ZooKeeper broker"));
    assert_eq!(Lines::of(site).0, before.0);
}

#[test]
#[ignore = "a further migration, so only the release tier runs it"]
fn ansible_template_migrates_and_refuses_an_old_phase() {
    Site::with_producer(|site| {
        let lines = Lines::of(site);
        migrate_by_template(site, |site, stage| {
            write_inventory(site, |id| {
                json!({
                    "kafka_node": name(id),
                    "kafka_phase": phase(id, stage),
                    "kafka_voters": site.voters,
                    "kafka_zookeeper": lines.zookeeper(),
                    "kafka_other_lines": lines.others(id),
                    "kafka_properties": site.lab.file(id),
                    "kafka_restart": restart_command(id),
                    "kraft_recipes": project("docs/recipes"),
                })
            });
            site.run(&example("docs/templates.md", "## Ansible", "sh"))
        });
    });
}

#[test]
#[ignore = "needs Puppet, so only the release tier runs it"]
fn puppet_agents_take_turns_and_refuse_an_old_phase() {
    let puppet = on_path("puppet");
    Site::with_producer(|site| {
        let (lines, class) = (
            Lines::of(site),
            fs::read_to_string(project("docs/recipes/template.pp")).expect("a class"),
        );
        migrate_by_template(site, |site, stage| {
            let ids = if stage == "finalized" { CONTROLLERS } else { BROKERS };
            for id in ids {
                let on_host = format!(
                    "'{}', properties => '{}', restart => '{}', recipes => '{}'",
                    lines.others(id),
                    site.lab.file(id).display(),
                    restart_command(id),
                    project("docs/recipes").display(),
                );
                let node = example("docs/templates.md", "## Puppet", "puppet")
                    .replace("broker/2", &name(id))
                    .replace("brokers-in-migration", stage)
                    .replace("3001@c1:9093,3002@c2:9093,3003@c3:9093", &site.voters)
                    .replace("zk1:2181", lines.zookeeper())
                    .replace(r#""listeners=PLAINTEXT://b2:9092\nlog.dirs=/var/lib/kafka""#, &on_host);
                fs::write(site.path(&format!("{id}/site.pp")), class.clone() + &node).expect("a manifest");
            }
            // Otherwise, Facter would ask the metadata services of clouds.
            let apply = format!(
                "{puppet} apply --detailed-exitcodes --facts_terminus yaml --certname node \
                 --confdir $SITE/$id/etc --vardir $SITE/$id/var $id/site.pp"
            );
            let agent = format!("until kraft-check stage {stage} $id -q; do {apply}; sleep 2; done");
            let ids = ids.map(|id| id.to_string()).join(" ");
            site.run(&if stage == "zookeeper" {
                format!("id=2; {apply}")
            } else {
                format!("for id in {ids}; do {agent} & done; wait")
            })
        });
    });
}
