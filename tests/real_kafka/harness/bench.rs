//! Two brokers whose listeners between the nodes have a login. kraft-check uses the plain listener of the brokers.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd};
use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask;
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, Quorum, ZOOKEEPER_IDS};
use crate::harness::polling::require;
use crate::harness::properties::edited;
use crate::harness::security::kdc::{Kdc, MODULE};

pub(crate) const CONTROLLER: i32 = 3001;
pub(crate) const FLAG: &str = "zookeeper.metadata.migration.enable";
pub(crate) const ACL_AUTHORIZER: &str = "kafka.security.authorizer.AclAuthorizer";
pub(crate) const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
pub(crate) const TOPIC: &str = "orders";

const BROKERS: [i32; 2] = [1, 2];
const PRINCIPAL: &str = "kafka/localhost";
const SUPER_USERS: &str = "super.users=User:ANONYMOUS;User:CN=node;User:node";
pub(crate) const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"node\" \
    password=\"hushhush\" user_node=\"hushhush\";";
const SCRAM: &str =
    "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"node\" password=\"hushhush\";";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Login {
    None,
    /// With client certificates and an authorizer.
    Tls,
    Plain,
    Scram,
    Kerberos,
    /// With an authorizer.
    PlainOverTls,
}

pub(crate) struct Bench {
    pub(crate) lab: Lab,
    login: Login,
    authority: CertifiedIssuer<'static, KeyPair>,
    kdc: Option<Kdc>,
    pub(crate) flags: String,
}

impl Bench {
    pub(crate) fn on_zookeeper(login: Login) -> Self {
        let lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &BROKERS, "");
        let mut bench = Self::new(lab, login, ACL_AUTHORIZER, "");
        if login == Login::Scram {
            bench.lab.is_verbose = true;
            bench.lab.start(ZOOKEEPER_IDS[0]);
            let user = "--entity-type users --entity-name node --add-config 'SCRAM-SHA-256=[password=hushhush]'";
            let command = format!(
                "kafka-configs.sh --zookeeper {} --alter {user} >/dev/null",
                bench.zookeeper()
            );
            bench.lab.eventually(|| bench.lab.try_paste(1, &command));
            bench.lab.stop(&ZOOKEEPER_IDS[..1]);
        }
        bench.boot()
    }

    /// Afterward, both brokers are in migration mode.
    pub(crate) fn migrate_metadata(&mut self) {
        self.add_controller(CONTROLLER);
        self.format(CONTROLLER);
        self.lab.start(CONTROLLER);
        for id in BROKERS {
            let file = self.next_file("brokers-in-migration", id);
            self.restart_with(id, &file);
        }
        self.until("stage brokers-in-migration --health", 0);
    }

    pub(crate) fn on_kraft(version: &str, login: Login) -> Self {
        let lab = Lab::plan_kraft(
            &Distribution::fetch(version),
            &BROKERS,
            &[CONTROLLER],
            Quorum::Static,
            |_| String::new(),
        );
        let mut bench = Self::new(
            lab,
            login,
            STANDARD_AUTHORIZER,
            &format!(",CONTROLLER:{}", protocol(login)),
        );
        let map = format!(
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:{}",
            protocol(login)
        );
        bench
            .lab
            .append(CONTROLLER, &format!("{map}\n{}", bench.authorizer(STANDARD_AUTHORIZER)));
        let host = if login == Login::Kerberos {
            "localhost"
        } else {
            "127.0.0.1"
        };
        for id in [1, 2, CONTROLLER] {
            bench.lab.append(id, &bench.login_lines("CONTROLLER"));
            let rename = |file: String, before| file.replace(&format!("{before}127.0.0.1"), &format!("{before}{host}"));
            let file = ["INTERNAL://", "CONTROLLER://", "@"]
                .into_iter()
                .fold(bench.file(id), rename);
            fs::write(bench.lab.file(id), file).expect("a file");
        }
        bench.name_controllers(&format!(
            "{CONTROLLER}@{host}:{}",
            bench.lab.controller(CONTROLLER).port()
        ));
        bench.boot()
    }

    /// `entries` are further ones of the protocol map.
    pub(crate) fn new(mut lab: Lab, login: Login, authorizer: &str, entries: &str) -> Self {
        let mut parameters = CertificateParams::default();
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let authority = CertifiedIssuer::self_signed(parameters, KeyPair::generate().expect("a key")).expect("a CA");
        fs::write(lab.folder().join("ca.pem"), authority.pem()).expect("a file");
        let folder = lab.folder().join("kdc");
        let address = lab.ports.take_local();
        let kdc = (login == Login::Kerberos).then(|| Kdc::start(&folder, address, &[PRINCIPAL]));
        lab.jvm_option = kdc.as_ref().map(Kdc::jvm_option);
        let mut bench = Self {
            lab,
            login,
            authority,
            kdc,
            flags: "--expect-brokers 1,2".to_owned(),
        };
        for id in BROKERS {
            let lines = format!(
                "# The listeners.\nlisteners=PLAINTEXT://{},INTERNAL://{}\ninter.broker.listener.name=INTERNAL\n\
                 listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:{}{entries}\n{}{}",
                bench.lab.broker(id),
                bench.lab.ports.take_local(),
                protocol(login),
                bench.authorizer(authorizer),
                bench.login_lines("INTERNAL"),
            );
            bench.lab.append(id, &lines);
        }
        bench
    }

    pub(crate) fn boot(mut self) -> Self {
        self.lab.boot();
        self.lab.await_brokers();
        self.lab.create_topics(&[(TOPIC.to_owned(), vec![vec![1, 2]], None)]);
        self.until("health", 0);
        self
    }

    pub(crate) fn authorizer(&self, class: &str) -> String {
        if matches!(self.login, Login::Tls | Login::PlainOverTls) {
            format!("authorizer.class.name={class}\n{SUPER_USERS}\n")
        } else {
            String::new()
        }
    }

    /// What a node needs for this listener, as a server and as a client.
    pub(crate) fn login_lines(&self, listener: &str) -> String {
        self.lines_of(self.login, listener)
    }

    fn lines_of(&self, login: Login, listener: &str) -> String {
        let prefix = format!("listener.name.{}", listener.to_lowercase());
        let mechanism = if listener == "CONTROLLER" {
            "controller"
        } else {
            "inter.broker"
        };
        match login {
            Login::None => String::new(),
            Login::PlainOverTls => self.tls_lines() + &self.lines_of(Login::Plain, listener),
            Login::Tls => {
                let lines = self.tls_lines() + "ssl.client.auth=required";
                lines
                    .lines()
                    .flat_map(|line| ["\n", &prefix, ".", line])
                    .chain(["\n"])
                    .collect()
            }
            Login::Plain => format!(
                "sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.{mechanism}.protocol=PLAIN\n\
                 {prefix}.plain.sasl.jaas.config={PLAIN}\n"
            ),
            Login::Kerberos => format!(
                "sasl.kerberos.service.name=kafka\nsasl.mechanism.{mechanism}.protocol=GSSAPI\n\
                 {prefix}.gssapi.sasl.jaas.config={}\n",
                self.kerberos_login()
            ),
            Login::Scram => format!(
                "sasl.enabled.mechanisms=SCRAM-SHA-256\nsasl.mechanism.{mechanism}.protocol=SCRAM-SHA-256\n\
                 {prefix}.scram-sha-256.sasl.jaas.config={SCRAM}\n"
            ),
        }
    }

    fn kerberos_login(&self) -> String {
        let keytab = self.kdc.as_ref().expect("a KDC").keytab(PRINCIPAL);
        format!(
            "{MODULE} useKeyTab=true storeKey=true keyTab=\"{}\" principal=\"{PRINCIPAL}@LAB.TEST\";",
            keytab.display()
        )
    }

    fn tls_lines(&self) -> String {
        let keystore = self.keystore("node", 1);
        let authority = self.lab.folder().join("ca.pem");
        format!(
            "ssl.keystore.type=PEM\nssl.keystore.location={keystore}\nssl.truststore.type=PEM\nssl.truststore.location={}\n",
            authority.display()
        )
    }

    /// Each `generation` is another file. Those below 0 have expired.
    pub(crate) fn keystore(&self, user: &str, generation: i32) -> String {
        let file = self.lab.folder().join(format!("{user}{generation}.pem"));
        if !file.exists() {
            let mut parameters = CertificateParams::new(["127.0.0.1".to_owned()]).expect("a name");
            parameters.distinguished_name.push(DnType::CommonName, user);
            parameters.not_after = date_time_ymd(if generation < 0 { 2020 } else { 2099 }, 1, 1);
            let key = KeyPair::generate().expect("a key");
            let certificate = parameters.signed_by(&key, &self.authority).expect("a certificate");
            fs::write(&file, key.serialize_pem() + &certificate.pem()).expect("a file");
        }
        file.display().to_string()
    }

    pub(crate) fn zookeeper(&self) -> String {
        let file = self.file(1);
        file.lines()
            .find_map(|line| line.strip_prefix("zookeeper.connect="))
            .expect("an address")
            .to_owned()
    }

    /// Returns its file.
    pub(crate) fn add_controller(&mut self, id: i32) -> String {
        let address = self.lab.ports.take_local();
        let protocol = protocol(self.login);
        let file = format!(
            "process.roles=controller\nnode.id={id}\nlog.dirs={}\nlisteners=CONTROLLER://{address}\n\
             controller.quorum.voters={id}@{address}\ncontroller.listener.names=CONTROLLER\n\
             listener.security.protocol.map=CONTROLLER:{protocol},INTERNAL:{protocol}\n\
             inter.broker.listener.name=INTERNAL\nauto.leader.rebalance.enable=false\nbroker.session.timeout.ms=6000\n\
             zookeeper.connect={}\n{FLAG}=true\n{}{}{}",
            self.lab.data(id).display(),
            self.zookeeper(),
            self.authorizer(STANDARD_AUTHORIZER),
            self.login_lines("CONTROLLER"),
            self.login_lines("INTERNAL"),
        );
        self.lab.add_host(id, None, Some(address), &file);
        self.name_controllers(&format!("{id}@{address}"));
        file
    }

    pub(crate) fn name_controllers(&mut self, voters: &str) {
        let login = match self.login {
            Login::None => String::new(),
            Login::Tls => self.tls_lines(),
            Login::PlainOverTls => format!("{}sasl.mechanism=PLAIN\nsasl.jaas.config={PLAIN}\n", self.tls_lines()),
            Login::Plain | Login::Scram => format!("sasl.mechanism=PLAIN\nsasl.jaas.config={PLAIN}\n"),
            Login::Kerberos => {
                format!(
                    "sasl.kerberos.service.name=kafka\nsasl.jaas.config={}\n",
                    self.kerberos_login()
                )
            }
        };
        let file = self.lab.folder().join("client.properties");
        fs::write(&file, format!("security.protocol={}\n{login}", protocol(self.login))).expect("a file");
        fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).expect("a mode");
        self.flags = format!(
            "--expect-brokers 1,2 -C {voters} --controller-command-config {}",
            file.display()
        );
    }

    pub(crate) fn format(&self, id: i32) {
        let cluster_id = ask::metadata(self.lab.broker(1))
            .expect("metadata")
            .cluster_id
            .expect("an id");
        self.lab.paste(
            id,
            &format!("kafka-storage.sh format --cluster-id={cluster_id} -c FILE"),
        );
    }

    pub(crate) fn file(&self, id: i32) -> String {
        fs::read_to_string(self.lab.file(id)).expect("a properties file")
    }

    pub(crate) fn edited(&self, id: i32, config: &Value) -> String {
        edited(&self.file(id), config) + "\n"
    }

    pub(crate) fn ask(&self, question: &str) -> Value {
        self.lab.ask(&format!("{question} {}", self.flags))
    }

    pub(crate) fn until(&self, question: &str, code: i32) -> Value {
        self.lab.until(&format!("{question} {}", self.flags), code)
    }

    /// Waits until only this problem blocks. A node that has just started adds others, which end by themselves.
    pub(crate) fn until_blocked_by(&self, question: &str, problem: &str) -> Value {
        self.lab.eventually(|| {
            let answer = self.ask(question);
            let is_blocked = answer["exit_code"] == 2 && ids(&answer["problems"]) == [problem];
            require(is_blocked, || format!("{question}: {answer:#}")).map(|()| answer)
        })
    }

    /// The snapshot is searched for secrets, like the output.
    pub(crate) fn ask_with(&self, gate: &str, id: i32, text: &str) -> Value {
        let [file, snapshot] = ["tried.properties", "tried.json"].map(|name| self.lab.folder().join(name));
        fs::write(&file, text).expect("a file");
        let files = format!(
            "--server-properties {} --snapshot {}",
            file.display(),
            snapshot.display()
        );
        let answer = self.lab.ask(&format!("gate {gate} {id} {files} {}", self.flags));
        support::secrets::search("the snapshot", &fs::read(snapshot).unwrap_or_default());
        answer
    }

    pub(crate) fn require_open(&self, gate: &str, id: i32, text: &str) -> Result<Value, String> {
        let answer = self.ask_with(gate, id, text);
        if answer["verdict"] == "open" {
            Ok(answer)
        } else {
            Err(format!("{answer:#}"))
        }
    }

    /// Waits until the gate is open. The step alone must not count as another difference.
    pub(crate) fn next_file(&self, gate: &str, id: i32) -> String {
        let file = self.lab.file(id);
        let next = self.lab.folder().join("next.properties");
        let before = self.file(id);
        let files = format!(
            "--server-properties {} -o properties={}",
            file.display(),
            next.display()
        );
        let answer = self.until(&format!("gate {gate} {id} {files} --wait --timeout 60s"), 0);
        assert!(
            !ids(&answer["warnings"]).contains(&"file-differs") || before.contains("listener.name."),
            "{answer:#}"
        );
        assert_eq!(
            (self.file(id), &answer["next_actions"][0]["config"]),
            (before, &Value::Null),
            "{answer:#}"
        );
        fs::read_to_string(next).expect("the next file")
    }

    /// Each mistake must be the first problem. If its repair has all values, the file must then be free of flaws.
    pub(crate) fn refuses(&self, gate: &str, id: i32, good: &str, mistakes: &[(&str, &str)]) {
        for (mistake, check) in mistakes {
            let wrong = with_mistakes(good, mistake);
            let answer = self.lab.eventually(|| {
                let answer = self.ask_with(gate, id, &wrong);
                if answer["server_properties"].is_null() {
                    Err(format!("{answer:#}"))
                } else {
                    Ok(answer)
                }
            });
            let action = answer["next_actions"]
                .as_array()
                .and_then(|all| all.iter().find(|it| it["solves"][0] == *check));
            let (Some(action), true) = (action, ids(&answer["problems"]).contains(check)) else {
                panic!(
                    "{check} is missing for {}: {answer:#}",
                    mistake.replace("hushhush", "…")
                )
            };
            assert_eq!(answer["server_properties"]["fits"], false);
            let config = &action["config"];
            let is_whole_repair = !mistake.is_empty() && !mistake.contains(" + ");
            let values = config["set"].as_object().expect("an object");
            let has_lines = !values.is_empty() || config["remove"] != serde_json::json!([]);
            if is_whole_repair && has_lines && values.values().all(Value::is_string) {
                let repaired = self.ask_with(gate, id, &edited(&wrong, config));
                assert_eq!(repaired["server_properties"]["fits"], true, "{mistake}: {repaired:#}");
            }
        }
    }

    /// The answer must have this exit code, and these words in its summary.
    #[track_caller]
    pub(crate) fn closed(&self, gate: &str, id: i32, text: &str, (code, words): (i32, &str)) -> Value {
        let answer = self.ask_with(gate, id, text);
        assert!(
            answer["exit_code"] == code && answer["summary"].to_string().contains(words),
            "{words}: {answer:#}"
        );
        answer
    }

    /// Real Kafka confirms that the gate was rightly closed. The node stays stopped.
    #[track_caller]
    pub(crate) fn exits_with(&mut self, id: i32, text: &str) {
        let before = self.file(id);
        self.lab.stop(&[id]);
        fs::write(self.lab.file(id), text).expect("a file");
        self.lab.start(id);
        self.lab.await_exit(id);
        fs::write(self.lab.file(id), before).expect("a file");
    }

    pub(crate) fn restart_with(&mut self, id: i32, text: &str) {
        self.lab.stop(&[id]);
        fs::write(self.lab.file(id), text).expect("a file");
        self.lab.start(id);
        if BROKERS.contains(&id) {
            self.lab
                .eventually(|| ask::api_versions(self.lab.broker(id)).map_err(|error| error.to_string()));
            self.lab.await_isr(TOPIC, &BROKERS);
        }
    }
}

fn protocol(login: Login) -> &'static str {
    match login {
        Login::None => "PLAINTEXT",
        Login::Tls => "SSL",
        Login::PlainOverTls => "SASL_SSL",
        Login::Plain | Login::Scram | Login::Kerberos => "SASL_PLAINTEXT",
    }
}

/// A mistake is a line to add, or `-` and the beginning of lines to remove. ` + ` separates several.
pub(crate) fn with_mistakes(file: &str, mistakes: &str) -> String {
    mistakes
        .split(" + ")
        .fold(file.to_owned(), |file, part| with_mistake(&file, part))
}

fn with_mistake(file: &str, mistake: &str) -> String {
    match mistake.strip_prefix('-') {
        Some(prefix) => file
            .lines()
            .filter(|line| !line.starts_with(prefix))
            .flat_map(|line| [line, "\n"])
            .collect(),
        None => format!("{file}\n{mistake}\n"),
    }
}
