//! A broker that a person gives up is dead, although Kafka still lists it as in sync until its session ends.

use serde_json::json;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::client::Client;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum};
use crate::harness::polling::require;

/// The session lasts until all questions have been asked.
const LINES: &str = "broker.session.timeout.ms=45000\nreplica.lag.time.max.ms=45000\n";
const GATE: &str = "gate restart 2 --request-timeout 2s --accept broker-answers:3";

#[test]
#[ignore = "waits for the end of a long session, so only a slice runs it"]
fn replica_of_a_dead_broker_doesnt_let_another_one_stop() {
    let kafka = Distribution::fetch(KAFKA);
    let mut lab = Lab::with_lines(&kafka, &[1, 2, 3], &[3001], Quorum::Static, |_| LINES.to_owned());
    let topic = |name: &str, min_isr| (name.to_owned(), vec![vec![1, 2, 3]], Some(min_isr));
    lab.create_topics(&[topic("relaxed", 1), topic("orders", 2), topic("ledger", 3)]);
    lab.until("health", 0);
    let producer = Client::start(&[lab.broker(1)], &[("relaxed", 1), ("orders", 1)]);
    lab.until("gate restart 2", 0);

    lab.kill(3);
    let closed = lab.ask(GATE);
    lab.jvm(1).hold(true);
    let only_broker = lab.ask(&format!("{GATE},broker-answers:1 --without-interruption"));
    lab.jvm(1).hold(false);
    let open = lab.ask(&format!("{GATE} --ignore-topic orders"));
    assert_eq!(lab.partitions("orders")[0].isr_nodes.len(), 3, "the session has ended");
    assert_eq!(
        (&closed["exit_code"], ids(&closed["problems"])),
        (&json!(1), vec!["may-restart"])
    );
    assert_eq!(only_broker["exit_code"], 2, "{only_broker:#}");
    assert_eq!(
        (
            &open["exit_code"],
            &open["accepted"],
            &open["interrupted_topics"]["read_only"]
        ),
        (&json!(0), &json!(["broker-answers:3"]), &json!(["ledger"]))
    );

    // The dead broker alone stops no write. The restart that the gate has refused does.
    lab.await_isr("orders", &[1, 2]);
    producer.assert_kept();
    assert_eq!(producer.take_refusals(), []);
    lab.stop(&[2]);
    lab.eventually(|| {
        let refusals = producer.take_refusals();
        assert!(!refusals.contains(&("relaxed", 0)));
        require(refusals.contains(&("orders", 0)), || "orders accepts writes".to_owned())
    });
    assert!(!lab.write("ledger"));
}
