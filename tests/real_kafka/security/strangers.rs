//! Nobody gains a right through an open gate or a printed repair, and no question leaves a trace in a log.

use std::collections::BTreeSet;
use std::fs;
use std::net::SocketAddr;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::ask::strangers::{Stranger, foreign_keys, rights};
use crate::harness::bench::{ACL_AUTHORIZER, CONTROLLER, FLAG, PLAIN, STANDARD_AUTHORIZER};
use crate::harness::distribution::Distribution;
use crate::harness::lab::Lab;
use crate::harness::logging::complaints;
use crate::harness::properties::edited;
use crate::harness::security::certificates::{Certificates, Form, STORE};
use crate::harness::security::clients::Client;

const PASSWORD: &str = "hushhush";

/// One broker with ACLs and three listeners: without a login, with PLAIN, and with client certificates.
struct Doors {
    lab: Lab,
    certificates: Certificates,
    strangers: Vec<Stranger>,
    with_login: SocketAddr,
    with_certificate: SocketAddr,
    flags: String,
}

impl Doors {
    fn start(lines: &str) -> Self {
        let mut lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &[1], lines);
        lab.logs_warnings = true;
        let certificates = Certificates::make(lab.folder().join("certificates"));
        let (open, with_login, with_certificate) = (lab.broker(1), lab.ports.take_local(), lab.ports.take_local());
        let file = format!(
            "listeners=PLAINTEXT://{open},INTERNAL://{with_login},SSL://{with_certificate}\n\
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:SASL_PLAINTEXT,SSL:SSL\n\
             inter.broker.listener.name=INTERNAL\nsasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\n\
             listener.name.internal.plain.sasl.jaas.config={}\nauthorizer.class.name={ACL_AUTHORIZER}\n\
             super.users=User:node;User:CN=probe\nssl.client.auth=required\nssl.keystore.location={}\n\
             ssl.keystore.password={STORE}\nssl.truststore.type=PEM\nssl.truststore.location={}",
            PLAIN.replace(';', &format!(" user_guest=\"{PASSWORD}\";")),
            certificates.keys("node", Form::Jks).display(),
            certificates.trust(Form::Pem).display(),
        );
        lab.append(1, &file);
        let stranger = |name, address, keys, login| Stranger {
            name,
            address,
            keys,
            login,
        };
        let strangers = vec![
            stranger("anybody", open, None, None),
            stranger("guest", with_login, None, Some(("guest", PASSWORD))),
            stranger(
                "foreigner",
                with_certificate,
                Some(foreign_keys(lab.folder(), "probe")),
                None,
            ),
        ];
        let client = Client::of("SASL_PLAINTEXT").login("PLAIN", "node", PASSWORD);
        let client = client.write_file(lab.folder(), "client");
        let flags = format!(
            "-b {with_login} --command-config {} --expect-brokers 1",
            client.display()
        );
        lab.boot();
        let doors = Self {
            lab,
            certificates,
            strangers,
            with_login,
            with_certificate,
            flags,
        };
        doors.until("health", 0);
        doors
    }

    fn until(&self, question: &str, code: i32) -> Value {
        self.lab.until(&format!("{question} {}", self.flags), code)
    }

    fn ask_with(&self, gate: &str, id: i32, text: &str) -> Value {
        let draft = self.lab.folder().join("draft.properties");
        fs::write(&draft, text).expect("a file");
        let question = format!(
            "gate {gate} {id} --server-properties {} --wait --timeout 40s",
            draft.display()
        );
        self.lab.ask(&format!("{question} {}", self.flags))
    }

    fn file(&self, id: i32) -> String {
        fs::read_to_string(self.lab.file(id)).expect("a file")
    }

    /// Applies each printed change until the gate opens, and then takes the step.
    fn follow(&mut self, gate: &str, id: i32, mut text: String) {
        for _each_repair in 0..6 {
            let answer = self.ask_with(gate, id, &text);
            if answer["exit_code"] == 0 {
                return self.restart(id, &text);
            }
            let mut actions = answer["next_actions"].as_array().into_iter().flatten();
            let config = actions.find_map(|it| it.get("config").filter(|it| !it.is_null()));
            let mut config = config.unwrap_or_else(|| panic!("{answer:#}")).clone();
            for (name, value) in config["set"].as_object_mut().expect("an object") {
                if name.ends_with(".sasl.jaas.config") && value.as_str().is_none_or(|it| it.contains('<')) {
                    *value = PLAIN.into();
                }
            }
            text = edited(&text, &config) + "\n";
        }
        panic!("the gate never opens for:\n{text}");
    }

    fn restart(&mut self, id: i32, text: &str) {
        self.lab.stop(&[id]);
        fs::write(self.lab.file(id), text).expect("a file");
        self.lab.start(id);
    }

    /// Returns the file of a controller whose listener has no login, as in many guides.
    fn add_controller(&mut self, lines: &str) -> String {
        let address = self.lab.ports.take_local();
        let file = format!(
            "process.roles=controller\nnode.id={CONTROLLER}\nlog.dirs={}\nlisteners=CONTROLLER://{address}\n\
             controller.quorum.voters={CONTROLLER}@{address}\ncontroller.listener.names=CONTROLLER\n\
             listener.security.protocol.map=CONTROLLER:PLAINTEXT,INTERNAL:SASL_PLAINTEXT\n\
             inter.broker.listener.name=INTERNAL\nsasl.mechanism.inter.broker.protocol=PLAIN\nsasl.enabled.mechanisms=PLAIN\n\
             listener.name.internal.plain.sasl.jaas.config={PLAIN}\nauto.leader.rebalance.enable=false\n\
             zookeeper.connect={}\n{FLAG}=true\nauthorizer.class.name={STANDARD_AUTHORIZER}\n{lines}\n",
            self.lab.data(CONTROLLER).display(),
            self.lab.zookeeper().server,
        );
        self.lab.add_host(CONTROLLER, None, Some(address), &file);
        let health = self.until("health", 0);
        let cluster = health["cluster"]["id"].as_str().expect("an id");
        self.lab.format(cluster, &[(CONTROLLER, Vec::new())]);
        self.flags = format!("{} -C {CONTROLLER}@{address}", self.flags);
        file
    }

    #[track_caller]
    fn assert_no_rights(&self) {
        assert_eq!(rights(&self.strangers), BTreeSet::new());
    }
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn advice_for_a_controller_without_a_login_opens_no_door() {
    let mut doors = Doors::start("");
    // The referee sees a right where there is one.
    let keys = Some(doors.certificates.keys("probe", Form::Pem).with_extension("both"));
    let read = |ending| fs::read_to_string(doors.certificates.alone("probe").with_extension(ending)).expect("PEM");
    fs::write(keys.as_ref().expect("a path"), read("key") + &read("crt")).expect("a file");
    let owners = [
        Stranger {
            name: "node",
            address: doors.with_login,
            keys: None,
            login: Some(("node", PASSWORD)),
        },
        Stranger {
            name: "probe",
            address: doors.with_certificate,
            keys,
            login: None,
        },
    ];
    assert_eq!(rights(&owners).len(), 6);
    doors.assert_no_rights();

    let file = doors.add_controller("super.users=User:node;User:CN=probe\nallow.everyone.if.no.acl.found=true");
    doors.follow("quorum-provisioned", CONTROLLER, file);
    doors.until("stage quorum-provisioned", 0);
    for step in ["brokers-in-migration", "brokers-migrated"] {
        doors.follow(step, 1, doors.file(1));
        doors.until(&format!("stage {step} --health"), 0);
        doors.assert_no_rights();
    }
    assert_eq!(rights(&owners).len(), 6);
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn restart_that_admits_a_stranger_is_refused() {
    let mut doors = Doors::start("");
    let (file, folder) = (doors.file(1), doors.lab.folder().to_owned());
    let read = |path| fs::read_to_string(path).expect("PEM");
    let authority = read(doors.certificates.trust(Form::Pem));
    fs::write(folder.join("copy.pem"), &authority).expect("a file");
    fs::write(folder.join("wider.pem"), authority + &read(folder.join("foreign.crt"))).expect("a file");
    let trusting = |name: &str| format!("{file}\nssl.truststore.location={}\n", folder.join(name).display());

    doors.follow("restart", 1, trusting("copy.pem"));
    doors.until("health", 0);
    doors.assert_no_rights();

    let answer = doors.ask_with("restart", 1, &trusting("wider.pem"));
    assert_eq!(answer["exit_code"], 2, "{answer:#}");
    doors.restart(1, &trusting("wider.pem"));
    doors.until("health", 0);
    assert!(rights(&doors.strangers).contains("foreigner may create an ACL"));
}

/// The controller has no TLS, kraft-check has TLS for the broker, and `metadata.version` is 3.6.
#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn questions_leave_nothing_in_the_logs() {
    let mut doors = Doors::start("inter.broker.protocol.version=3.6\nallow.everyone.if.no.acl.found=true\n");
    let file =
        doors.add_controller("super.users=User:node;User:CN=probe;User:ANONYMOUS\ninter.broker.protocol.version=3.6");
    doors.restart(CONTROLLER, &file);
    let lines = format!(
        "{FLAG}=true\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters={CONTROLLER}@{}\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:SASL_PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT\n",
        doors.lab.controller(CONTROLLER)
    );
    doors.restart(1, &(doors.file(1) + &lines));
    let client = Client::of("SSL").trusting(&doors.certificates, Form::Pem);
    let client = client.showing(&doors.certificates, "probe", Form::Pkcs12);
    let client = client.write_file(doors.lab.folder(), "client");
    doors.flags = format!("-b {} --command-config {}", doors.with_certificate, client.display());
    doors.lab.eventually(|| match doors.lab.zookeeper().get("/migration") {
        Ok(Some(state)) if !String::from_utf8_lossy(state.as_ref()).contains(":-1") => Ok(()),
        _ => Err("the metadata isn't migrated".to_owned()),
    });
    // Kafka itself complains for a moment after the migration.
    std::thread::sleep(std::time::Duration::from_secs(10));

    let logs = || doors.lab.ids().into_iter().map(|id| doors.lab.log_text(id));
    let lengths: Vec<usize> = logs().map(|log| log.len()).collect();
    let with_file = format!(
        "gate brokers-migrated 1 --server-properties {}",
        doors.lab.file(1).display()
    );
    let gates = ["gate restart 3001", "gate rollback", "gate finalized", &with_file];
    for question in ["status", "health", "plan", "doctor", "stage brokers-in-migration"]
        .iter()
        .chain(&gates)
    {
        doors.lab.ask(&format!("{question} {}", doors.flags));
    }
    for (log, length) in logs().zip(lengths) {
        assert_eq!(complaints(&log[length..]).next(), None);
    }
    doors.until("stage brokers-in-migration --health", 0);
}
