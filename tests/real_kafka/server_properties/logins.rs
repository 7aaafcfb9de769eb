//! A script that only reads the fields of the answers migrates clusters with SASL, whose files lack the new logins.

use std::fs;
use std::net::SocketAddr;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask;
use crate::harness::bench::{ACL_AUTHORIZER, Bench, CONTROLLER, FLAG, Login, PLAIN, TOPIC};
use crate::harness::client::Client;
use crate::harness::distribution::Distribution;
use crate::harness::lab::Lab;
use crate::harness::operator::{self, Action};
use crate::harness::polling::require;

const MECHANISM: &str = "sasl.mechanism.controller.protocol";
const AT_BROKERS: &str = "listener.name.internal.plain.sasl.jaas.config";
const AT_CONTROLLERS: &str = "listener.name.controller.plain.sasl.jaas.config";

#[test]
#[ignore = "needs a cluster of its own, so only a slice runs it"]
fn written_files_log_in_over_tls() {
    let mut bench = Bench::new(plan(&[1, 2]), Login::PlainOverTls, ACL_AUTHORIZER, "").boot();
    let client = start_client(&bench.lab, &[1, 2]);
    let file = bench.add_controller(CONTROLLER);
    bench.format(CONTROLLER);
    let lines = file
        .lines()
        .filter(|line| !line.contains("internal") && !line.contains("inter.broker.protocol"));
    fs::write(bench.lab.file(CONTROLLER), lines.collect::<Vec<_>>().join("\n")).expect("a file");

    // The script edits the file of the last start, and Kafka hides its super.users.
    let flags = format!("{} --accept file-adds-no-access:e09e7b", bench.flags);
    let mut script = Script {
        lab: &mut bench.lab,
        flags: &flags,
    };
    let of_controller = script.take_step("quorum-provisioned", CONTROLLER);
    let of_brokers = [1, 2].map(|id| script.take_step("brokers-in-migration", id));
    script.finish(&[1, 2]);
    client.assert_kept();
    assert_eq!(of_controller, [AT_BROKERS], "the written file has the mechanism");
    assert_eq!(of_brokers, [[AT_CONTROLLERS]; 2]);
}

#[test]
#[ignore = "needs a cluster of its own, so only a slice runs it"]
fn login_in_the_jaas_file_of_the_process_is_tried() {
    let mut bench = Bench::new(plan(&[1, 2]), Login::PlainOverTls, ACL_AUTHORIZER, "");
    for id in [1, 2] {
        fs::write(
            bench.lab.file(id),
            bench.file(id).replace(&format!("{AT_BROKERS}={PLAIN}"), ""),
        )
        .expect("a file");
    }
    let jaas_option = |name: &str, module: &str| {
        let file = bench.lab.folder().join(name);
        fs::write(&file, format!("KafkaServer {{ {module} }};")).expect("a file");
        Some(format!("-Djava.security.auth.login.config={}", file.display()))
    };
    let right = jaas_option("right", PLAIN);
    let wrong = jaas_option("wrong", &PLAIN.replace("hushhush", "hushhush2"));
    bench.lab.jvm_option.clone_from(&right);
    let mut bench = bench.boot();
    let client = start_client(&bench.lab, &[1, 2]);
    bench.add_controller(CONTROLLER);
    bench.format(CONTROLLER);
    let mut script = Script {
        lab: &mut bench.lab,
        flags: &bench.flags,
    };
    script.take_step("quorum-provisioned", CONTROLLER);
    script.until("gate brokers-in-migration 1", 0);

    script.lab.jvm_option = None;
    let open = script.ask_with_file("brokers-in-migration", 1);
    assert_eq!(open["exit_code"], 0, "{open:#}");
    assert!(!open["not_tried"].to_string().contains("JAAS"), "{open:#}");
    script.lab.jvm_option = wrong;
    assert_eq!(
        ids(&script.ask_with_file("brokers-in-migration", 1)["problems"]),
        ["node-login-works"]
    );

    script.lab.jvm_option = right;
    let added = [1, 2].map(|id| script.take_step("brokers-in-migration", id));
    assert!(added.iter().all(Vec::is_empty), "{added:?}");
    script.finish(&[1, 2]);
    client.assert_kept();
}

#[test]
#[ignore = "needs a cluster of its own, so only a slice runs it"]
fn controller_with_another_mechanism_closes_the_gate_of_the_broker() {
    let (mut lab, flags) = single_broker_and_controller("");
    lab.create_topics(&[(TOPIC.to_owned(), vec![vec![1]], None)]);
    let client = start_client(&lab, &[1]);
    let mut script = Script {
        lab: &mut lab,
        flags: &flags,
    };
    let closed = script.lab.ask(&format!("gate brokers-in-migration 1 {flags}"));
    assert_eq!(ids(&closed["problems"]), ["controller-has-mechanism"], "{closed:#}");
    let action = &closed["next_actions"][0];
    operator::await_precondition(script.lab, &Action::from(action));
    script.apply(CONTROLLER, &action["config"]);
    script.restart(CONTROLLER);

    script.take_step("brokers-in-migration", 1);
    script.finish(&[1]);
    client.assert_kept();
}

/// With a login that is missing from the start, a race decides what the broker knows. So the controller loses it later.
#[test]
#[ignore = "needs a cluster of its own, so only a slice runs it"]
fn only_broker_without_topics_isnt_healthy() {
    let login = format!("{AT_BROKERS}={PLAIN}");
    let (mut lab, flags) = single_broker_and_controller(&format!(
        "sasl.mechanism.inter.broker.protocol=PLAIN\nsasl.enabled.mechanisms=PLAIN\n{login}"
    ));
    lab.append(1, &format!("{MECHANISM}=PLAIN\n{AT_CONTROLLERS}={PLAIN}"));
    let mut script = Script {
        lab: &mut lab,
        flags: &flags,
    };
    script.take_step("brokers-in-migration", 1);
    script.until("stage brokers-in-migration --health", 0);
    let file = fs::read_to_string(script.lab.file(CONTROLLER)).expect("a file");
    fs::write(script.lab.file(CONTROLLER), file.replace(&login, "")).expect("a file");
    script.restart(CONTROLLER);
    script.until("health", 0);
    let topics = [(TOPIC.to_owned(), vec![vec![1]], None)];
    script
        .lab
        .eventually(|| ask::create_placed_topics(script.lab.broker(1), &topics).map_err(|it| it.to_string()));

    let unhealthy = script.lab.ask(&format!("health {flags}"));
    assert_eq!(ids(&unhealthy["problems"]), ["broker-lists-topics"], "{unhealthy:#}");
    let closed = script.until("gate brokers-migrated 1", 1);
    let cautions = closed["next_actions"][0]["cautions"].as_array().expect("a list");
    let question = cautions
        .iter()
        .find_map(|caution| caution["refers_to"]["check"].as_str())
        .expect("a question");
    let added = script.take_step(question.trim_start_matches("gate:"), CONTROLLER);
    assert_eq!(added, [AT_BROKERS]);

    let client = start_client(script.lab, &[1]);
    script.finish(&[1]);
    client.assert_kept();
}

fn plan(brokers: &[i32]) -> Lab {
    let lines = format!(
        "offsets.topic.replication.factor={}\noffsets.topic.num.partitions=1\n",
        brokers.len()
    );
    Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, brokers, &lines)
}

/// The controller has started without a gate, with these further lines. Also returns the flags for kraft-check.
fn single_broker_and_controller(lines: &str) -> (Lab, String) {
    let mut lab = plan(&[1]);
    let internal = lab.ports.take_local();
    let address = lab.ports.take_local();
    let common = "inter.broker.listener.name=INTERNAL\n\
        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT";
    let of_broker = format!(
        "{common}\nlisteners=PLAINTEXT://{},INTERNAL://{internal}\nsasl.mechanism.inter.broker.protocol=PLAIN\n\
         listener.name.internal.sasl.enabled.mechanisms=PLAIN\n{AT_BROKERS}={PLAIN}",
        lab.broker(1)
    );
    lab.append(1, &of_broker);
    lab.boot();
    lab.await_brokers();

    let of_broker = fs::read_to_string(lab.file(1)).expect("a file");
    let zookeeper = of_broker
        .lines()
        .find(|line| line.starts_with("zookeeper.connect="))
        .expect("an address");
    let file = format!(
        "{common}\nprocess.roles=controller\nnode.id={CONTROLLER}\nlog.dirs={}\nlisteners=CONTROLLER://{address}\n\
         controller.quorum.voters={CONTROLLER}@{address}\ncontroller.listener.names=CONTROLLER\n{zookeeper}\n\
         {FLAG}=true\nauto.leader.rebalance.enable=false\nbroker.session.timeout.ms=6000\n{MECHANISM}=PLAIN\n\
         listener.name.controller.sasl.enabled.mechanisms=PLAIN\n{AT_CONTROLLERS}={PLAIN}\n{lines}\n",
        lab.data(CONTROLLER).display(),
    );
    lab.add_host(CONTROLLER, None, Some(address), &file);
    let cluster_id = ask::metadata(lab.broker(1))
        .expect("metadata")
        .cluster_id
        .expect("an id");
    lab.paste(
        CONTROLLER,
        &format!("kafka-storage.sh format --cluster-id={cluster_id} -c FILE"),
    );
    lab.start(CONTROLLER);

    let client = lab.folder().join("client.properties");
    let login = format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={PLAIN}");
    fs::write(&client, login).expect("a file");
    let flags = format!(
        "--expect-brokers 1 -C {CONTROLLER}@{address} --controller-command-config {}",
        client.display()
    );
    lab.until(&format!("stage quorum-provisioned {flags}"), 0);
    (lab, flags)
}

struct Script<'a> {
    lab: &'a mut Lab,
    flags: &'a str,
}

impl Script<'_> {
    fn until(&self, question: &str, code: i32) -> Value {
        self.lab.until(&format!("{question} {}", self.flags), code)
    }

    fn ask_with_file(&self, gate: &str, id: i32) -> Value {
        let file = self.lab.file(id);
        let next = self.lab.file(id).with_extension("next");
        let files = format!(
            "--server-properties {} -o properties={}",
            file.display(),
            next.display()
        );
        self.lab.ask(&format!("gate {gate} {id} {files} {}", self.flags))
    }

    /// Restarts the node with the written file. Returns the mechanisms and logins that closed gates have named.
    fn take_step(&mut self, gate: &str, id: i32) -> Vec<String> {
        let mut added = Vec::new();
        let verdict = self.lab.eventually(|| {
            let answer = self.ask_with_file(gate, id);
            if answer["server_properties"]["fits"] == false {
                added.extend(self.apply(id, &answer["next_actions"][0]["config"]));
            }
            require(answer["exit_code"] == 0 || answer["exit_code"] == 4, || {
                format!("{answer:#}")
            })?;
            Ok(answer["verdict"].clone())
        });
        if verdict == "open" {
            fs::rename(self.lab.file(id).with_extension("next"), self.lab.file(id)).expect("the written file");
        }
        self.restart(id);
        added.retain(|name| !name.ends_with("sasl.enabled.mechanisms"));
        added
    }

    /// The only value that the script knows by itself is its login. Returns the names of the lines.
    fn apply(&self, id: i32, config: &Value) -> Vec<String> {
        let mut config = config.clone();
        let lines = config["set"].as_object_mut().expect("lines");
        for (_, value) in lines
            .iter_mut()
            .filter(|(name, _)| name.ends_with(".plain.sasl.jaas.config"))
        {
            *value = PLAIN.into();
        }
        let names = lines.keys().cloned().collect();
        self.lab.configure(id, &config);
        names
    }

    fn restart(&mut self, id: i32) {
        assert!(
            operator::restart(self.lab, &[id]),
            "{}",
            self.lab.last_log_lines(id, 20)
        );
    }

    fn finish(&mut self, brokers: &[i32]) {
        self.until("stage brokers-in-migration --health", 0);
        for id in brokers {
            self.take_step("brokers-migrated", *id);
        }
        self.take_step("finalized", CONTROLLER);
        self.until("stage finalized --health", 0);
    }
}

fn start_client(lab: &Lab, brokers: &[i32]) -> Client {
    let addresses: Vec<SocketAddr> = brokers.iter().map(|id| lab.broker(*id)).collect();
    Client::with_group(&addresses, TOPIC, 1)
}

/// kraft-check itself could take the principal from the keytab.
#[test]
#[ignore = "needs a cluster of its own, so only a slice runs it"]
fn kerberos_login_without_a_principal_closes_the_gate() {
    let mut bench = Bench::on_kraft(KAFKA, Login::Kerberos);
    let good = bench.file(2);
    let files = ["internal", "controller"].map(|listener| {
        let name = format!("listener.name.{listener}.gssapi.sasl.jaas.config");
        let line = good.lines().find(|line| line.starts_with(&name)).expect("a login");
        good.replace(line, &line.replace("principal=", "pricipal="))
    });
    bench.lab.eventually(|| bench.require_open("restart", 2, &good));
    for file in &files {
        bench.closed("restart", 2, file, (2, "needs the option principal"));
    }
    for file in &files {
        bench.exits_with(2, file);
    }
}
