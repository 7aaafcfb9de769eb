//! What is new in a step is proved or accepted: its changes, the names of the listeners, overrides and plug-ins.

use std::fs;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::bench::{ACL_AUTHORIZER, Bench, CONTROLLER, Login, STANDARD_AUTHORIZER};
use crate::harness::distribution::Distribution;
use crate::harness::lab::Lab;
use crate::harness::properties::edited;

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn upgrade_needs_the_changes_of_its_step() {
    let old = "authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer\nallow.everyone.if.no.acl.found=true\n";
    let mut lab = Lab::plan_zookeeper(&Distribution::fetch("2.8.2"), 1, &[1, 2], old);
    let path = lab.file(1);
    let address = lab.broker(1);
    let file = fs::read_to_string(&path).expect("a file");
    let file = file.replace(
        &format!("listeners=PLAINTEXT://{address}"),
        &format!("host.name=127.0.0.1\nport={}", address.port()),
    );
    fs::write(&path, &file).expect("a file");
    lab.boot();
    lab.await_brokers();
    let unchanged = lab.until(&format!("gate restart 1 --server-properties {}", path.display()), 0);
    assert!(!ids(&unchanged["warnings"]).contains(&"file-differs"), "{unchanged:#}");
    let gate = format!("gate upgrade 3.9 1 --server-properties {}", path.display());
    let written = lab.until(&format!("{gate} -o properties={}.new", path.display()), 0);
    assert!(!ids(&written["warnings"]).contains(&"file-differs"), "{written:#}");
    let closed = lab.until(&gate, 2);
    let repair = &closed["next_actions"][0]["config"];
    let names: Vec<_> = repair["set"].as_object().expect("lines").keys().collect();
    assert_eq!(
        names,
        ["authorizer.class.name", "inter.broker.protocol.version", "listeners"]
    );
    lab.configure(1, repair);
    // The file of the last start is gone, and Kafka hides its allow.everyone.if.no.acl.found.
    lab.until(&gate, 3);
    lab.until(&format!("{gate} --accept file-adds-no-access:cf2cde"), 0);
    lab.stop(&[1]);
    lab.install(1, &Distribution::fetch(KAFKA));
    lab.start(1);
    lab.await_brokers();
}

#[test]
#[ignore = "needs a cluster of its own, so only a slice runs it"]
fn listener_of_the_controllers_needs_its_own_name() {
    let lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &[1, 2], "delete.topic.enable=false\n");
    let mut bench = Bench::new(lab, Login::None, ACL_AUTHORIZER, "").boot();
    let good = bench.add_controller(CONTROLLER) + "\ndelete.topic.enable=false";
    bench.format(CONTROLLER);
    bench.closed(
        "quorum-provisioned",
        CONTROLLER,
        &format!("{good}\ndelete.topic.enable=true"),
        (2, "the brokers have false"),
    );
    let clashing = good.replace("CONTROLLER", "PLAINTEXT");
    bench.closed("quorum-provisioned", CONTROLLER, &clashing, (2, "a listener of broker"));
    bench.restart_with(CONTROLLER, &clashing);
    for question in ["gate brokers-in-migration 1", "plan"] {
        bench.until_blocked_by(question, "listener-names-fit");
    }
    bench
        .lab
        .eventually(|| bench.require_open("restart", CONTROLLER, &good));
    bench.restart_with(CONTROLLER, &good);
    let next = bench.next_file("brokers-in-migration", 1);
    bench.closed(
        "brokers-in-migration",
        1,
        &next.replace("CONTROLLER", "OTHER"),
        (2, "have no listener OTHER"),
    );
    bench.restart_with(1, &next);
}

#[test]
#[ignore = "a further release, so only a slice runs it"]
fn dynamic_quorum_needs_the_name_of_its_listener() {
    let mut bench = Bench::on_kraft("4.4.0", Login::None);
    let other = bench.file(1).replace("CONTROLLER", "OTHER");
    bench.restart_with(1, &other);
    bench.lab.eventually(|| bench.require_open("restart", 1, &other));
    let closed = bench.until_blocked_by("stage quorum-dynamic", "listener-names-fit");
    bench.lab.paste(
        1,
        &format!(
            "kafka-features.sh --bootstrap-server {} upgrade --feature kraft.version=1",
            bench.lab.broker(2)
        ),
    );
    assert_eq!(
        ids(&bench.until("gate restart 1", 2)["problems"]),
        ["listener-names-fit"]
    );
    bench.until("gate restart 2", 0);
    let corrected = edited(&other, &bench.ask("gate restart 1")["next_actions"][0]["config"]);
    bench.lab.eventually(|| bench.require_open("restart", 1, &corrected));
    bench.exits_with(1, &other);
    bench.closed("restart", 1, &other, (2, "have no listener OTHER"));
    bench.restart_with(1, &edited(&other, &closed["next_actions"][0]["config"]));
}

#[test]
#[ignore = "needs a cluster of its own, so only a slice runs it"]
fn authorizer_in_a_plug_in_or_an_override_closes_the_step_to_kraft() {
    const GATE: &str = "brokers-migrated";
    const CLASS: &str = "example.SiteAuthorizer";
    let mut bench = Bench::on_zookeeper(Login::Tls);
    let source = format!("package example; public class SiteAuthorizer extends {ACL_AUTHORIZER} {{}}");
    fs::write(bench.lab.folder().join("SiteAuthorizer.java"), source).expect("a file");
    let jars = bench.lab.software(1).class_path();
    bench.lab.paste(
        1,
        &format!(
            "javac --release 17 -cp '{}' -d plug-ins SiteAuthorizer.java",
            jars.display()
        ),
    );
    let foreign = bench.file(1).replace(ACL_AUTHORIZER, CLASS);
    bench.closed("restart", 1, &foreign, (2, "hasn't loaded yet"));
    bench
        .require_open("restart --accept plug-ins-load", 1, &foreign)
        .expect("an open gate");
    bench.restart_with(1, &foreign);
    bench.until_blocked_by("plan", "authorizer-fits");
    bench.until("plan --accept authorizer-fits", 0);
    for id in [1, 2] {
        bench.restart_with(id, &(bench.file(id) + &bench.login_lines("CONTROLLER")));
    }
    bench.migrate_metadata();
    assert_eq!(
        ids(&bench.until(&format!("gate {GATE} 1"), 2)["problems"]),
        ["authorizer-fits"]
    );
    let kept = bench.next_file(&format!("{GATE} --accept authorizer-fits"), 1);
    bench.closed(GATE, 1, &kept, (2, CLASS));
    let replaced = kept.replace(CLASS, STANDARD_AUTHORIZER);
    bench.require_open(GATE, 1, &replaced).expect("an open gate");
    bench.exits_with(1, &kept);
    bench.restart_with(1, &replaced);

    let next = bench.next_file(GATE, 2);
    let overridden = bench
        .file(2)
        .replace("broker.id=2", "broker.id=0")
        .replace("authorizer.class.name", "#");
    let overrides = format!("--override broker.id=2 --override authorizer.class.name={ACL_AUTHORIZER}");
    bench.lab.start_arguments = overrides.split(' ').map(ToOwned::to_owned).collect();
    bench.restart_with(2, &overridden);
    bench.until("health", 0);
    bench
        .require_open("restart", 2, &overridden)
        .expect("the overrides of the process count");
    bench.closed("restart --override none", 2, &overridden, (2, "broker.id must be 2"));
    bench.closed(GATE, 2, &next, (2, "--override: authorizer.class.name"));
    bench
        .require_open(&format!("{GATE} --override broker.id=2"), 2, &next)
        .expect("an open gate");
    bench.lab.start_arguments.truncate(2);
    bench.restart_with(2, &next);
    bench.until("gate finalized", 0);
}
