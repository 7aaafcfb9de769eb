//! The loop and the role raise the protocol, once a person has begun that step.

use crate::KAFKA;
use crate::harness::distribution::Distribution;
use crate::harness::hosts::Hosts;
use crate::harness::network;
use crate::harness::site::{BROKERS, ONE_CONTROLLER, Site, file, host};
use crate::loops::role::{of_playbook, set_up_role};

const PROTOCOL: &str = "inter.broker.protocol.version";
const LOOP: &str = r#"roll.sh 'upgrade 3.9' "$restart""#;

#[test]
#[ignore = "a further cluster with hosts, so only a slice runs it"]
fn loop_and_role_raise_the_protocol() {
    network::isolated(&[KAFKA], || {
        let hosts = Hosts::boot(&ONE_CONTROLLER.hosts(), &Distribution::fetch(KAFKA));
        let site = &Site::new(hosts, ONE_CONTROLLER);
        site.install_brokers();
        let client = site.start_client();
        for id in BROKERS {
            restart_with(site, id, "3.6");
        }
        site.expect_running(&BROKERS);
        set_up_role(site);
        let play =
            of_playbook("brokers-migrated").replace("kraft_stage=brokers-migrated", r#"'kraft_stage="upgrade 3.9"'"#);
        for command in [LOOP, &play] {
            site.run(command).ended(2, &[]).printed("a person");
        }

        restart_with(site, 1, "3.9");
        site.run(&format!("{play} --limit b2")).ended(0, &[2]);
        site.run(LOOP).ended(0, &[3]).concluded("Done: ");
        site.until("gate upgrade 3.9", 4);
        client.assert_kept();
    });
}

fn restart_with(site: &Site, id: i32, protocol: &str) {
    let script = format!("/^{PROTOCOL}/d; 1i {PROTOCOL}={protocol}");
    site.hosts
        .as_root(&host(id), &format!("sed -i --follow-symlinks '{script}' {}", file(id)));
    site.systemctl("restart", id);
    site.until("health", 0);
}
