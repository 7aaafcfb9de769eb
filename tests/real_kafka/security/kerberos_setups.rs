//! Compares the user of each Kerberos setup with that of Kafka's own tool, with MIT Kerberos and with Active Directory.

use std::fs;
use std::io::{self, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::thread::{self, sleep};
use std::time::Duration;

use serde_json::Value;
use support::secrets;

use crate::KAFKA;
use crate::harness::binary;
use crate::harness::distribution::Distribution;
use crate::harness::jvm::Jvm;
use crate::harness::lab::{CLUSTER_ID, Lab};
use crate::harness::polling::{eventually, require};
use crate::harness::security::kdc::{Kdc, MODULE, program, run};
use crate::harness::security::samba::{PASSWORD, Samba};

const PATIENCE: Duration = Duration::from_mins(2);
const JVM_OPTIONS: [&str; 2] = [
    "-Djava.security.auth.login.config=jaas.conf",
    "-Djava.security.krb5.conf=krb5.conf",
];

/// A broker that requires Kerberos. Its folder is the working directory of all clients.
struct Broker {
    lab: Lab,
    folder: PathBuf,
    port: u16,
    /// Without a login, for a super user.
    admin_port: u16,
}

/// Also returns the folder of the broker.
fn new_lab() -> (Lab, PathBuf) {
    let mut lab = Lab::new(&Distribution::fetch(KAFKA));
    lab.is_verbose = true;
    lab.add_host(1, None, None, "");
    lab.set_jvm_options(1, JVM_OPTIONS.map(String::from).into());
    let folder = lab.home(1);
    (lab, folder)
}

fn realm(name: &str, kdcs: &str) -> String {
    format!("[realms]\n{name} = {{\nkdc = {kdcs}\n}}\n")
}

fn krb5_conf(name: &str, kdcs: &str) -> String {
    let defaults = format!("default_realm = {name}\ndns_lookup_kdc = false\ndns_lookup_realm = false\nrdns = false");
    format!("[libdefaults]\n{defaults}\n{}", realm(name, kdcs))
}

impl Broker {
    fn start(mut lab: Lab, krb5_conf: &str, keytab: &Path, properties: &str) -> Self {
        let [port, admin_port, controller] = [(); 3].map(|()| lab.ports.take_local().port());
        let mut broker = Self {
            folder: lab.home(1),
            lab,
            port,
            admin_port,
        };
        let login = format!(
            "useKeyTab=true storeKey=true keyTab=\"{}\" principal=\"kafka/localhost\"",
            keytab.display()
        );
        broker.write("jaas.conf", &format!("KafkaServer {{ {MODULE} {login}; }};"));
        broker.write("krb5.conf", krb5_conf);
        broker.write(
            "client.properties",
            "security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\n",
        );
        broker.write("admin.properties", "");
        let server = format!(
            "process.roles=broker,controller\nnode.id=1\nlog.dirs=data\ncontroller.quorum.voters=1@localhost:{controller}\n\
             listeners=SASL_PLAINTEXT://localhost:{port},PLAINTEXT://localhost:{admin_port},CONTROLLER://localhost:{controller}\n\
             listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
             controller.listener.names=CONTROLLER\nsasl.kerberos.service.name=kafka\n\
             log.cleaner.dedupe.buffer.size=2097152\n{properties}"
        );
        broker.write("server.properties", &server);
        broker.lab.format(CLUSTER_ID, &[(1, Vec::new())]);
        broker.lab.start(1);
        eventually(PATIENCE, || {
            assert!(broker.lab.exit_status(1).is_none(), "{}", broker.log());
            require(broker.log().contains("Kafka Server started"), || broker.log())
        });
        broker
    }

    fn write(&self, name: &str, text: &str) {
        let file = self.folder.join(name);
        fs::create_dir_all(file.parent().expect("a folder")).expect("a folder");
        fs::write(file, text).expect("a written file");
    }

    fn log(&self) -> String {
        self.lab.log_text(1)
    }

    fn tool(&self, words: &str) {
        run(self.lab.java(1).args(JVM_OPTIONS).args(words.split(' ')));
    }

    /// `modules` are the flag and the options of each login module.
    fn configure(&self, krb5_conf: &str, modules: &str) {
        let class = MODULE.trim_end_matches("required");
        let modules: Vec<_> = modules
            .split_inclusive(';')
            .map(|module| format!("{class}{module}\n"))
            .collect();
        self.write("jaas.conf", &format!("KafkaClient {{ {} }};", modules.concat()));
        self.write("krb5.conf", krb5_conf);
    }

    fn kraft_check(&self, words: &str) -> Command {
        let mut kraft_check = binary::command();
        kraft_check
            .current_dir(&self.folder)
            .env("KAFKA_OPTS", JVM_OPTIONS.join(" "));
        kraft_check
            .args(words.split(' '))
            .args(["--command-config", "client.properties", "--request-timeout", "20s"]);
        kraft_check.args(["-b", &format!("localhost:{}", self.port)]);
        kraft_check
    }

    fn doctor(&self) -> Output {
        binary::output(&mut self.kraft_check("doctor -o json"))
    }

    /// The user of the last login, according to the broker.
    fn user_of<T>(&self, client: impl FnOnce() -> T) -> (Option<String>, T) {
        let before = self.log().len();
        let result = client();
        let log = self.log();
        let user = log[before..]
            .rsplit_once("authenticationID=")
            .and_then(|(_, rest)| rest.split(';').next());
        (user.map(ToOwned::to_owned), result)
    }

    fn assert_same_user(&self, krb5_conf: &str, modules: &str, user: &str) {
        println!("{krb5_conf}{modules}\n");
        self.configure(krb5_conf, modules);
        let options = format!(
            "--bootstrap-server localhost:{} --command-config client.properties",
            self.port
        );
        let (by_java, ()) = self.user_of(|| self.tool(&format!("kafka.admin.BrokerApiVersionsCommand {options}")));
        assert_eq!(by_java.as_deref(), Some(user), "Java");
        let (found, output) = self.user_of(|| self.doctor());
        assert_eq!(found, by_java, "{output:?}");
    }

    /// Runs `ktutil` with these lines.
    fn ktutil(&self, lines: &str) {
        self.write("ktutil.txt", lines);
        let input = fs::File::open(self.folder.join("ktutil.txt")).expect("a file");
        run(program("bin/ktutil", &self.folder)
            .current_dir(&self.folder)
            .stdin(input));
    }
}

fn keytab_login(file: &str, principal: &str) -> String {
    format!("required useKeyTab=true keyTab=\"{file}\" principal=\"{principal}\";")
}

#[test]
#[ignore = "the suite has this with a mock KDC, so only a slice runs it"]
fn watch_with_an_old_keytab_does_not_lock_the_account() {
    let (mut lab, folder) = new_lab();
    let address = lab.ports.take_local();
    let kdc = Kdc::start(&folder.join("kdc"), address, &["batch", "kafka/localhost"]);
    for query in [
        "addpol -maxfailure 2 strict",
        "modprinc -policy strict batch",
        "ktadd -k new.keytab batch",
    ] {
        kdc.admin(&query.replace("new.keytab", &folder.join("new.keytab").to_string_lossy()));
    }
    let conf = krb5_conf("LAB.TEST", &address.to_string());
    let broker = Broker::start(lab, &conf, &kdc.keytab("kafka/localhost"), "");
    broker.configure(&conf, &keytab_login("kdc/batch.keytab", "batch"));
    let _watch = Jvm::start(
        broker.kraft_check("status --watch -o json=report.json"),
        &folder.join("watch.log"),
    );
    let is_key_wrong = || {
        let file = folder.join("report.json");
        let report = eventually(PATIENCE, || {
            fs::read_to_string(&file).map_err(|error| format!("no report: {error}"))
        });
        fs::remove_file(file).expect("a report");
        report.contains("in the keytab is wrong")
    };
    assert_eq!([(); 4].map(|()| is_key_wrong()), [true; 4]);
    fs::rename(folder.join("new.keytab"), kdc.keytab("batch")).expect("a new keytab");
    assert_eq!(broker.user_of(is_key_wrong), (Some("batch@LAB.TEST".to_owned()), false));
    let printed = fs::read_to_string(folder.join("watch.log")).expect("the output");
    secrets::search("the output", printed.as_bytes());
    println!("{printed}");
}

#[test]
#[ignore = "starts Java for each setup, and the suite has them with a mock KDC, so only a slice runs it"]
fn setups_with_mit_kerberos_log_in_the_same_user_as_in_java() {
    let (mut lab, folder) = new_lab();
    let [address, hub_address, far_address, closed] = [(); 4].map(|()| lab.ports.take_local());
    let kdc = Kdc::start(&folder.join("kdc"), address, &["anna", "batch", "kafka/localhost"]);
    let hub = Kdc::of_realm("HUB.TEST", &folder.join("hub"), hub_address, &["unused"]);
    let far = Kdc::of_realm("FAR.TEST", &folder.join("far"), far_address, &["remote"]);
    for (kdcs, trust) in [([&far, &hub], "HUB.TEST@FAR.TEST"), ([&hub, &kdc], "LAB.TEST@HUB.TEST")] {
        for kdc in kdcs {
            kdc.admin(&format!("addprinc -pw trusted krbtgt/{trust}"));
        }
    }
    kdc.admin("addprinc -pw second typed");
    let with_kdcs = |kdcs: &str| krb5_conf("LAB.TEST", kdcs);
    let usual = with_kdcs(&address.to_string());
    let rules = "sasl.kerberos.principal.to.local.rules=RULE:[1:$1],DEFAULT\n";
    let broker = Broker::start(lab, &usual, &kdc.keytab("kafka/localhost"), rules);
    let key = |user: &str, password: &str| {
        format!("addent -password -p {user} -k 1 -e aes256-cts -s LAB.TESTtyped\n{password}\n")
    };
    broker.ktutil(&format!(
        "{}{}wkt appended.keytab\n",
        key("typed", "first"),
        key("typed", "second")
    ));
    broker.ktutil(&format!("{}wkt upper.keytab\n", key("TYPED", "second")));

    let batch = keytab_login("kdc/batch.keytab", "batch");
    let both = |options: &str| format!("required useTicketCache=true useKeyTab=true {options};");
    for (modules, user) in [
        (both("ticketCache=\"kdc/cache\" keyTab=\"kdc/batch.keytab\""), "anna"),
        (both("ticketCache=\"kdc/cache\""), "anna"),
        (
            both("ticketCache=\"kdc/cache\" keyTab=\"kdc/batch.keytab\" principal=\"batch\""),
            "batch",
        ),
        (
            format!("sufficient useTicketCache=true ticketCache=\"missing\" doNotPrompt=true;{batch}"),
            "batch",
        ),
        (keytab_login("appended.keytab", "typed"), "typed"),
        (keytab_login("upper.keytab", "typed"), "typed"),
    ] {
        broker.assert_same_user(&usual, &modules, &format!("{user}@LAB.TEST"));
    }

    for level in 1..6 {
        broker.write(
            &format!("{level}.conf"),
            &format!("include {}/{}.conf\n", folder.display(), level + 1),
        );
    }
    broker.write("6.conf", &format!("includedir {}/conf.d\n", folder.display()));
    broker.write("conf.d/attic/realm", "");
    broker.write("conf.d/realm", &usual);
    for conf in [
        with_kdcs(&format!("{address} # the nearest")),
        with_kdcs(&format!("{closed}, {address}")),
        format!("include {}/1.conf\n", folder.display()),
    ] {
        broker.assert_same_user(&conf, &batch, "batch@LAB.TEST");
    }
    let default_keytab = format!("{usual}[libdefaults]\ndefault_keytab_name = FILE:kdc/batch.keytab\n");
    broker.assert_same_user(
        &default_keytab,
        "required useKeyTab=true principal=\"batch\";",
        "batch@LAB.TEST",
    );
    let realms = realm("HUB.TEST", &hub_address.to_string()) + &realm("FAR.TEST", &far_address.to_string());
    let conf = format!(
        "{usual}{realms}[domain_realm]\nlocalhost = LAB.TEST\n[capaths]\nFAR.TEST = {{\nLAB.TEST = HUB.TEST\n}}\n"
    );
    broker.assert_same_user(
        &conf,
        &keytab_login("far/remote.keytab", "remote@FAR.TEST"),
        "remote@FAR.TEST",
    );
}

#[test]
#[ignore = "needs Samba and root, so only a slice runs it"]
fn active_directory_logs_in_the_same_user_as_in_java() {
    let (mut lab, folder) = new_lab();
    let [address, kpasswd, relay] = [(); 3].map(|()| lab.ports.take_local());
    let samba = Samba::start(&folder.join("ad"), [address, kpasswd], "Watcher");
    let usual = krb5_conf("AD.TEST", &address.to_string());
    let acls =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n";
    let broker = Broker::start(lab, &usual, &samba.keytab("kafka"), acls);

    broker.assert_same_user(
        &usual,
        &keytab_login("ad/kafka.keytab", "kafka/localhost"),
        "kafka/localhost@AD.TEST",
    );
    broker.assert_same_user(&usual, &keytab_login("ad/Watcher.keytab", "watcher"), "watcher@AD.TEST");
    run(program("bin/kinit", &folder).current_dir(&folder).args([
        "-kt",
        "ad/Watcher.keytab",
        "-c",
        "cache",
        "Watcher",
    ]));
    let cache = "required useTicketCache=true ticketCache=\"cache\" principal=\"WATCHER@AD.TEST\";";
    broker.assert_same_user(&usual, cache, "Watcher@AD.TEST");
    start_slow_relay(relay, address);
    let watcher = keytab_login("ad/Watcher.keytab", "Watcher");
    broker.assert_same_user(&krb5_conf("AD.TEST", &relay.to_string()), &watcher, "Watcher@AD.TEST");

    // ktutil derives the salt from the name as it is typed.
    let add_key = |file: &str, options: &str| {
        broker.ktutil(&format!(
            "addent -password -p watcher -k 1 -e aes256-cts {options}\n{PASSWORD}\nwkt {file}\n"
        ));
        keytab_login(file, "watcher")
    };
    broker.configure(&usual, &add_key("typed.keytab", ""));
    let printed = String::from_utf8(broker.doctor().stdout).expect("text");
    let salt = printed
        .split_once("addent ")
        .and_then(|(_, rest)| rest.split(')').next())
        .expect(&printed);
    broker.assert_same_user(&usual, &add_key("salted.keytab", salt), "watcher@AD.TEST");

    broker.configure(&usual, &watcher);
    assert_printed_acls_take_effect(&broker);
}

fn assert_printed_acls_take_effect(broker: &Broker) {
    let grants = || {
        let document: Value = serde_json::from_slice(&broker.doctor().stdout).expect("a document");
        let grants = document["grants"].as_array().expect("grants").iter();
        grants
            .filter_map(Value::as_str)
            .filter(|it| it.ends_with("--cluster"))
            .map(ToOwned::to_owned)
            .collect::<Vec<_>>()
    };
    let missing = grants();
    assert_ne!(missing, [] as [std::string::String; 0]);
    for grant in &missing {
        let grant = grant.replace(&broker.port.to_string(), &broker.admin_port.to_string());
        broker.tool(&grant.replace("kafka-acls.sh", "kafka.admin.AclCommand"));
    }
    eventually(Duration::from_secs(20), || {
        require(!grants().iter().any(|grant| missing.contains(grant)), || {
            format!("no effect: {missing:#?}")
        })
    });
}

/// Delays each TCP connection to the KDC. UDP is quick, but too small for the tickets of Active Directory.
fn start_slow_relay(address: SocketAddr, kdc: SocketAddr) {
    let tcp = TcpListener::bind(address).expect("a port");
    let udp = UdpSocket::bind(address).expect("a port");
    thread::spawn(move || {
        for mut client in tcp.incoming().flatten() {
            thread::spawn(move || -> io::Result<()> {
                sleep(Duration::from_millis(900));
                let mut server = TcpStream::connect(kdc)?;
                let mut from = client.try_clone()?;
                let mut to = server.try_clone()?;
                thread::spawn(move || io::copy(&mut from, &mut to));
                io::copy(&mut server, &mut client)?;
                client.flush()
            });
        }
    });
    thread::spawn(move || -> io::Result<()> {
        let server = UdpSocket::bind((address.ip(), 0))?;
        let mut message = vec![0; 65_536];
        server.connect(kdc)?;
        loop {
            let (length, client) = udp.recv_from(&mut message)?;
            server.send(&message[..length])?;
            let length = server.recv(&mut message)?;
            udp.send_to(&message[..length], client)?;
        }
    });
}
