//! Takes one right from a node or from kraft-check. A gate must close before the step, or the first answer after it must
//! name the user and the repair. The repair must work.

use std::fs;

use serde_json::Value;

use super::setup::{BROKERS, CHECK, Login, PLAIN, Rights, Rules, Setup, user};
use super::start;
use crate::procedures::replay::{Replay, Step};

const GATE: &str = "kraft-check gate $step $node --server-properties $file --any-order";

const WITH_CERTIFICATES: Setup = Setup {
    kafka: crate::KAFKA,
    login: Login::Certificate,
    rules: Rules::CommonName,
    has_rules_per_listener: false,
    rights: Rights::Acls,
    has_three_controllers: true,
};

struct Cluster {
    replay: Replay,
    setup: Setup,
}

impl Cluster {
    /// Also writes the files of the controllers, and formats their disks.
    fn start(setup: Setup) -> Self {
        let replay = start(setup);
        for id in setup.controllers() {
            replay.write(Step::QuorumProvisioned, *id);
            replay.format(*id, &[]);
        }
        Self { replay, setup }
    }

    fn edit(&self, id: i32, from: &str, to: &str) {
        let file = self.replay.lab.file(id);
        let text = fs::read_to_string(&file).expect("a file");
        assert!(text.contains(from), "{from}: {text}");
        fs::write(file, text.replace(from, to)).expect("a written file");
    }

    fn drop_super_user(&self, id: i32, user: &str) {
        self.edit(id, &format!(";{}", self.setup.principal(user)), "");
    }

    /// Repeats the command until it has this exit code and all words.
    fn expect(&self, command: &str, (step, id): (Step, i32), code: i32, words: &[&str]) -> Value {
        self.replay.lab.eventually(|| {
            let answer = self.replay.ask(command, step, id);
            let text = answer.to_string();
            let fits = answer["exit_code"] == code && words.iter().all(|word| text.contains(word));
            if fits {
                Ok(answer)
            } else {
                Err(format!("{code} {words:?}: {text}"))
            }
        })
    }

    /// The gate of the controller names the user, and opens after the printed change.
    fn refuse_and_repair_file(&self, id: i32, user: &str, code: i32) {
        let at = (Step::QuorumProvisioned, id);
        self.drop_super_user(id, user);
        let answer = self.expect(
            GATE,
            at,
            code,
            &[&format!("super.users lacks {}", self.setup.principal(user))],
        );
        self.replay.lab.configure(id, &answer["next_actions"][0]["config"]);
        self.expect(GATE, at, 0, &[]);
    }

    fn revoke(&self, user: &str, operation: &str, resource: &str) {
        self.as_administrator(&format!(
            "kafka-acls.sh --remove --force --allow-principal '{}' --operation {operation} {resource} \
             --bootstrap-server {}",
            self.setup.principal(user),
            self.replay.ports[&BROKERS[0]].client
        ));
    }

    /// The administrator of the test uses the listener without a login.
    fn as_administrator(&self, command: &str) {
        fs::write(self.replay.lab.folder().join("admin.properties"), "").expect("a written file");
        let listeners = BROKERS.map(|id| self.replay.ports[&id]);
        let command = listeners.iter().fold(command.to_owned(), |command, ports| {
            command.replace(&ports.internal.to_string(), &ports.client.to_string())
        });
        self.replay.lab.paste(BROKERS[0], &command);
    }

    fn grant_as_printed(&self, answer: &Value) {
        let mut cautions = answer["next_actions"][0]["cautions"].as_array().into_iter().flatten();
        let command = cautions.find_map(|caution| caution["commands"][0].as_str());
        self.as_administrator(command.unwrap_or_else(|| panic!("{answer:#}")));
    }

    fn grant_as_doctor_prints(&self, step: Step) {
        let user = format!("kraft-check is {}", self.setup.principal(CHECK));
        let answer = self.expect("kraft-check doctor", (step, 1), 77, &[&user]);
        for command in answer["grants"].as_array().expect("a list") {
            self.as_administrator(command.as_str().expect("a command"));
        }
        self.expect("kraft-check doctor", (step, 1), 0, &[]);
    }

    fn start_controllers(&mut self) {
        for id in self.setup.controllers() {
            self.replay.lab.start(*id);
        }
    }

    fn restore_controllers(&mut self) {
        for id in self.setup.controllers() {
            self.replay.write(Step::QuorumProvisioned, *id);
        }
        self.replay.restart_without_gate(self.setup.controllers());
        self.replay.confirm(Step::QuorumProvisioned);
    }

    fn migrate_metadata(&mut self) {
        for id in BROKERS {
            self.replay.restart_with_draft(Step::BrokersInMigration, id);
        }
        self.replay.confirm(Step::BrokersInMigration);
    }

    fn finish(self) {
        let tally = self.replay.into_tally();
        assert_eq!([tally.refusals, tally.doubts].concat(), [""; 0]);
    }
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn certificate_without_a_right_is_named_before_the_step() {
    let mut cluster = Cluster::start(WITH_CERTIFICATES);
    let first = (Step::QuorumProvisioned, 11);
    cluster.refuse_and_repair_file(11, "c11", 2);
    cluster.refuse_and_repair_file(11, "b2", 3);

    cluster.replay.write(Step::QuorumProvisioned, 11);
    cluster.edit(11, "^CN=([^,]+)", "^CN=(b[^,]+)");
    cluster.expect(
        GATE,
        first,
        2,
        &["has no rule for the user of the certificate CN=c11,OU=kafka,O=Example"],
    );
    cluster.replay.write(Step::QuorumProvisioned, 11);
    cluster.edit(11, "ssl.client.auth=required", "ssl.client.auth=none");
    cluster.edit(11, "=User:ANONYMOUS;", "=");
    cluster.expect(GATE, first, 2, &["super.users lacks User:ANONYMOUS"]);
    cluster.replay.write(Step::QuorumProvisioned, 11);

    cluster.revoke("c11", "ClusterAction", "--cluster");
    let answer = cluster.expect(
        GATE,
        first,
        2,
        &["at the brokers, User:c11 (CN=c11,OU=kafka,O=Example) lacks"],
    );
    cluster.grant_as_printed(&answer);
    cluster.expect(GATE, first, 0, &[]);

    // The first controller runs, and doesn't admit the second one.
    cluster.drop_super_user(11, "c12");
    cluster.replay.lab.start(11);
    let words = [
        "at the controllers, User:c12",
        "add User:c12 to super.users of all controllers",
    ];
    cluster.expect(GATE, (Step::QuorumProvisioned, 12), 2, &words);
    cluster.replay.write(Step::QuorumProvisioned, 11);
    cluster.replay.restart_without_gate(&[11]);
    cluster.expect(GATE, (Step::QuorumProvisioned, 12), 0, &[]);
    cluster.refuse_and_repair_file(12, "c11", 3);

    for id in cluster.setup.controllers() {
        cluster.replay.write(Step::QuorumProvisioned, *id);
        cluster.drop_super_user(*id, "b1");
    }
    cluster.replay.lab.stop(&[11]);
    cluster.start_controllers();
    cluster.replay.write_draft(Step::BrokersInMigration, 1);
    let words = [
        "at the controllers, User:b1",
        "add User:b1 to super.users of all controllers",
    ];
    cluster.expect(GATE, (Step::BrokersInMigration, 1), 2, &words);
    cluster.restore_controllers();
    cluster.expect(GATE, (Step::BrokersInMigration, 1), 0, &[]);
    cluster.finish();
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn controllers_without_a_leader_lead_to_their_super_users() {
    let setup = Setup {
        rights: Rights::AllowEveryone,
        rules: Rules::Default,
        ..WITH_CERTIFICATES
    };
    let mut cluster = Cluster::start(setup);
    cluster.refuse_and_repair_file(12, "c12", 2);
    for id in setup.controllers() {
        cluster.replay.write(Step::QuorumProvisioned, *id);
        for other in setup.controllers() {
            cluster.drop_super_user(*id, &user(*other));
        }
    }
    cluster.start_controllers();
    let at = (Step::QuorumProvisioned, 11);
    let stage = "kraft-check stage quorum-provisioned --health";
    cluster.expect(
        stage,
        at,
        3,
        &[
            "authorizer-not-ready",
            "add the users of all controllers to super.users",
        ],
    );
    let status = "kraft-check status --server-properties $file";
    cluster.replay.lab.eventually(|| {
        let text = cluster.replay.ask(status, at.0, at.1).to_string();
        text.contains("super.users lacks User:CN=c11,OU=kafka,O=Example")
            .then_some(())
            .ok_or(text)
    });
    cluster.restore_controllers();
    cluster.finish();
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn login_without_a_right_is_named() {
    let setup = Setup {
        login: Login::Plain,
        has_three_controllers: false,
        ..WITH_CERTIFICATES
    };
    let mut cluster = Cluster::start(setup);
    let at = (Step::QuorumProvisioned, 11);
    for (operation, resource) in [("DescribeConfigs", "--cluster"), ("Describe", "--cluster")] {
        // DescribeConfigs doesn't imply Describe.
        cluster.revoke(CHECK, operation, resource);
        if operation == "DescribeConfigs" {
            cluster.expect("kraft-check health", at, 77, &["At the brokers, that is User:check."]);
        }
        cluster.grant_as_doctor_prints(at.0);
    }
    let at_brokers = |user: &str| format!("internal.plain.sasl.jaas.config={PLAIN} username=\"{user}\"");
    cluster.edit(11, &at_brokers("c11"), &at_brokers("stranger"));
    let answer = cluster.expect(GATE, at, 2, &["at the brokers, User:stranger lacks ClusterAction"]);
    cluster.grant_as_printed(&answer);
    cluster.expect(GATE, at, 0, &[]);

    cluster.replay.write(Step::QuorumProvisioned, 11);
    cluster.drop_super_user(11, CHECK);
    cluster.expect(GATE, at, 0, &["Add User:check to super.users"]);
    cluster.start_controllers();
    let stage = "kraft-check stage quorum-provisioned";
    cluster.expect(stage, at, 3, &["At the controllers, that is User:check."]);
    let answer = cluster.expect("kraft-check doctor", at, 3, &["User:check must be in super.users"]);
    assert_eq!(answer["grants"], Value::Array(Vec::new()));
    cluster.restore_controllers();

    cluster.migrate_metadata();
    cluster.replay.write_draft(Step::BrokersMigrated, 1);
    let draft = cluster.replay.draft(1);
    let text = fs::read_to_string(&draft).expect("a draft");
    fs::write(&draft, text.replace("username=\"b1\"", "username=\"stranger\"")).expect("a written file");
    cluster.revoke("stranger", "ClusterAction", "--cluster");
    let next = (Step::BrokersMigrated, 1);
    let answer = cluster.expect(GATE, next, 2, &["User:stranger lacks ClusterAction"]);
    cluster.grant_as_printed(&answer);
    cluster.expect(GATE, next, 0, &[]);
    cluster.finish();
}

/// kraft-check stands for the administrator: it is a super user of the brokers, and has no ACL.
#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn super_user_of_only_the_brokers_fails_the_health_after_the_migration() {
    let setup = Setup {
        rights: Rights::SuperUsers,
        rules: Rules::UpperCaseWithUnit,
        has_rules_per_listener: true,
        has_three_controllers: false,
        ..WITH_CERTIFICATES
    };
    let mut cluster = Cluster::start(setup);
    cluster.start_controllers();
    // At the controllers, kraft-check uses the certificate of a node.
    let folder = cluster.replay.lab.folder().to_owned();
    let login = folder.join("controllers.properties");
    let text = fs::read_to_string(&login).expect("a login");
    fs::write(login, text.replace("check.pem", "c11.pem")).expect("a written file");
    cluster.replay.confirm(Step::QuorumProvisioned);
    cluster.migrate_metadata();

    cluster.drop_super_user(11, CHECK);
    cluster.replay.restart_without_gate(&[11]);
    let at = (Step::BrokersInMigration, 1);
    let words = [
        "controllers-admit-user",
        "CN=check,OU=kafka",
        "super.users of controller 11",
    ];
    cluster.expect("kraft-check stage brokers-in-migration --health", at, 1, &words);
    cluster.expect("kraft-check status", at, 1, &["controllers-admit-user"]);
    cluster.expect("kraft-check gate restart 11", at, 0, &[]);
    cluster.replay.write(Step::QuorumProvisioned, 11);
    cluster.replay.restart_without_gate(&[11]);
    cluster.replay.confirm(Step::BrokersInMigration);
    cluster.finish();
}
