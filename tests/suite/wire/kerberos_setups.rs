//! Kerberos setups that Java accepts log in the same user, and the others get a message with the cause.
//! `tests/real_kafka/security/kerberos_setups.rs` compares such setups with Java itself.

use std::time::{Duration, SystemTime};

use kraft_check::kafka::security::kerberos::crypto::EncryptionType;

use crate::harness::host::Host;
use crate::harness::kdc;
use crate::harness::kdc::{Kdc, key_bytes, krb5_conf};
use crate::wire::kerberos::listening_broker;

const MODULE: &str = "com.sun.security.auth.module.Krb5LoginModule";
const KEYTAB: &str = "required useKeyTab=true keyTab=\"batch.keytab\" principal=\"batch\";";

struct Setup {
    host: Host,
    kdc: Kdc,
    broker: u16,
}

fn keytab(entries: &[(&str, &str)]) -> Vec<u8> {
    let entry =
        |(user, key): &(&str, &str)| kdc::keytab(user, EncryptionType::Aes256Sha1, &key_bytes(key)).split_off(2);
    [5, 2].into_iter().chain(entries.iter().flat_map(entry)).collect()
}

impl Setup {
    fn new(kdc: Kdc) -> Self {
        let host = Host::new();
        let hour = Duration::from_hours(1);
        host.write("work/krb5.conf", krb5_conf(&[kdc.port]));
        host.write("work/batch.keytab", keytab(&[("batch", "batch")]));
        host.write("work/anna.cache", kdc::ticket_cache("anna", SystemTime::now() + hour));
        host.write("work/old cache", kdc::ticket_cache("anna", SystemTime::now() - hour));
        host.write(
            "work/client.properties",
            "security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\n",
        );
        Self {
            host,
            kdc,
            broker: listening_broker(),
        }
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        self.host.write(&format!("work/{name}"), content);
    }

    /// What `doctor` prints. `modules` are the flags and options of each login module.
    fn doctor_with(&self, jvm_options: &str, modules: &str) -> String {
        let modules: Vec<_> = modules
            .split_inclusive(';')
            .map(|module| format!("{MODULE} {module}\n"))
            .collect();
        self.write("jaas.conf", format!("KafkaClient {{ {} }};", modules.concat()));
        let options =
            format!("-Djava.security.auth.login.config=jaas.conf -Djava.security.krb5.conf=krb5.conf {jvm_options}");
        let args = format!(
            "doctor -v -b localhost:{} --command-config client.properties",
            self.broker
        );
        let ran = self.host.run(&[("KAFKA_OPTS", &options)], &args);
        ran.stdout + &ran.stderr
    }

    #[track_caller]
    fn assert_prints(&self, modules: &str, words: &str) {
        let printed = self.doctor_with("", modules);
        assert!(printed.contains(words), "{modules}: {printed}");
    }

    #[track_caller]
    fn assert_user(&self, modules: &str, user: &str) {
        self.assert_prints(modules, &format!("logged in as {user}@LAB.TEST"));
    }
}

#[test]
fn valid_ticket_is_preferred_to_the_keytab() {
    let setup = Setup::new(Kdc::start(|_| None));
    let both = |options: &str| format!("required useTicketCache=true useKeyTab=true {options};");
    for (options, user) in [
        ("ticketCache=\"anna.cache\" keyTab=\"batch.keytab\"", "anna"),
        ("ticketCache=\"anna.cache\" keyTab=\"missing\"", "anna"),
        (
            "ticketCache=\"anna.cache\" keyTab=\"batch.keytab\" principal=\"batch\"",
            "batch",
        ),
        ("ticketCache=\"old cache\" keyTab=\"batch.keytab\"", "batch"),
        ("ticketCache=\"missing\" keyTab=\"batch.keytab\"", "batch"),
        ("ticketCache=\"KCM:7\" keyTab=\"WRFILE:batch.keytab\"", "batch"),
    ] {
        setup.assert_user(&both(options), user);
    }
    let neither = both("ticketCache=\"old cache\" keyTab=\"missing\"");
    setup.assert_prints(
        &neither,
        "so run kinit -c 'old cache'. Also, can't read the keytab missing",
    );
}

#[test]
fn next_module_is_tried_unless_the_first_is_required() {
    let setup = Setup::new(Kdc::start(|_| None));
    let modules = |flag: &str, cache: &str| format!("{flag} useTicketCache=true ticketCache=\"{cache}\";{KEYTAB}");
    setup.assert_user(&modules("sufficient", "anna.cache"), "anna");
    setup.assert_user(&modules("sufficient", "missing"), "batch");
    setup.assert_prints(&modules("required", "missing"), "can't read the ticket cache missing");
}

#[test]
fn keys_are_found_as_in_java() {
    let setup = Setup::new(Kdc::start(|_| None));
    for entries in [
        &[("BATCH", "batch")][..],
        &[("Batch", "other"), ("batch", "batch"), ("BATCH", "other")],
        &[("batch", "earlier"), ("batch", "batch")],
        &[("batch", "batch"), ("batch", "earlier")],
    ] {
        setup.write("batch.keytab", keytab(entries));
        setup.assert_user(KEYTAB, "batch");
    }
    setup.assert_user(
        "required useTicketCache=true ticketCache=\"anna.cache\" principal=\"ANNA@lab.test\";",
        "anna",
    );
    // A KDC counts each attempt with a wrong key. The first request has no key.
    setup.write("batch.keytab", keytab(&[("batch", "earlier"), ("batch", "earlier")]));
    let before = setup.kdc.requests().len();
    setup.assert_prints(KEYTAB, "wrong or older than the password");
    assert_eq!(setup.kdc.requests().len(), before + 2);
}

#[test]
fn default_keytab_is_that_of_java() {
    let setup = Setup::new(Kdc::start(|_| None));
    setup.host.write("home/krb5.keytab", keytab(&[("home", "home")]));
    setup.assert_user("required useKeyTab=true;", "home");
    let default = "[libdefaults]\ndefault_keytab_name = FILE:missing FILE:batch.keytab\n";
    setup.write("krb5.conf", krb5_conf(&[setup.kdc.port]) + default);
    setup.assert_user("required useKeyTab=true;", "batch");
}

#[test]
fn wrong_options_are_named() {
    let setup = Setup::new(Kdc::start(|_| None));
    setup.write(
        "many.keytab",
        keytab(&["a", "b", "c", "d", "a"].map(|user| (user, user))),
    );
    setup.write(
        "krb5.conf",
        krb5_conf(&[setup.kdc.port]) + "[libdefaults]\ndefault_keytab_name = batch.keytab\n",
    );
    for (options, words) in [
        (
            "useKeyTab=true keyTab=many.keytab principal=e",
            "only for a@LAB.TEST, b@LAB.TEST, c@LAB.TEST and 1 more",
        ),
        (
            "useTicketCache=true ticketCache=anna.cache principal=bert",
            "has tickets of anna@LAB.TEST, not of bert@",
        ),
        (
            "useKeyTab=true KEYTAB=many.keytab",
            "the option KEYTAB is unknown, so write keyTab",
        ),
        ("usekeytab=true", "the option usekeytab is unknown, so write useKeyTab"),
        (
            "useKeyTab=true keyTab=\"MEMORY:a\"",
            "MEMORY:a isn't a file, so set keyTab",
        ),
    ] {
        setup.assert_prints(&format!("required {options};"), words);
    }
}

#[test]
fn kdcs_are_found_as_in_java() {
    let setup = Setup::new(Kdc::start(|_| None));
    let port = setup.kdc.port;
    let usual = krb5_conf(&[setup.kdc.port]);
    let unavailable = Kdc::start(|_| Some(29)).port;
    for level in 1..8 {
        setup.write(
            &format!("{level}.conf"),
            format!("include {}.conf\ninclude 1.conf\n", level + 1),
        );
    }
    setup.write("8.conf", "includedir conf.d\n");
    setup.write("conf.d/attic/realm", "");
    setup.write("conf.d/realm", &usual);
    for text in [
        usual.replace(&format!(":{port}"), &format!(":{port} ; the nearest")),
        usual.replace("kdc = 127", &format!("kdc = 127.0.0.1:{unavailable}, 127")),
        format!("\u{feff}{}", usual.replace('\n', "\r")),
        "include 1.conf\n".to_owned(),
    ] {
        setup.write("krb5.conf", text);
        setup.assert_user(KEYTAB, "batch");
    }
    setup.write("krb5.conf", "[libdefaults]\ndns_lookup_kdc = false\n");
    let kdcs = format!("127.0.0.1:{unavailable}:127.0.0.1:{port}");
    let options = format!("-Djava.security.krb5.realm=LAB.TEST -Djava.security.krb5.kdc={kdcs}");
    let printed = setup.doctor_with(&options, KEYTAB);
    assert!(printed.contains("logged in as batch@LAB.TEST"), "{printed}");
}

/// The principal has no realm, so these logins end before they could ask DNS.
#[test]
fn unusable_krb5_conf_is_named() {
    let setup = Setup::new(Kdc::start(|_| None));
    let printed = setup.doctor_with("-Djava.security.krb5.conf=krb.conf", KEYTAB);
    assert!(
        printed.contains("needs a realm, and krb.conf doesn't exist"),
        "{printed}"
    );
    let utf16: Vec<u8> = krb5_conf(&[]).encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (content, words) in [
        (&b""[..], "krb5.conf has no settings"),
        (&utf16, "krb5.conf was skipped, because the file is UTF-16"),
        (
            b"[libdefaults] # ours\ndefault_realm = LAB.TEST\n",
            "line 1 of krb5.conf isn't valid",
        ),
        (
            krb5_conf(&[setup.kdc.port]).replace("  kdc", "  KDC").as_bytes(),
            "realm LAB.TEST, and line 6 of krb5.conf has a name in",
        ),
    ] {
        setup.write("krb5.conf", content);
        setup.assert_prints(KEYTAB, words);
    }
}

#[test]
fn way_to_another_realm_comes_from_capaths() {
    let setup = Setup::new(Kdc::start(|request| (request == "TGS krbtgt/FAR.TEST").then_some(7)));
    let hub = Kdc::start(|_| None);
    let far = Kdc::start(|_| None);
    let realm = |name: &str, kdc: &Kdc| format!("[realms]\n{name} = {{\nkdc = 127.0.0.1:{}\n}}\n", kdc.port);
    let realms = [
        krb5_conf(&[setup.kdc.port]),
        realm("HUB.TEST", &hub),
        realm("FAR.TEST", &far),
    ]
    .concat();
    let conf = realms + "[domain_realm]\nlocalhost = FAR.TEST\n";
    setup.write("krb5.conf", &conf);
    setup.assert_prints(
        KEYTAB,
        "doesn't trust the realm FAR.TEST, so check domain_realm and capaths",
    );
    setup.write("krb5.conf", conf + "[capaths]\nLAB.TEST = {\nFAR.TEST = HUB.TEST\n}\n");
    setup.assert_user(KEYTAB, "batch");
    assert_eq!(
        [hub.requests(), far.requests()],
        [["TGS krbtgt/FAR.TEST"], ["TGS kafka/localhost"]]
    );
}
