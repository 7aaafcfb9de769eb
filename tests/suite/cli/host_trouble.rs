//! Trouble on this host ends in time, and is never blamed on the cluster.

use std::fs;
use std::process::Command;

use serde_json::Value;

use crate::harness::binary::{RunOutput, run_command};
use crate::harness::host::Host;
use crate::simulator::rehearsed::HeldRehearsal;

/// Runs `script` with the binary as `$0`.
fn shell(host: &Host, script: &str) -> RunOutput {
    let mut shell = Command::new("bash");
    shell.current_dir(host.path("work")).env_clear();
    shell.args(["-c", script, env!("CARGO_BIN_EXE_kraft-check")]);
    run_command(shell)
}

#[test]
fn read_that_hangs_ends_at_the_timeout() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 1");
    let host = &held.host;
    let kerberos = "security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\n\
        sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab=\"pipe\" \
        principal=\"probe@EXAMPLE.COM\";\n";
    host.write("work/kerberos", kerberos);
    host.write("work/store", "security.protocol=SSL\nssl.truststore.location=pipe\n");
    host.write("work/reference", "client.id=${file:pipe:id}\n");
    assert_eq!(shell(host, "mkfifo pipe").code, 0);
    // Kerberos needs a host name.
    let config = fs::read_to_string(host.path("work/kraft-check.toml")).expect("a config file");
    host.write("work/names.toml", config.replace("127.0.0.1", "localhost"));
    std::thread::scope(|scope| {
        for flags in [
            "--config pipe",
            "--command-config pipe",
            "--command-config store",
            "--command-config reference",
            "--config names.toml --command-config kerberos",
            "--since pipe",
            "--from pipe",
            "--server-properties pipe",
        ] {
            scope.spawn(move || {
                let ran = host.run(&[], &format!("status -t 1s -o json {flags}"));
                let message = ran.json()["error"]["message"].to_string();
                assert_eq!(ran.code, 3, "{flags}: {ran:?}");
                assert!(message.contains("pipe didn't end within --timeout"), "{flags}: {ran:?}");
            });
        }
        for flags in ["--command-config pipe", "--config names.toml --command-config kerberos"] {
            scope.spawn(move || {
                let ran = shell(
                    host,
                    &format!("timeout --preserve-status -k 60 1 \"$0\" status -t 1h {flags}; exit $?"),
                );
                assert_eq!(ran.code, 143, "{flags}: {ran:?}");
            });
        }
    });
}

#[test]
fn every_document_has_the_exit_code_of_a_failed_write() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 1");
    for script in [
        "\"$0\" status -o json=report.json -o json --snapshot /dev/full",
        "\"$0\" status -o json=report.json -o markdown=/dev/full -o json",
        "\"$0\" status -o json=report.json >/dev/full",
    ] {
        let ran = shell(&held.host, script);
        assert_eq!(ran.code, 74, "{ran:?}");
        let file = fs::read_to_string(held.host.path("work/report.json")).expect("a report");
        for text in [file, ran.stdout].iter().filter(|text| !text.is_empty()) {
            let document: Value = serde_json::from_str(text).expect("one document");
            assert_eq!(document["exit_code"], 74, "{script}: {document}");
            assert!(text.contains("No space left"), "{document}");
        }
    }
    let ran = held.host.run(&[], "status -o nagios --snapshot /dev/full");
    assert!(ran.code == 3 && ran.stdout.starts_with("KRAFT UNKNOWN"), "{ran:?}");
}

#[test]
fn too_few_file_descriptors_never_make_a_cluster_unhealthy() {
    let held = HeldRehearsal::at("broker-8-on-kraft", "--brokers 8");
    held.host.run(&[], "health --wait");
    // Inherited descriptors leave fewer than the limit promises.
    let inherited = "for n in $(seq 10 235); do eval \"exec $n</dev/null\"; done";
    let limits = [6, 12, 14, 20, 24, 32].map(|limit| format!("ulimit -n {limit}"));
    let mut codes = Vec::new();
    for setup in [&limits[..], &[format!("ulimit -n 256; {inherited}")]].concat() {
        for command in ["status", "health"] {
            let ran = shell(&held.host, &format!("{setup}; exec \"$0\" {command} -o json"));
            let document = ran.json();
            let is_explained = ran.code == 3 && ran.stdout.contains("ulimit -n");
            assert!(ran.code == 0 || is_explained, "{setup}, {command}: {document}");
            codes.push(ran.code);
        }
        let pager = shell(
            &held.host,
            &format!("{setup}; exec \"$0\" status --outages-only -o nagios"),
        );
        assert!([0, 3].contains(&pager.code), "{setup}: {pager:?}");
    }
    assert!(codes.contains(&0) && codes.contains(&3), "{codes:?}");
}

#[test]
fn clusters_share_the_file_descriptors() {
    let held = HeldRehearsal::at("nothing-begun", "--brokers 8");
    let config = fs::read_to_string(held.host.path("work/kraft-check.toml")).expect("a config file");
    let address = config.lines().find(|line| line.starts_with("bootstrap-server"));
    let cluster = |number| format!("[clusters.c{number}]\n{}\n", address.expect("an address"));
    let host = Host::with(&(0..20).map(cluster).collect::<String>());
    let ran = shell(&host, "ulimit -n 200; exec \"$0\" health --all");
    assert_eq!(ran.code, 0, "{ran:?}");
}

#[test]
fn expansion_of_references_has_a_limit() {
    let host = Host::new();
    let long = "x".repeat(100_000);
    for (value, limit) in [
        ("${env:LONG}".repeat(9_000), "larger than 1048576 bytes"),
        ("${".repeat(200_000), "more than 10000 references"),
    ] {
        host.write("work/client", format!("client.id={value}\n"));
        let ran = host.run(&[("LONG", &long)], "status -b 127.0.0.1:1 --command-config client");
        assert!(ran.code == 78 && ran.error().contains(limit), "{}", ran.error());
    }
    host.write(
        "work/server",
        format!("broker.id=1\nlog.dirs={}\n", "${".repeat(200_000)),
    );
    let ran = host.run(&[], "status -b 127.0.0.1:1 --server-properties server");
    assert!(
        ran.code == 78 && ran.error().contains("more than 10000 references"),
        "{ran:?}"
    );
}
