//! What `doctor` reports about a login, and the principal in the ACL that it prints.

use std::sync::Arc;

use kraft_check::kafka::security::kerberos::krb5_conf::ConfSource;
use kraft_check::kafka::security::kerberos::{Credentials, Source};
use kraft_check::kafka::security::{Login, Secret, Security};
use kraft_check::probe::security::ClientSecurity;
use kraft_check::probe::snapshot::{Error, ErrorKind, Node, NodeKind};
use kraft_check::questions::doctor::examine;
use kraft_check::report::diagnosis::{Diagnosis, HopStatus};
use kraft_check::report::exit;
use support::answers::{CONTROLLER, ON_KRAFT, broker, probe, snapshot};

fn examined(node: Node, login: Login) -> Diagnosis {
    let brokers = Security {
        login: Some(Arc::new(login)),
        ..Security::default()
    };
    let mut probe = probe([node], []);
    probe.identities.insert(NodeKind::Broker, brokers.identity());
    examine(
        &snapshot(&[], &[], [probe]),
        &ClientSecurity {
            brokers,
            ..ClientSecurity::default()
        },
    )
}

fn kerberos(principal: &str) -> Login {
    let credentials = Credentials {
        source: Source::Keytab,
        file: "keytab".into(),
        principal: Some(principal.to_owned()),
    };
    Login::kerberos(vec![credentials], "kafka".to_owned(), ConfSource::default())
}

#[test]
fn login_is_not_tried_at_a_node_with_another_role() {
    for (apis, words) in [
        (&[3, 18][..], "neither a broker nor a controller"),
        (CONTROLLER, "pass it with -C"),
    ] {
        let diagnosis = examined(
            broker(1, apis, false),
            Login::plain("ops".to_owned(), Secret::new("hushhush")),
        );
        let hop = |name: &str| diagnosis.hops().find(|hop| hop.name == name).expect("a hop");
        assert_eq!(hop("sasl").outcome, HopStatus::NotTried);
        assert!(hop("api-versions").outcome == HopStatus::Failed && hop("api-versions").words.contains(words));
        assert_eq!(exit::for_diagnosis(&diagnosis).code, 3);
    }
}

#[test]
fn acl_has_the_name_that_kafka_derives_from_the_login() {
    for (login, principal, names_rules) in [
        (kerberos("ops@CORP.TEST"), "User:ops", true),
        (kerberos("watch/m1.corp.test@CORP.TEST"), "User:watch", true),
        (kerberos("M1$@CORP.TEST"), "'User:M1$'", true),
        (
            Login::plain("ops@corp.test".to_owned(), Secret::new("hushhush")),
            "User:ops@corp.test",
            false,
        ),
    ] {
        let mut node = broker(1, ON_KRAFT, false);
        node.endpoint.host = "::1".to_owned();
        node.reassignments.result = Err(Error::new(ErrorKind::Denied, "denied"));
        let diagnosis = examined(node, login);
        let hop = diagnosis
            .hops()
            .find(|hop| hop.grant.is_some())
            .expect("a missing permission");
        let grant = hop.grant.as_deref().unwrap_or_default();
        assert!(grant.contains(&format!("--allow-principal {principal} ")), "{grant}");
        assert!(grant.contains("--bootstrap-server '[::1]:1' "), "{grant}");
        assert_eq!(
            hop.words.contains("principal.to.local.rules"),
            names_rules,
            "{}",
            hop.words
        );
    }
}
