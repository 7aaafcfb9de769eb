//! Everyday restarts that fail because of a key, a login or ZooKeeper.

use std::fs;

use super::{Rescuer, on_zookeeper, planned_on_zookeeper, status_shows};
use crate::harness::bench::{Login, TOPIC, with_mistakes};
use crate::harness::lab::ZOOKEEPER_IDS;
use crate::harness::polling::require;

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn keys_that_kafka_refuses_close_the_gate() {
    let mut bench = on_zookeeper(Login::Tls).bench;
    let good = bench.file(2);
    bench.lab.paste(
        2,
        "new='openssl req -x509 -nodes -subj /CN=node -newkey' && $new ed25519 -keyout ed.key -out ed.crt 2>&1 && \
         $new rsa:2048 -keyout rsa.key -out rsa.crt 2>&1 && cat ed.key ed.crt >ed.pem && \
         openssl pkey -traditional -in rsa.key | cat - rsa.crt >pkcs1.pem && openssl x509 -in node1.pem >node.crt && \
         openssl pkey -traditional -in node1.pem | cat - node.crt >sec1.pem",
    );
    // `paste` would print the password.
    let encrypt = "openssl pkcs8 -topk8 -in node1.pem -passout pass:hushhush | cat - node.crt >pbes2.pem";
    bench.lab.try_paste(2, encrypt).expect("an encrypted key");
    let with_password = with_mistakes(&good, "ssl.key.password=hushhush");
    bench.closed(
        "restart",
        2,
        &with_password.replace("node1.pem", "pbes2.pem"),
        (2, "PBES2"),
    );
    for (file, words) in [
        (good.replace("node1.pem", "pkcs1.pem"), "PKCS#8"),
        (good.replace("node1.pem", "sec1.pem"), "PKCS#8"),
        (good.replace("node1.pem", "ed.pem"), "only loads RSA"),
        (with_password, "isn't encrypted"),
    ] {
        bench.closed("restart", 2, &file, (2, words));
        bench.exits_with(2, &file);
        fs::write(bench.lab.file(2), file).expect("a file");
        let error = &status_shows(&bench, 2, words)["server_log"]["error"];
        assert!(error.to_string().contains("PEM"), "{error}");
    }
    bench.lab.paste(
        2,
        "openssl pkcs8 -topk8 -nocrypt -in sec1.pem | cat - node.crt >converted.pem",
    );
    let converted = good.replace("node1.pem", "converted.pem");
    bench.lab.eventually(|| bench.require_open("restart", 2, &converted));
    bench.restart_with(2, &converted);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn wrong_password_lost_topic_id_and_empty_zookeeper() {
    let mut rescuer = on_zookeeper(Login::Plain);
    let good = rescuer.bench.file(2);
    rescuer.start_with(2, &good.replace("hushhush", "hushhush2"));
    rescuer.bench.lab.eventually(|| {
        let advice = rescuer.bench.ask("status")["next_actions"].to_string();
        let referral = "Only broker 2 is behind, so kraft-check status --server-properties FILE";
        require(advice.contains(referral), || advice.clone())
    });
    status_shows(&rescuer.bench, 2, "Invalid username or password");

    // Kafka quotes the second word of the password, and the harness searches every answer for it.
    rescuer.start_with(2, &good.replace("password=\"hushhush\"", "password=two hushhushword"));
    status_shows(&rescuer.bench, 2, "Value not specified for key '***' in JAAS config");
    rescuer.restore(2, &good);

    let shell = format!("zookeeper-shell.sh {}", rescuer.zookeeper);
    let without_id = r#"'{"version":1,"partitions":{"0":[1,2]}}'"#;
    let commands = format!("{shell} set /brokers/topics/{TOPIC} {without_id} && {shell} delete /controller");
    rescuer.bench.lab.paste(1, &commands);
    rescuer.start_with(2, &good);
    status_shows(&rescuer.bench, 2, "replicas-have-topic-id");

    let lab = &mut rescuer.bench.lab;
    lab.kill(1);
    lab.kill(2);
    lab.lose_disk(ZOOKEEPER_IDS[0]);
    lab.start(ZOOKEEPER_IDS[0]);
    rescuer.bench.exits_with(2, &good);
    for words in ["ZooKeeper has lost this cluster", "Invalid cluster.id"] {
        status_shows(&rescuer.bench, 2, words);
    }
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn lost_login_for_zookeeper_is_quoted() {
    let mut bench = planned_on_zookeeper(Login::None);
    let without_login = bench.file(2);
    let lab = &mut bench.lab;
    let jaas = lab.folder().join("jaas.conf");
    let module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
    let sections = format!(
        "Server {{ {module} user_node=\"hushhush\"; }};\n\
         Client {{ {module} username=\"node\" password=\"hushhush\"; }};"
    );
    fs::write(&jaas, sections).expect("a file");
    lab.jvm_option = Some(format!("-Djava.security.auth.login.config={}", jaas.display()));
    lab.append(
        ZOOKEEPER_IDS[0],
        "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    );
    for id in [1, 2] {
        lab.append(id, "zookeeper.set.acl=true");
    }
    let mut rescuer = Rescuer::new(bench.boot());
    rescuer.bench.lab.jvm_option = None;
    rescuer.start_with(2, &without_login);
    status_shows(&rescuer.bench, 2, "NoAuth");
}
