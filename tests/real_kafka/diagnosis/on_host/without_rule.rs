//! Failed starts for which kraft-check has no rule. They share one log, so each answer must skip the earlier errors.

use super::{on_kafka_4, status_shows};
use crate::next_files::bench::{Bench, TOPIC, with_mistakes};

#[test]
#[ignore = "needs a cluster, so only the release tier runs it"]
fn log_of_kafka_4_shows_the_cause() {
    let mut bench = on_kafka_4();
    let good = bench.file(2);
    let large_buffer = "log.cleaner.enable=true + log.cleaner.dedupe.buffer.size=1000000000";
    fails_with(&mut bench, &with_mistakes(&good, large_buffer), "OutOfMemoryError");
    bench.lab.paste(
        2,
        &format!("head -c 12 /dev/zero >2/data/{TOPIC}-0/leader-epoch-checkpoint"),
    );
    fails_with(&mut bench, &good, "Malformed line in checkpoint file");
    for (option, words) in [
        ("-XX:+PrintGCDateStamps", "Unrecognized VM option 'PrintGCDateStamps'"),
        ("$KAFKA_OPTS", "main class $KAFKA_OPTS"),
    ] {
        bench.lab.jvm_option = Some(option.to_owned());
        fails_with(&mut bench, &good, words);
    }
}

#[track_caller]
fn fails_with(bench: &mut Bench, file: &str, words: &str) {
    bench.exits_with(2, file);
    let answer = status_shows(bench, 2, words);
    assert!(
        answer["server_properties"]["fits"] == true && answer["server_log"]["error"].is_object(),
        "{answer:#}"
    );
}
