//! Brokers with an init script, from which systemd's generator makes a unit without a main process. Each host also has a
//! controller and ZooKeeper.

use crate::harness::hosts::UNITS;
use crate::harness::site::{BROKERS, SHARED, Site, file, host};
use crate::loops::role::{of_playbook, set_up_role};
use crate::loops::services::start_sidecar;
use crate::loops::shared_hosts::on_shared_hosts;

const INIT_SCRIPT: &str = r"#!/bin/sh
### BEGIN INIT INFO
# Provides: kafka
### END INIT INFO
case $1 in
start)
    [ ! -e /etc/kafka/fails ] || exit 0
    setpriv --reuid kafka --regid kafka --clear-groups setsid kafka-server-start.sh /etc/kafka/server.properties &
    ;;
stop) sh /etc/kafka/stop ;;
esac
";
const KILLS_BY_NAME: &str = "ps ax | grep kafka.Kafka | grep -v grep | awk '{ print $1 }' | xargs kill -9";
/// Like `kafka-server-stop.sh`, which Maven doesn't have.
const SIGNALS_BY_NAME: &str = "pkill -f ' kafka[.]Kafka '";
/// Returns long before the process ends, as with a large broker.
const SIGNALS_OWN_NODE: &str = "(sleep 15; pkill -f ' kafka[.]Kafka .*server.properties') &";
const JOIN: &str = r#"ROLL_WATCH=0 roll.sh brokers-in-migration "$restart""#;
const ACCEPT: &str = "--accept restart-stops-one-node";

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn restart_through_an_init_script_leaves_no_node_down() {
    Site::with_producer(SHARED, |site| {
        set_up_role(site);
        for id in BROKERS {
            replace_unit(site, id);
        }
        refuse_scripts_that_might_reach_the_controller(site);

        set_stop_script(site, SIGNALS_OWN_NODE);
        let dry_run = on_shared_hosts(site, &format!("{JOIN} {ACCEPT} --dry-run"));
        assert!(!dry_run.ended(0, &[]).output.contains("TimeoutStopSec"));
        let sidecar = start_sidecar(site, 1, &format!("'service kafka' {ACCEPT}"));
        sidecar.finish().printed("Restarted for brokers-in-migration.");
        site.until("gate brokers-in-migration 2", 0);
        let arguments = r#"{"kraft_args": ["--cluster=production", "--accept=restart-stops-one-node"]}"#;
        let play = of_playbook("brokers-in-migration");
        site.run(&format!("{play} --limit b2 -e '{arguments}'")).ended(0, &[]);
        on_shared_hosts(site, &format!("{JOIN} {ACCEPT}")).ended(0, &[]);
        site.until("stage brokers-in-migration --health", 0);

        fail_if_kafka_stays_down(site);
    });
}

fn replace_unit(site: &Site, id: i32) {
    site.until(&format!("gate restart {id}"), 0);
    site.hosts.as_root(&host(id), "mkdir -p /etc/init.d");
    site.hosts.write(&host(id), "/etc/init.d/kafka", INIT_SCRIPT);
    let script = format!(
        "systemctl stop kafka
         rm {UNITS}/kafka.service
         chmod +x /etc/init.d/kafka
         mkdir /tmp/generated
         /usr/lib/systemd/system-generators/systemd-sysv-generator /tmp/generated
         cp /tmp/generated/kafka.service {UNITS}
         systemctl daemon-reload
         systemctl start kafka"
    );
    site.hosts.as_root(&host(id), &script);
    site.until("health", 0);
}

fn set_stop_script(site: &Site, script: &str) {
    for id in BROKERS {
        site.hosts.write(&host(id), "/etc/kafka/stop", script);
    }
}

fn refuse_scripts_that_might_reach_the_controller(site: &Site) {
    let servers = || BROKERS.map(|id| site.hosts.as_root(&host(id), "pgrep java"));
    let before = (servers(), site.files());
    for script in [KILLS_BY_NAME, SIGNALS_BY_NAME] {
        set_stop_script(site, script);
        for flags in ["--dry-run", ""] {
            on_shared_hosts(site, &format!("{JOIN} {flags}"))
                .ended(2, &[])
                .printed("/etc/init.d/kafka might also signal")
                .printed(ACCEPT);
        }
    }
    assert_eq!((servers(), site.files()), before);
}

fn fail_if_kafka_stays_down(site: &Site) {
    site.hosts.write("b1", "/etc/kafka/fails", "");
    let restart = format!("restart-node.sh restart 1 {} --cluster production {ACCEPT}", file(1));
    let failed = site.start_as("root", "b1", &restart).finish();
    failed.ended(2, &[]).printed("Kafka hasn't started");
    site.hosts.as_root("b1", "rm /etc/kafka/fails");
    site.start_as("root", "b1", &restart).finish().ended(0, &[]);
}
