//! `docs/recipes/follow.py` migrates, rolls back with a dead broker, migrates again and finalizes.

use serde_json::{Map, Value, json};
use support::programs::ansible;

use crate::KAFKA;
use crate::harness::distribution::Distribution;
use crate::harness::hosts::Hosts;
use crate::harness::network;
use crate::harness::site::{ONE_CONTROLLER, OPERATOR, Outcome, Site, file, host, name};
use crate::loops::role::allow_every_command;

#[test]
#[ignore = "needs 18 restarts, so only a slice runs it"]
fn program_without_knowledge_of_kafka_goes_there_and_back_again() {
    network::isolated(&[KAFKA], || {
        let hosts = Hosts::boot(&ONE_CONTROLLER.hosts(), &Distribution::fetch(KAFKA));
        let site = &Site::new(hosts, ONE_CONTROLLER);
        site.install_brokers();
        describe(site);
        let client = site.start_client();
        let migrated = follow(site, "", "brokers-migrated");
        assert_eq!(
            (migrated.code, migrated.output.matches("Taking ").count()),
            (Some(0), 7)
        );

        site.systemctl("stop", 3);
        site.hosts.as_root("b3", "mv /etc/sudoers.d/ansible /root");
        let undecided = follow(site, "broker-answers:3", "rollback");
        undecided
            .ended(2, &[])
            .concluded("--accept=broker-answers:3,may-restart");
        let back = follow(site, "broker-answers:3 may-restart controllers-unneeded", "rollback");
        assert_eq!(back.code, Some(0));
        back.printed("Taking stop-controllers")
            .printed("Taking remove-controllers");

        site.hosts.as_root("b3", "mv /root/ansible /etc/sudoers.d");
        assert_eq!(follow(site, "", "rollback").code, Some(0));
        assert_eq!(follow(site, "", "finalized --soak 0").code, Some(0));
        site.until("stage finalized --health", 0);
        client.assert_kept();
    });
}

fn describe(site: &Site) {
    allow_every_command(site);
    site.hosts
        .add_service("c1", "kafka", &format!("kafka-server-start.sh {}", file(3001)));
    let node = |id| {
        (
            name(id),
            json!({"host": host(id), "file": file(id), "data": "/var/lib/kafka/data"}),
        )
    };
    let description = json!({
        "shell": "ssh {host} sudo -n sh -e",
        "start": "chown -R kafka {data} && systemctl start kafka",
        "stop": "systemctl stop kafka",
        "erase": "rm -r {data}/*",
        "placeholders": {"NEW_FILE": "{file}", "<empty directory>": "{data}", "<each directory of log.dirs>": "{data}"},
        "nodes": site.layout.nodes().into_iter().map(node).collect::<Map<String, Value>>(),
    });
    site.hosts
        .write(OPERATOR, "/srv/sre/site.json", &description.to_string());
}

fn follow(site: &Site, decisions: &str, gate: &str) -> Outcome {
    let program = "/usr/share/doc/kraft-check/docs/recipes/follow.py";
    site.run(&format!(
        "{} {program} site.json '{decisions}' gate {gate}",
        ansible("python").display()
    ))
}
