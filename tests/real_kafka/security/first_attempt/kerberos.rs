//! A cluster with Kerberos migrates, rolls back, migrates again and cleans up, with the commands of the manual. Each
//! command runs once, and none needs a further `--accept`.

use std::time::Instant;

use support::programs::example;

use crate::KAFKA;
use crate::harness::distribution::Distribution;
use crate::harness::polling::{eventually, require};
use crate::harness::site::{BROKERS, CONTROLLERS, OPERATOR, Outcome, PLAIN_PORT, RUN_MAX, file, host};
use crate::harness::{ask, network};
use crate::security::first_attempt::bank::{AS_ADMIN, Bank, jaas_file};
use crate::security::first_attempt::cluster::block;

const JAAS_FILE: &str = "/etc/kafka/jaas.conf";
/// Without `KAFKA_OPTS`, so the JAAS file comes from the unit.
const WRITE_FILE: &str = "cd /etc/kafka; kraft-check gate quorum-provisioned 3002 --server-properties copy.properties -o properties=controller.properties";
const RESTART_2: &str = "kraft-check gate restart 2 --server-properties /etc/kafka/server.properties";

fn of_loop(heading: &str) -> String {
    example("docs/loop.md", heading, "sh")
}

#[test]
#[ignore = "two further migrations, so only a slice runs it"]
fn kerberos_migrates_at_the_first_attempt() {
    network::isolated(&[KAFKA], || {
        let bank = Bank::start(&Distribution::fetch(KAFKA));
        let client = bank.site.start_client();
        let began = Instant::now();
        bank.grant_permissions();
        let ticket = bank.run(OPERATOR, "kraft-check plan -o markdown").output;
        bank.copy_file_of_broker();
        bank.plant_mistakes();
        bank.set_up_controllers(&ticket);
        bank.migrate();
        client.assert_undisturbed(began);

        bank.roll_back();
        client.take_refusals();

        let began = Instant::now();
        bank.set_up_controllers(&ticket);
        bank.migrate();
        bank.run(OPERATOR, &block("## 5. Finalize", "sh").replace("72h", "5s"));
        for id in CONTROLLERS {
            bank.run(&host(id), &block("### On each controller", "sh"));
        }
        // The clean-up has edited `super.users` in place.
        let restart = r#"roll.sh restart "$restart" --skip 1-3 --accept file-adds-no-access:5f3e0b"#;
        bank.run(OPERATOR, restart);
        client.assert_undisturbed(began);
        client.assert_kept();
    });
}

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn node_that_runs_with_a_wrong_key_is_blamed_and_repaired() {
    network::isolated(&[KAFKA], || {
        let bank = Bank::start(&Distribution::fetch(KAFKA));
        bank.grant_permissions();
        bank.copy_file_of_broker();
        bank.set_up_controllers(&bank.run(OPERATOR, "kraft-check plan -o markdown").output);
        bank.repair_controller_with_foreign_principal();
        bank.restart_with_foreign_principal(2);
        bank.repair_broker("");
        bank.migrate();
        bank.restart_with_foreign_principal(2);
        bank.let_broker_2_lead_alone();
        bank.repair_broker("--accept followers-connect");

        bank.kdc.admin("cpw -randkey kafka/b2");
        let outdated = bank.try_to_run("b2", RESTART_2);
        assert!(![Some(0), Some(4)].contains(&outdated.code));
        outdated.printed("keytab");
    });
}

impl Bank {
    /// Runs the script as the operator, or as root on the host of a node.
    fn try_to_run(&self, name: &str, script: &str) -> Outcome {
        let user = if name == OPERATOR { "sre" } else { "root" };
        let setup = of_loop("### Several nodes on one host");
        self.site.run_as(user, name, &format!("set -e\n{setup}{script}"))
    }

    fn run(&self, name: &str, script: &str) -> Outcome {
        let outcome = self.try_to_run(name, script);
        assert_eq!(outcome.code, Some(0));
        assert!(!outcome.output.replace("Without --accept", "").contains("--accept"));
        outcome
    }

    /// The brokers know the principal `CHECK` as `check`.
    fn grant_permissions(&self) {
        let doctor = self.try_to_run(OPERATOR, "kraft-check doctor");
        assert_eq!(doctor.output.matches("principal.to.local.rules").count(), 1);
        let read_rules = format!(
            "kafka-acls.sh {AS_ADMIN} --add --allow-principal User:check --operation DescribeConfigs --cluster"
        );
        let doctor = self.try_to_run(OPERATOR, &format!("{read_rules}; kraft-check doctor"));
        doctor.printed("--allow-principal User:check --operation Describe ");
        assert!(!doctor.output.contains("User:CHECK") && !doctor.output.contains("principal.to.local.rules"));
        self.run(OPERATOR, &block("### Grant its permissions", "sh"))
            .printed("Ready: ");
    }

    fn copy_file_of_broker(&self) {
        for id in BROKERS {
            let copy = format!("cp -p {} /etc/kafka/copy.properties", file(id));
            self.site.hosts.as_root(&host(id), &copy);
        }
    }

    /// The JAAS file of host 2 with another keytab and principal in the section that begins with `section`.
    fn change_login(&self, section: &str, keytab: &str, principal: &str) {
        let usual = jaas_file("b2");
        let (before, after) = usual.split_at(usual.find(section).expect("a section"));
        let after = after
            .replacen("kafka.keytab", keytab, 1)
            .replacen("kafka/b2", principal, 1);
        self.site.hosts.write("b2", JAAS_FILE, &format!("{before}{after}"));
    }

    fn restore_login(&self) {
        self.site.hosts.write("b2", JAAS_FILE, &jaas_file("b2"));
    }

    fn copy_other_keytabs(&self) {
        let script = "cd /srv/share/kdc
                      install -o kafka -m 400 kafka-b1.keytab nobody.keytab /etc/kafka
                      install -o root -m 400 kafka-b2.keytab /etc/kafka/of-root.keytab";
        self.site.hosts.as_root("b2", script);
    }

    /// Each mistake closes the gate of a new controller, and that of the running broker beside it.
    fn plant_mistakes(&self) {
        self.copy_other_keytabs();
        for (section, keytab, principal, reason) in [
            (
                "KafkaServer",
                "kafka.keytab",
                "kafka/_HOST",
                "has no key for kafka/_HOST",
            ),
            ("KafkaServer", "nobody.keytab", "nobody", "nobody@EXAMPLE.COM"),
            ("KafkaServer", "of-root.keytab", "kafka/b2", "the user kafka can't read"),
            (
                "KafkaServer",
                "kafka-b1.keytab",
                "kafka/b1",
                "its peers ask for kafka/b2",
            ),
            ("Client", "missing.keytab", "kafka/b2", "can't read the keytab"),
            ("Client", "of-root.keytab", "kafka/b2", "the user kafka can't read"),
            (
                "Client",
                "nobody.keytab",
                "nobody",
                "isn't allowed to read /kafka/config/users",
            ),
        ] {
            self.change_login(section, keytab, principal);
            for gate in [WRITE_FILE, RESTART_2] {
                self.try_to_run("b2", gate).ended(2, &[]).printed(reason);
            }
        }
        self.restore_login();
    }

    /// The file of each controller has the login that the ticket has announced.
    fn set_up_controllers(&self, ticket: &str) {
        let announced: Vec<&str> = ticket
            .lines()
            .map(str::trim)
            .filter(|line| line.contains("mechanism") && !line.contains(' '))
            .collect();
        assert!(announced.contains(&"sasl.mechanism.controller.protocol=GSSAPI") && !ticket.contains("password=\""));
        for id in CONTROLLERS {
            let name = host(id);
            let for_node = |heading| block(heading, "sh").replace("3001", &id.to_string());
            let written = self.run(&name, &for_node("### Write the file"));
            assert!(!written.output.contains("Not checked: whether ZooKeeper"));
            let format = written
                .output
                .lines()
                .find(|line| line.contains("kafka-storage.sh format"));
            self.run(
                &name,
                &format!("cd /etc/kafka; sudo {}", format.expect("a command").trim()),
            );
            self.run(
                &name,
                &for_node("### Start the controller").replace("start kafka", "start kafka-controller"),
            );
            let text = self.site.hosts.as_root(&name, &format!("cat {}", file(id)));
            let is_about_controllers = |line: &&&str| line.contains("controller");
            for line in announced.iter().filter(is_about_controllers) {
                assert!(text.lines().any(|it| it == *line), "{line}");
            }
        }
        self.run(OPERATOR, &block("### Wait for the quorum", "sh"));
    }

    fn migrate(&self) {
        for heading in ["### Migration mode", "### KRaft mode"] {
            assert_eq!(self.run(OPERATOR, &block(heading, "sh")).restarts, BROKERS);
        }
    }

    fn roll_back(&self) {
        let rollback = of_loop("## Rollback");
        let mut paused = self.try_to_run(OPERATOR, &rollback);
        if paused.output.contains("--output=zookeeper-shell") {
            self.paste_commands(&paused, "--output=zookeeper-shell");
            paused = self.try_to_run(OPERATOR, &rollback);
        }
        paused.printed("step 2 of 4").printed("sudo -u USER env KAFKA_OPTS=");
        self.paste_commands(&paused, " ls /config/users");
        for id in CONTROLLERS {
            self.site.systemctl("stop", id);
        }
        self.paste_commands(&paused, "zookeeper-shell.sh b1");
        self.run(OPERATOR, &rollback).concluded("Done: ");
        for id in CONTROLLERS {
            self.run(&host(id), &format!("rm -r /var/lib/kafka/controller-{id} {}", file(id)));
        }
    }

    /// Runs the printed commands with this text as the manual says: on the host of a broker, and as its user.
    fn paste_commands(&self, outcome: &Outcome, text: &str) {
        let of_manual = example("docs/rollback.md", "## 3. Delete the znodes", "sh");
        let (prefix, _) = of_manual.split_once("zookeeper-shell.sh").expect("the command");
        for line in outcome.printed(text).output.lines().filter(|line| line.contains(text)) {
            self.run(
                "b1",
                &line.replace("zookeeper-shell.sh", &format!("{prefix}zookeeper-shell.sh")),
            );
        }
    }

    /// Somebody restarts the node without a gate.
    fn restart_with_foreign_principal(&self, id: i32) {
        self.copy_other_keytabs();
        self.change_login("KafkaServer", "kafka-b1.keytab", "kafka/b1");
        self.site.systemctl("restart", id);
        self.site.until_text(OPERATOR, "health", "was rejected");
    }

    fn repair_controller_with_foreign_principal(&self) {
        self.restart_with_foreign_principal(3002);
        let health = self.try_to_run(OPERATOR, "kraft-check health");
        health.ended(1, &[]).printed("correct the listener of controller 3002");
        let gate = "kraft-check gate brokers-in-migration 1 --server-properties /etc/kafka/server.properties";
        let closed = self.try_to_run("b1", gate);
        assert!(closed.code != Some(0) && !closed.output.contains("that broker 1 uses"));
        let status = "kraft-check status --server-properties /etc/kafka/controller.properties";
        self.try_to_run("b2", status).printed("its peers ask for kafka/b2");

        self.restore_login();
        let gate =
            "kraft-check gate restart 3002 --server-properties /etc/kafka/controller.properties --wait --timeout 1m";
        self.run("b2", &format!("{gate}; systemctl restart kafka-controller"));
        self.site.until("health", 0);
    }

    /// A KRaft broker connects to the controllers itself, so they take it for healthy. Kafka moves the leaders back after
    /// five minutes.
    fn let_broker_2_lead_alone(&self) {
        let elect = format!(
            "kafka-leader-election.sh --bootstrap-server b1:{PLAIN_PORT} --election-type preferred --all-topic-partitions"
        );
        let allow =
            format!("kafka-acls.sh {AS_ADMIN} --add --allow-principal User:ANONYMOUS --operation Alter --cluster");
        eventually(RUN_MAX, || {
            self.try_to_run(OPERATOR, &format!("{allow}; {elect}"));
            let metadata = ask::metadata(self.site.broker(1)).map_err(|error| error.to_string())?;
            let is_alone = ask::partitions(&metadata).any(|it| ask::ids(&it.isr_nodes) == [2].into());
            require(is_alone, || "broker 2 has followers".to_owned())
        });
    }

    /// The restart of a leader without followers interrupts its partitions, which needs an acceptance.
    fn repair_broker(&self, acceptance: &str) {
        let status = "kraft-check status --server-properties /etc/kafka/server.properties";
        self.try_to_run("b2", status).printed("its peers ask for kafka/b2");
        self.restore_login();
        self.try_to_run("b2", RESTART_2).printed(acceptance);
        let restart = format!("{RESTART_2} {acceptance} --wait --timeout 1m; systemctl restart kafka");
        self.try_to_run("b2", &restart).ended(0, &[2]);
        self.site.until("health", 0);
    }
}
