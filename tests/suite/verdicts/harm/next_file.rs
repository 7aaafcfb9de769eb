//! A next file that deletes records or widens access closes every gate, until a person accepts that very change.

use kraft_check::facts::subject::Subject::Broker;
use kraft_check::kafka::server_properties::ServerProperties;
use kraft_check::kafka::server_properties::settings::Settings;
use kraft_check::probe::snapshot::Snapshot;
use kraft_check::probe::snapshot::trial::{Gains, SinceStart, Trait};
use kraft_check::questions::every_waiver;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Report, Verdict};
use kraft_check::simulator::Fault;
use support::answers::printed_acceptances;

use crate::harness::acceptance::{accepting, closing_checks};
use crate::harness::gates::{gate, restart, rollback};
use crate::harness::next_file::{trial, with_file};
use crate::verdicts::migration::gates::snapshot;
use crate::verdicts::migration::refusals::{FLAG, OF_BROKER, QUORUM, host};
use crate::verdicts::restart::lost_disks::text;
use crate::verdicts::upgrade::to_kafka_4;

pub(super) const RECORDS: &str = "file-keeps-records";
pub(super) const ACCESS: &str = "file-adds-no-access";
pub(super) const AUTHORIZER: &str = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n";

/// Both files of broker 1 have these further lines.
pub(super) async fn changed(before: &str, after: &str) -> Snapshot {
    let (running, next) = (format!("{OF_BROKER}{before}"), format!("{OF_BROKER}{after}"));
    with_file(&snapshot("nothing-begun").await, 1, Some(&running), &next)
}

pub(super) fn settings(text: &str) -> Settings {
    ServerProperties::parse(text.into()).expect("a file").settings(|_| true)
}

pub(super) fn ask(snapshot: &Snapshot) -> Report {
    restart(&[Broker(1)], snapshot)
}

/// Only the printed acceptance opens the gate.
#[track_caller]
pub(super) fn assert_closed_by(check: &str, verdict: Verdict, snapshot: &Snapshot) {
    let closed = ask(snapshot);
    assert_eq!(
        (closed.verdict, closing_checks(&closed)),
        (verdict, vec![check]),
        "{}",
        closed.summary
    );
    let open = ask(&accepting(snapshot.clone(), printed_acceptances(&closed)));
    assert_eq!(open.verdict, Verdict::Complete, "{}", open.summary);
    let with_others = ask(&accepting(snapshot.clone(), every_waiver()));
    assert_eq!(closing_checks(&with_others), [check]);
}

#[tokio::test(start_paused = true)]
async fn retention_is_compared_by_the_value_that_applies() {
    for (before, after, deletes) in [
        ("", "log.retention.hours=168", false),
        ("", "log.retention.minutes=10080", false),
        ("", "log.retention.ms=604799999", true),
        ("log.retention.hours=720", "", true),
        ("log.retention.hours=24", "", false),
        ("log.retention.hours=1", "log.retention.ms=3600000", false),
        (
            "log.retention.hours=720",
            "log.retention.hours=720\nlog.retention.minutes=720",
            true,
        ),
        (
            "log.retention.ms=5\nlog.retention.hours=9",
            "log.retention.ms=5\nlog.retention.hours=1",
            false,
        ),
        ("log.retention.hours=-1", "log.retention.hours=99999", true),
        ("log.retention.hours=99999", "log.retention.ms=-1", false),
    ] {
        let snapshot = changed(before, after).await;
        if deletes {
            assert_closed_by(RECORDS, Verdict::Blocked, &snapshot);
        } else {
            assert_eq!(ask(&snapshot).verdict, Verdict::Complete, "{before} to {after}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn dynamic_setting_replaces_only_the_lines_that_it_precedes() {
    let mut snapshot = changed("log.retention.hours=720", "log.retention.hours=1").await;
    trial(&mut snapshot).dynamic = settings("log.retention.ms=60000");
    assert_eq!(ask(&snapshot).verdict, Verdict::Complete);
    trial(&mut snapshot).dynamic = settings("log.retention.bytes=60000");
    assert_closed_by(RECORDS, Verdict::Blocked, &snapshot);
}

#[tokio::test(start_paused = true)]
async fn acceptance_covers_only_the_change_that_was_printed() {
    let accepted = printed_acceptances(&ask(&changed("", "log.retention.hours=24").await));
    for other in ["log.retention.hours=1", "log.retention.hours=24\nlog.retention.bytes=1"] {
        let snapshot = accepting(changed("", other).await, accepted.clone());
        assert_eq!(closing_checks(&ask(&snapshot)), [RECORDS], "{other}");
    }
}

/// People keep these codes in their playbooks.
#[tokio::test(start_paused = true)]
async fn code_of_a_change_never_changes() {
    let printed = printed_acceptances(&ask(&changed("", "log.retention.hours=24").await));
    assert_eq!(
        Vec::from_iter(printed.iter().map(ToString::to_string)),
        ["file-keeps-records:e4084f"]
    );
}

#[tokio::test(start_paused = true)]
async fn answer_says_what_each_printed_code_covers() {
    let changes = [
        ("log.retention.hours=72", "log.retention.hours=72"),
        ("log.retention.bytes=1", "log.retention.bytes=1"),
        ("super.users=User:admin;User:stranger", "User:stranger"),
        ("delete.topic.enable=true", "delete.topic.enable=true"),
    ];
    let before = format!("{AUTHORIZER}delete.topic.enable=false\nsuper.users=User:admin\n");
    for choice in 1..1 << changes.len() {
        let chosen = changes.iter().enumerate().filter(|(index, _)| choice >> index & 1 == 1);
        let chosen = Vec::from_iter(chosen.map(|(_, change)| change));
        let lines = Vec::from_iter(chosen.iter().map(|(line, _)| *line)).join("\n");
        let mut snapshot = changed(&before, &format!("{before}{lines}")).await;
        if lines.contains("stranger") {
            trial(&mut snapshot).super_users = ["User:admin", "User:stranger"].map(str::to_owned).into();
        }
        let closed = ask(&snapshot);
        let shown = text(&closed);
        let printed = printed_acceptances(&closed);
        let is_explained = |code| printed.len() == 1 || shown.contains(&format!("{code} covers this: "));
        assert!(printed.iter().all(is_explained), "{shown}");
        // A doubt only appears once the certain flaws of its check are accepted.
        if ask(&accepting(snapshot, printed)).verdict == Verdict::Complete {
            assert!(chosen.iter().all(|(_, words)| shown.contains(words)), "{shown}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn gates_of_the_migration_and_the_rollback_are_closed_too() {
    type Ask = fn(&Snapshot) -> Report;
    let in_migration = format!("{OF_BROKER}{QUORUM}{FLAG}");
    let on_kraft = format!("{OF_BROKER}{QUORUM}process.roles=broker\n").replace("zookeeper.connect=zk:2181\n", "");
    let steps: [(&str, &str, &str, Ask); 3] = [
        ("quorum-up", OF_BROKER, &in_migration, |it| {
            gate(STAGES[1], Some(Broker(1)), it)
        }),
        ("metadata-copied", &in_migration, &on_kraft, |it| {
            gate(STAGES[2], Some(Broker(1)), it)
        }),
        ("broker-1-on-kraft", &on_kraft, &in_migration, |it| {
            rollback(Some(Broker(1)), it)
        }),
    ];
    for (phase, running, next, ask) in steps {
        let cluster = snapshot(phase).await;
        let closing = |lines| closing_checks(&ask(&with_file(&cluster, 1, Some(running), &format!("{next}{lines}"))));
        assert_eq!(closing(""), [""; 0], "{phase}");
        assert_eq!(closing("log.retention.ms=1"), [RECORDS], "{phase}");
    }
}

#[tokio::test(start_paused = true)]
async fn stopped_broker_is_compared_with_a_running_one() {
    let cluster = to_kafka_4::snapshot("nothing-begun", &[(1, Fault::Down)]).await;
    let stopped = |lines| {
        let mut snapshot = with_file(&cluster, 1, Some(OF_BROKER), &format!("{OF_BROKER}{lines}"));
        let trial = trial(&mut snapshot);
        trial.is_running = false;
        trial.former = Some(settings(
            &OF_BROKER.replace("id=1", "id=2").replace("b1:9092", "b2:9094"),
        ));
        trial.host = Some(host(&cluster, 1));
        snapshot
    };
    assert_eq!(ask(&stopped("")).verdict, Verdict::Complete);
    assert_closed_by(RECORDS, Verdict::Unknown, &stopped("log.retention.hours=1"));
}

#[tokio::test(start_paused = true)]
async fn acceptance_of_lost_access_doesnt_cover_a_dropped_authorizer() {
    assert_closed_by(ACCESS, Verdict::Blocked, &changed(AUTHORIZER, "").await);
}

#[tokio::test(start_paused = true)]
async fn hidden_rights_are_a_doubt_unless_their_line_is_new_or_the_former_file_is_known() {
    let with_line = format!("{AUTHORIZER}super.users=User:app\nallow.everyone.if.no.acl.found=true\n");
    let edits: [fn(&mut Snapshot); 2] = [
        |it| trial(it).super_users = ["User:app".to_owned()].into(),
        |it| trial(it).traits = [Trait::AllowsEveryone].into(),
    ];
    for edit in edits {
        for (before, verdict) in [(AUTHORIZER, Verdict::Blocked), (&with_line, Verdict::Unknown)] {
            let mut snapshot = changed(before, &with_line).await;
            edit(&mut snapshot);
            assert_closed_by(ACCESS, verdict, &snapshot);
        }
        let mut unchanged = changed(&with_line, &with_line).await;
        edit(&mut unchanged);
        trial(&mut unchanged).since_start = Some(SinceStart::default());
        assert_eq!(ask(&unchanged).verdict, Verdict::Complete);
    }
}

#[tokio::test(start_paused = true)]
async fn former_file_proves_each_gain() {
    let edits: [fn(&mut Gains); 3] = [
        |it| it.super_users = ["User:ANONYMOUS".to_owned()].into(),
        |it| it.logins = ["guest".to_owned()].into(),
        |it| it.allows_everyone = true,
    ];
    for edit in edits {
        let mut snapshot = changed(AUTHORIZER, AUTHORIZER).await;
        edit(&mut trial(&mut snapshot).since_start.insert(SinceStart::default()).gains);
        assert_closed_by(ACCESS, Verdict::Blocked, &snapshot);
    }
}

#[tokio::test(start_paused = true)]
async fn listener_must_keep_its_barrier() {
    let secured = |listeners: &str, lines: &str| {
        format!(
            "listeners=IN://b1:9092{listeners}\ninter.broker.listener.name=IN\nssl.keystore.location=/store\n\
             listener.security.protocol.map=IN:SSL,OUT:SSL,OPEN:PLAINTEXT\nssl.client.auth=required\n{lines}"
        )
    };
    for (before, after, lines, widens) in [
        (
            ",OUT://b1:9093",
            ",OUT://b1:9093",
            "listener.name.out.ssl.client.auth=none",
            true,
        ),
        (",OUT://b1:9093", ",OPEN://b1:9093", "", true),
        ("", ",OPEN://b1:9093", "", true),
        ("", ",OUT://b1:9093", "", false),
        (",OPEN://127.0.0.1:9093", ",OPEN://:9093", "", true),
        (",OPEN://b1:9093", ",OUT://b1:9093", "", false),
        (",OPEN://b1:9093", "", "", false),
    ] {
        let report = ask(&changed(&secured(before, ""), &secured(after, lines)).await);
        assert_eq!(
            closing_checks(&report).contains(&ACCESS),
            widens,
            "{before} to {after} {lines}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn listener_must_keep_its_encryption_and_each_kind_of_login() {
    const CERTIFICATE: &str = "listener.name.out.ssl.client.auth=required";
    const TOKENS: &str = "listener.name.out.sasl.enabled.mechanisms=OAUTHBEARER";
    const HANDLER: &str = "listener.name.out.oauthbearer.sasl.server.callback.handler.class=a.Validator";
    let file = |(protocol, lines): (&str, &str)| {
        format!(
            "listeners=IN://b1:9092,OUT://b1:9093\ninter.broker.listener.name=IN\nssl.keystore.location=/store\n\
             listener.security.protocol.map=IN:PLAINTEXT,OUT:{protocol}\nsasl.enabled.mechanisms=PLAIN\n{lines}"
        )
    };
    let signed = format!("{TOKENS}\n{HANDLER}");
    for (before, after, widens) in [
        (("SASL_SSL", CERTIFICATE), ("SASL_SSL", CERTIFICATE), false),
        (("SASL_SSL", CERTIFICATE), ("SASL_SSL", ""), true),
        (("SASL_SSL", CERTIFICATE), ("SSL", CERTIFICATE), true),
        (("SASL_SSL", ""), ("SSL", CERTIFICATE), true),
        (("SSL", ""), ("SSL", CERTIFICATE), false),
        (
            ("SASL_SSL", ""),
            ("SASL_SSL", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512"),
            true,
        ),
        (
            ("SASL_SSL", ""),
            ("SASL_SSL", "listener.name.out.plain.sasl.jaas.config=a.B required;"),
            true,
        ),
        (("SASL_SSL", ""), ("SASL_PLAINTEXT", ""), true),
        (("SASL_SSL", ""), ("SASL_SSL", TOKENS), true),
        (("SASL_SSL", HANDLER), ("SASL_SSL", &signed), true),
        (("SASL_SSL", &signed), ("SASL_SSL", &signed), false),
    ] {
        let report = ask(&changed(&file(before), &file(after)).await);
        assert_eq!(
            closing_checks(&report).contains(&ACCESS),
            widens,
            "{before:?} to {after:?}: {}",
            report.summary
        );
    }
}

#[tokio::test(start_paused = true)]
async fn changed_rule_of_a_login_is_a_doubt_if_a_listener_keeps_using_it() {
    let rule = |name: &str, value: &str| format!("{AUTHORIZER}{name}={value}");
    for (name, is_used) in [
        ("sasl.oauthbearer.expected.issuer", false),
        ("principal.builder.class", true),
        ("listener.name.plaintext.principal.builder.class", true),
        ("listener.name.other.principal.builder.class", false),
    ] {
        for (next, has_changed) in [("a.First", false), ("a.Second", true)] {
            let report = ask(&changed(&rule(name, "a.First"), &rule(name, next)).await);
            assert_eq!(
                closing_checks(&report).contains(&ACCESS),
                is_used && has_changed,
                "{name}={next}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn listener_must_not_trust_another_authority() {
    let file = |lines| {
        format!("listeners=SSL://b1:9092\nsecurity.inter.broker.protocol=SSL\nssl.keystore.location=/store\n{lines}")
    };
    let is_closed = |snapshot: &Snapshot| closing_checks(&ask(snapshot)).contains(&ACCESS);
    let own = "ssl.client.auth=required\nssl.truststore.location=/ca";
    for (before, after, widens) in [
        (own, "ssl.client.auth=required", true),
        (
            own,
            "ssl.client.auth=required\nlistener.name.ssl.ssl.truststore.location=/ca",
            false,
        ),
        ("ssl.truststore.location=/ca", "", false),
    ] {
        assert_eq!(
            is_closed(&changed(&file(before), &file(after)).await),
            widens,
            "{before} to {after}"
        );
    }
    let mut snapshot = changed("", "").await;
    let mut host = host(&snapshot, 1);
    host.new_authorities = [("key".to_owned(), "CN=foreign".to_owned())].into();
    trial(&mut snapshot).host = Some(host);
    assert_closed_by(ACCESS, Verdict::Blocked, &snapshot);
}
