//! What systemd, sshd and a hardened host can do to the loop, the role and the side-car. Each host has three servers.

use serde_json::json;

use crate::harness::site::{BROKERS, Outcome, Run, SHARED, Site, file, host};
use crate::loops::role::{of_playbook, set_up_role};
use crate::loops::shared_hosts::on_shared_hosts;

const JOIN: &str = r#"ROLL_WATCH=0 roll.sh brokers-in-migration "$restart""#;
/// Selects processes as Kafka's script does, which Maven doesn't have.
const STOP_SCRIPT: &str = "#!/bin/sh\npkill -f ' kafka[.]Kafka '\n";

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn restart_stops_one_node_and_keeps_its_file_readable() {
    Site::with_producer(SHARED, |site| {
        set_up_role(site);
        let access = harden_files(site);
        let files = site.files();
        refuse_the_stop_script(site);
        refuse_the_service_of_the_broker(site);
        refuse_a_dependent_broker(site);
        restore_files_after_a_restart_without_effect(site);
        assert_eq!((site.hosts.stops().len(), site.files()), (0, files));
        assert_eq!(access_to_files(site), access);

        exchange_replies_despite_a_banner(site);
        stop_after_a_kill(site);
        site.until("gate brokers-in-migration 2", 0);
        start_sidecar(site, 2, "'service kafka'").finish().ended(1, &[2]);
        site.run(&play("--limit b3")).ended(0, &[3]);
        assert_eq!(access_to_files(site), access);
    });
}

fn play(flags: &str) -> String {
    format!("{} {flags}", of_playbook("brokers-in-migration"))
}

/// `rest` has the command for the service, and further flags.
pub(super) fn start_sidecar<'a>(site: &'a Site, id: i32, rest: &str) -> Run<'a> {
    let script = "/usr/share/doc/kraft-check/scripts/sidecar.sh";
    let command = format!("{script} broker/{id} {} {rest} --cluster production", file(id));
    site.start_as("root", &host(id), &command)
}

/// Only the ACL lets Kafka read the file. The mode stays 640, because it shows the mask of the ACL.
fn harden_files(site: &Site) -> Vec<String> {
    for id in BROKERS {
        let script = format!(
            "setfacl -m g::-,u:kafka:r {0}; setfattr -n security.selinux -v system_u:object_r:etc_t:s0 {0}",
            file(id)
        );
        site.hosts.as_root(&host(id), &script);
    }
    let access = access_to_files(site);
    assert!(access[0].contains("user:kafka:r--") && access[0].contains("etc_t"));
    access
}

fn access_to_files(site: &Site) -> Vec<String> {
    let show = |id: i32| format!("getfacl {0}; getfattr -n security.selinux {0}", file(id));
    BROKERS.map(|id| site.hosts.as_root(&host(id), &show(id))).into()
}

fn refuse_the_stop_script(site: &Site) {
    for id in BROKERS {
        let script = "/usr/local/bin/kafka-server-stop.sh";
        site.hosts.write(&host(id), script, STOP_SCRIPT);
        site.hosts.as_root(&host(id), &format!("chmod +x {script}"));
        let unit = format!("[Service]\nExecStop={script}\n");
        site.hosts.amend_service(&host(id), "kafka", &unit);
    }
    let refuses = |outcome: Outcome| {
        let reason = "kafka-server-stop.sh also signals the node with /etc/kafka/controller.properties";
        outcome.ended(2, &[]).printed(reason).printed("daemon-reload");
    };
    refuses(on_shared_hosts(site, &format!("{JOIN} --dry-run")));
    refuses(on_shared_hosts(site, JOIN));
    refuses(site.run(&play("")));
    refuses(start_sidecar(site, 1, "'service kafka'").finish());
    for id in BROKERS {
        site.hosts.amend_service(&host(id), "kafka", "");
    }
}

/// The command lacks `--controller-service`.
fn refuse_the_service_of_the_broker(site: &Site) {
    let restart = r#"ROLL_WATCH=0 roll.sh restart "$restart" --skip 1,2,3"#;
    for command in [&format!("{restart} --dry-run"), restart] {
        site.run(command)
            .ended(2, &[])
            .printed("it runs in kafka-controller.service, not in kafka.service")
            .printed("add --controller-service kafka-controller.service");
    }
    site.run("rm -r .roll-restart");
}

fn refuse_a_dependent_broker(site: &Site) {
    let dependency = "[Unit]\nRequires=kafka-controller.service\n";
    site.hosts.amend_service("b1", "kafka", dependency);
    on_shared_hosts(site, r#"roll.sh restart "$restart" --skip 1,2,3 --dry-run"#)
        .ended(2, &[])
        .printed("runs in kafka.service, which depends on this service")
        .concluded("failed: controller/3001.");
    site.hosts.amend_service("b1", "kafka", "");
}

/// Each of the three waits for the end of the process, so they run at the same time.
fn restore_files_after_a_restart_without_effect(site: &Site) {
    let script = format!(
        "KAFKA_RESTART=true restart-node.sh brokers-in-migration 1 {} --cluster production",
        file(1)
    );
    let variables = json!({"kraft_restart": "/bin/true", "kraft_any_order": true});
    let runs = [
        site.start_as("root", "b1", &script),
        start_sidecar(site, 2, "true --any-order"),
        site.start(&play(&format!("--limit b3 -e '{variables}'"))),
    ];
    for run in runs {
        run.finish().ended(2, &[]).printed("the old file is back");
    }
    site.hosts.as_root(
        "b2",
        "rm /srv/server.properties.started /srv/server.properties.brokers-in-migration",
    );
}

fn exchange_replies_despite_a_banner(site: &Site) {
    let banner = "printf 'All activity is logged.' >/etc/issue.net; echo Banner /etc/issue.net >>/etc/ssh/sshd_config";
    site.hosts.as_root("b1", &format!("{banner}; systemctl restart sshd"));
    on_shared_hosts(site, &format!("{JOIN} --dry-run"))
        .ended(0, &[])
        .printed("All activity is logged.")
        .printed("TimeoutStopSec, which is 1min 30s");
    on_shared_hosts(site, &format!(r#"restart="ssh -n ${{restart#ssh}}"; {JOIN} --dry-run"#))
        .ended(2, &[])
        .printed("which ssh -n doesn't");
}

/// Java ignores this signal, so the broker seems to need longer than its limit.
fn stop_after_a_kill(site: &Site) {
    // Without a pause, systemd gives up after five starts, before the former session in ZooKeeper has expired.
    let slow = "[Service]\nKillSignal=SIGWINCH\nTimeoutStopSec=3s\nRestart=on-failure\nRestartSec=5s\n";
    site.hosts.amend_service("b1", "kafka", slow);
    on_shared_hosts(site, JOIN)
        .ended(2, &[1])
        .printed("systemd has killed Kafka")
        .printed("It is 3s here");
    site.until("stage brokers-in-migration 1 --health", 0);
    site.hosts.amend_service("b1", "kafka", "");
}
