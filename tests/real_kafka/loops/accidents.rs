//! What can go wrong between the loop and a host: a wrong setup, a cancellation, a lost connection, a second operator,
//! and a node that doesn't come back.

use std::fs;
use std::time::Duration;

use support::programs::example;

use crate::harness::hosts::UNITS;
use crate::harness::polling::{eventually, require};
use crate::harness::site::{BROKERS, ONE_CONTROLLER, OPERATOR, Run, Site, USUAL, host};

const JOIN: &str = r#"ROLL_WATCH=0 roll.sh brokers-in-migration "$restart""#;

/// The full tier runs this one.
#[test]
#[ignore = "needs root"]
fn settings_reach_the_hosts_and_a_dry_run_finds_mistakes() {
    Site::with_producer(ONE_CONTROLLER, |site| {
        let files = site.files();
        dry_run_finds_each_mistake(site);

        // From here on, every host has a second cluster.
        for name in ["b1", "b2", "b3", OPERATOR] {
            let staging =
                r#"printf '[clusters.staging]\nbootstrap-server = "b4:9092"\n' >>/etc/kraft-check/config.toml"#;
            site.hosts.as_root(name, staging);
        }
        let join = format!("{JOIN} --cluster production");
        let renamed = format!(r#"restart="$restart --service broker"; {join}"#);
        site.run(&format!("{renamed} --dry-run"))
            .ended(2, &[])
            .printed("The service broker isn't active");
        let failed = site.run(&renamed);
        failed.ended(2, &[]).printed("systemd has no unit broker.service");
        site.run(&format!(
            "{renamed} --accept restart-reaches-node,restart-stops-one-node"
        ))
        .ended(2, &[])
        .printed("the old file is back")
        .printed("exit code 5");
        assert_eq!(site.files(), files);

        // Only the gate on a host can object to an unused file, so that shows whether `--accept` arrives.
        let join = format!("{renamed} --ignore-topic old --accept file-in-use");
        let copy = "cp -p /etc/kafka/server.properties /tmp/unused";
        let alias = format!("ln -s kafka.service {UNITS}/broker.service; systemctl daemon-reload");
        for id in BROKERS {
            site.hosts.as_root(&host(id), copy);
            site.hosts.as_root(&host(id), &alias);
        }
        let unused = r#"restart=$(echo "$restart" | sed s,/etc/kafka/server.properties,/tmp/unused,)"#;
        site.run(&format!("{unused}; {join} --dry-run"))
            .ended(0, &[])
            .printed("not with /tmp/unused) (accepted)");
        site.run(&join).ended(0, &BROKERS).concluded("Done: ");
    });
}

fn dry_run_finds_each_mistake(site: &Site) {
    let dry_run = format!("{JOIN} --dry-run");
    let old_version =
        "printf '#!/bin/sh\\necho kraft-check 0.3.0' >/usr/local/bin/kraft-check; chmod +x /usr/local/bin/*";
    let mistakes = [
        ("b1", "mv /srv/sre/.ssh /srv/sre/keys", "mv /srv/sre/keys /srv/sre/.ssh"),
        (
            "b2",
            "mv /etc/sudoers.d/kraft-check /tmp",
            "mv /tmp/kraft-check /etc/sudoers.d",
        ),
        ("b3", old_version, "rm /usr/local/bin/kraft-check"),
    ];
    for (name, mistake, _) in mistakes {
        site.hosts.as_root(name, mistake);
    }
    let found = site.run(&dry_run);
    found.ended(2, &[]).concluded("broker/1, broker/2, broker/3");
    found
        .printed("Permission denied")
        .printed("a password is required")
        .printed("has kraft-check 0.3.0");
    for (name, _, repair) in mistakes {
        site.hosts.as_root(name, repair);
    }

    site.hosts
        .as_root("b3", "echo num.partitions=many >>/etc/kafka/server.properties");
    site.run(&dry_run)
        .ended(2, &[])
        .printed("num.partitions")
        .concluded("failed: broker/3.");
    site.hosts
        .as_root("b3", "sed -i /num.partitions/d /etc/kafka/server.properties");

    // In single quotes, the variable is empty on the host.
    let lost_flags = r#"restart="${restart%\$FLAGS}'\$FLAGS'""#;
    site.run(&format!("{lost_flags}; {dry_run}")).ended(2, &[]);
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn no_restart_begins_after_a_cancellation() {
    Site::with_producer(ONE_CONTROLLER, |site| {
        let files = site.files();
        for (signal, code) in [("INT", Some(130)), ("TERM", Some(143)), ("KILL", None)] {
            let run = start_until_the_host_asks(site);
            run.signal(signal);
            let_host_continue(site);
            assert_eq!(run.finish().code, code);
        }
        lose_the_connection(site);

        // The gate of the host closes after that of the loop has opened.
        let mut run = start_until_the_host_asks(site);
        site.systemctl("stop", 3);
        let_host_continue(site);
        run.await_text("broker/1: ");
        run.signal("INT");
        run.finish().ended(130, &[]).concluded("Cancelled: ");
        site.systemctl("start", 3);
        site.until("health", 0);
        assert_eq!((site.hosts.restarts().len(), site.files()), (0, files));

        for (id, signal, code, result) in [
            (1, "INT", 130, "has finished"),
            (2, "TERM", 143, "finishes on its host"),
        ] {
            fs::write(site.hosts.shared("hold"), "").expect("a mark");
            let mut run = site.start(JOIN);
            run.await_restarts(1);
            run.signal(signal);
            run.await_text("Cancel");
            fs::remove_file(site.hosts.shared("hold")).expect("the mark");
            run.finish()
                .ended(code, &[id])
                .concluded(&format!("broker/{id}"))
                .concluded(result);
            site.until(&format!("gate brokers-in-migration {id}"), 4);
        }
        diagnose_a_node_that_stays_down(site);
    });
}

/// Returns while the script on the host of broker 1 is about to ask its gate.
fn start_until_the_host_asks(site: &Site) -> Run<'_> {
    let slow = "#!/bin/sh\ntouch /srv/share/asking\nwhile [ -e /srv/share/asking ]; do sleep 0.1; done\n\
                exec /usr/bin/kraft-check \"$@\"\n";
    site.hosts.write("b1", "/usr/local/bin/kraft-check", slow);
    site.hosts.as_root("b1", "chmod +x /usr/local/bin/kraft-check");
    let run = site.start(JOIN);
    eventually(Duration::from_mins(2), || {
        require(site.hosts.shared("asking").exists(), || {
            "the host doesn't ask".to_owned()
        })
    });
    site.hosts.as_root("b1", "rm /usr/local/bin/kraft-check");
    run
}

/// Returns when the script on the host has ended.
fn let_host_continue(site: &Site) {
    site.hosts.as_root(
        "b1",
        "rm -f /srv/share/asking; flock -w 100 /etc/kafka/server.properties.lock true",
    );
}

/// The packets get lost while the host waits for the reply of the loop. The delayed reply must not count.
fn lose_the_connection(site: &Site) {
    let mut run = start_until_the_host_asks(site);
    let address = site.hosts.address("b1");
    site.hosts.as_root(
        OPERATOR,
        &format!("ip route add blackhole {address}; rm /srv/share/asking; sleep 15"),
    );
    site.hosts
        .as_root(OPERATOR, &format!("ip route delete blackhole {address}"));
    run.await_text("the reply of roll.sh came too late");
    run.signal("INT");
    run.finish().ended(130, &[]);
}

fn diagnose_a_node_that_stays_down(site: &Site) {
    site.until("health", 0);
    site.hosts
        .amend_service("b3", "kafka", "[Service]\nExecStart=\nExecStart=false\n");
    let command = "run this on b3: sudo kraft-check status --server-properties /etc/kafka/server.properties";
    site.run(&format!("{JOIN} --timeout 20s"))
        .ended(124, &[3])
        .printed(command);
    site.hosts.amend_service("b3", "kafka", "");
    site.systemctl("start", 3);
    site.run(JOIN).ended(0, &[]);
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn second_operator_restarts_nothing() {
    Site::with_producer(USUAL, |site| {
        site.run(JOIN).ended(0, &BROKERS);
        let controllers = r#"roll.sh restart "$restart" --skip 1,2,3"#;
        let mut first = site.start(controllers);
        first.await_restarts(1);
        let on_same_host = site.start_as("deputy", OPERATOR, controllers);
        let on_other_host = site.start_as("sre", "b4", controllers);
        for (run, reason) in [
            (on_same_host, "another loop for cluster"),
            (on_other_host, "not through this loop"),
        ] {
            assert_eq!(run.finish().concluded(reason).code, Some(2));
        }
        let mut first = first.finish();
        first.restarts.sort_unstable();
        first.ended(0, site.layout.controllers);
    });
}

/// The brokers never move their leaders back by themselves.
#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn plain_command_waits_for_the_leaders_and_continues() {
    Site::with_producer(ONE_CONTROLLER, |site| {
        crate::loops::role::allow_every_command(site);
        let restart =
            example("docs/loop.md", "## Other commands", "sh").trim().to_owned() + " --skip 2,3001 --leaders-back";
        let first = site.run(&format!("{restart} --timeout 60s"));
        assert_eq!(first.printed("doesn't lead all its partitions").code, Some(124));
        let elect =
            "kafka-leader-election.sh --bootstrap-server b2:9092 --election-type preferred --all-topic-partitions";
        site.hosts.as_root(OPERATOR, elect);
        let mut second = site.run(&restart);
        assert_eq!(second.restarts.len(), 1);
        second.restarts.extend(first.restarts);
        second.restarts.sort_unstable();
        second.ended(0, &[1, 3]).printed("which is 0h ");
    });
}
