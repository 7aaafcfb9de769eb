//! The play of the manual takes a cluster with PLAIN users and ACLs from Kafka 3.6 through the migration to Kafka 4.

use serde_json::json;

use crate::KAFKA;
use crate::harness::bench::{ACL_AUTHORIZER, FLAG, STANDARD_AUTHORIZER};
use crate::harness::distribution::Distribution;
use crate::harness::hosts::Hosts;
use crate::harness::network;
use crate::harness::site::{BROKERS, Layout, ONE_CONTROLLER, OPERATOR, Site, file, host, name};
use crate::loops::role::set_up_ansible;
use crate::loops::serial::{waive_soak_period, with_draft};

const RELEASES: [&str; 3] = ["3.6.2", KAFKA, "4.4.0"];
const LAYOUT: Layout = Layout {
    is_secured: true,
    ..ONE_CONTROLLER
};
const PROTOCOL: &str = "inter.broker.protocol.version";
const SETTINGS: &str = "kafka-configs.sh --describe --all --broker 3";

#[test]
#[ignore = "needs 16 restarts, so only a slice runs it"]
fn play_of_the_manual_leads_from_kafka_3_6_to_4_4() {
    network::isolated(&RELEASES, || {
        let [old, bridge, new] = RELEASES.map(Distribution::fetch);
        let site = &Site::new(Hosts::boot(&LAYOUT.hosts(), &old), LAYOUT);
        site.install_brokers();
        site.expect_running(&BROKERS);
        let client = site.start_client();
        set_up_ansible(
            site,
            &BROKERS,
            |id| json!({"ansible_pipelining": true, "node": name(id), "file": file(id)}),
        );
        site.hosts.write(OPERATOR, "/srv/sre/play.yml", &with_draft());

        install(site, &bridge);
        site.hosts.install(OPERATOR, &bridge);
        play(site, "upgrade 3.9", &format!("$a {PROTOCOL}=3.6"), &BROKERS);
        confirm(site, SETTINGS, &format!("{PROTOCOL}=3.6"));
        assert_eq!(
            site.until("gate upgrade 3.9", 0)["next_actions"][0]["id"],
            "raise-protocol"
        );
        assert_eq!(site.until("plan", 0)["plan"]["steps"][0]["number"], "B");
        play(
            site,
            "upgrade 3.9",
            &format!("s/^{PROTOCOL}=.*/{PROTOCOL}=3.9/"),
            &BROKERS,
        );
        confirm(site, SETTINGS, &format!("{PROTOCOL}=3.9"));
        site.until("gate upgrade 3.9", 4);

        site.start_controllers();
        let join = format!(
            "$a {FLAG}=true\\ncontroller.listener.names=CONTROLLER\\ncontroller.quorum.voters={}\\n\
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:SASL_SSL",
            site.voters()
        );
        play(site, "brokers-in-migration", &join, &BROKERS);
        confirm(site, SETTINGS, &format!("{FLAG}=true"));
        let switch = format!(
            "/^zookeeper/d; /^{PROTOCOL}/d; s/^broker.id=/process.roles=broker\\nnode.id=/; s/{ACL_AUTHORIZER}/{STANDARD_AUTHORIZER}/"
        );
        play(site, "brokers-migrated", &switch, &BROKERS);
        confirm(site, SETTINGS, "process.roles=broker");
        waive_soak_period(site);
        play(site, "finalized", "/^zookeeper/d", LAYOUT.controllers);
        confirm(site, "kafka-features.sh", "FinalizedVersionLevel: 3.9");

        install(site, &new);
        play(site, "upgrade 4.4", "", &[LAYOUT.controllers, &BROKERS].concat());
        site.until("gate upgrade 4.4", 4);
        site.hosts.install(OPERATOR, &new);
        confirm(site, "kafka-features.sh", "SupportedMaxVersion: 4.4");
        client.assert_kept();
    });
}

fn install(site: &Site, kafka: &Distribution) {
    for id in LAYOUT.nodes() {
        site.hosts.install(&host(id), kafka);
    }
}

/// `changes` is the script for sed that turns each file into its template.
fn play(site: &Site, step: &str, changes: &str, nodes: &[i32]) {
    let branch = |id: &i32| {
        let text = site
            .hosts
            .as_root(&host(*id), &format!("sed '{changes}' {}", file(*id)));
        format!("{{% if node == '{}' %}}\n{text}\n{{% endif %}}\n", name(*id))
    };
    let template: String = nodes.iter().map(branch).collect();
    site.hosts.write(OPERATOR, "/srv/sre/server.properties.j2", &template);
    let command = format!(
        "ANSIBLE_GATHERING=explicit ansible-playbook -i inventory.yml play.yml -e '{}'",
        json!({"step": step})
    );
    site.run(&command).ended(0, nodes);
}

/// Kafka's own tools show these words, and the ACL.
fn confirm(site: &Site, tool: &str, words: &str) {
    let flags = "--bootstrap-server b3:9092 --command-config /etc/kraft-check/client.properties";
    let verb = if tool == SETTINGS { "" } else { "describe" };
    let shown = site.hosts.as_root(
        OPERATOR,
        &format!("{tool} {flags} {verb}; kafka-acls.sh {flags} --list"),
    );
    assert!(shown.contains(words) && shown.contains("User:ANONYMOUS"), "{shown}");
}
