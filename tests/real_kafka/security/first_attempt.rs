//! The files and commands of `docs/secured-migration.md`, as printed. Each command runs once, and must succeed. Only the
//! soak period is shorter.

mod bank;
mod cluster;
mod kerberos;

use std::time::Instant;

use serde_json::Value;
use support::programs::example;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::distribution::Distribution;
use crate::harness::polling::{eventually, require};
use crate::harness::site::{BROKERS, CONTROLLERS, OPERATOR, Outcome, RUN_MAX, host};
use crate::harness::{ask, network};
use crate::security::first_attempt::cluster::{JAAS_OPTION, Login, NODE_HOSTS, Secured, block};

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn scram_migrates_at_the_first_attempt() {
    migrate(Login::Scram);
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn client_certificates_migrate_at_the_first_attempt() {
    migrate(Login::Certificate);
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn own_users_migrate_at_the_first_attempt() {
    migrate(Login::OwnCertificate);
}

fn migrate(login: Login) {
    network::isolated(&[KAFKA], || {
        let cluster = Secured::start(login, &Distribution::fetch(KAFKA));
        let began = Instant::now();
        let client = cluster.site.start_client();
        cluster.give_logins();
        cluster.set_up_controllers();
        cluster.assert_rights();
        cluster.migrate_brokers();
        cluster.miss_jaas_section();
        let finalize = block("## 5. Finalize", "sh").replace("72h", "5s");
        assert_eq!(cluster.run(OPERATOR, &finalize).restarts.len(), CONTROLLERS.len());
        cluster.assert_rights();
        if login == Login::OwnCertificate {
            return client.assert_kept();
        }
        cluster.renew_wrong_certificates();
        client.assert_undisturbed(began);
        if login == Login::Scram {
            cluster.repair_leader_with_wrong_certificate();
        }
        cluster.clean_up();
        client.assert_kept();
    });
}

impl Secured {
    /// Runs the script as the operator, or as root on the host of a node.
    fn try_to_run(&self, name: &str, script: &str) -> Outcome {
        let user = if name == OPERATOR { "sre" } else { "root" };
        self.site.run_as(user, name, &format!("set -e\n{script}"))
    }

    fn run(&self, name: &str, script: &str) -> Outcome {
        let outcome = self.try_to_run(name, script);
        assert_eq!(outcome.code, Some(0));
        // An answer repeats the acceptances of the script, but may ask for no further one.
        assert!(!outcome.output.replace("Without --accept", "").contains("--accept"));
        outcome
    }

    fn follow(&self, name: &str, heading: &str) -> Outcome {
        self.run(name, &block(heading, "sh"))
    }

    fn give_logins(&self) {
        let at_controllers = match self.login {
            Login::Scram => block("### controllers.properties", "properties"),
            Login::Certificate | Login::OwnCertificate => self.login_at_brokers(),
        };
        let files = [
            ("/etc/kraft-check/config.toml", block("### config.toml", "toml")),
            ("/etc/kraft-check/brokers.properties", self.login_at_brokers()),
            ("/etc/kraft-check/controllers.properties", at_controllers),
            (
                "/etc/sudoers.d/kraft-check",
                example("docs/loop.md", "## Setup", "text"),
            ),
        ];
        for name in NODE_HOSTS.into_iter().chain([OPERATOR]) {
            for (path, text) in &files {
                self.site.hosts.write(name, path, text);
            }
            let protect = "cd /etc/kraft-check; cp /srv/share/check.p12 .; chown sre *.p*; chmod 600 *.p*";
            self.site.hosts.as_root(name, protect);
        }
        if self.login == Login::Scram {
            self.follow(OPERATOR, "### Create the user");
        }
        self.assert_grants_of_doctor();
        let bypassed = self.try_to_run(OPERATOR, "kraft-check plan -b b1:9092");
        bypassed.printed("Omit -b, or add --cluster production");
        self.follow(OPERATOR, "### Grant its permissions").printed("Ready: ");
        assert_eq!(
            self.site.until("doctor", 0)["migration_grants"],
            Value::Array(Vec::new())
        );
    }

    /// One answer has all that the page grants.
    fn assert_grants_of_doctor(&self) {
        let doctor = self.try_to_run(OPERATOR, "kraft-check doctor");
        for permission in [
            "Describe --cluster",
            "DescribeConfigs --cluster",
            "ClusterAction --cluster",
            "Describe --topic",
            "DescribeConfigs --topic",
        ] {
            doctor.printed(&format!("--operation {permission}"));
        }
    }

    fn set_up_controllers(&self) {
        let hosts = &self.site.hosts;
        hosts.as_root("b2", "cp -p /etc/kafka/server.properties /srv/share");
        if self.login == Login::OwnCertificate {
            self.follow(OPERATOR, "### With one user for each node");
        }
        for id in CONTROLLERS {
            let name = host(id);
            let for_node = |heading| block(heading, "sh").replace("3001", &id.to_string());
            hosts.as_root(&name, "cp -p /srv/share/server.properties /etc/kafka/copy.properties");
            if self.login == Login::Scram && id == CONTROLLERS[0] {
                self.skip_the_login(&name, id);
            }
            if self.login == Login::Scram {
                self.follow(&name, "### Add the logins of the controllers");
            }
            if self.login == Login::OwnCertificate {
                self.forget_the_controllers(&name, id);
                self.follow(&name, "#### On each new host");
            }
            let written = self.run(&name, &for_node("### Write the file"));
            assert!(!written.output.contains("super.users"));
            let format = written
                .output
                .lines()
                .find(|line| line.contains("kafka-storage.sh format"));
            self.run(
                &name,
                &format!("cd /etc/kafka; sudo {}", format.expect("a command").trim()),
            );
            self.run(&name, &for_node("### Start the controller"));
        }
        self.follow(OPERATOR, "### Wait for the quorum");
    }

    fn forget_the_controllers(&self, name: &str, id: i32) {
        let gate = format!(
            "{JAAS_OPTION} kraft-check gate quorum-provisioned {id} --server-properties /etc/kafka/copy.properties \
             -o properties=new"
        );
        let closed = self.try_to_run(name, &gate);
        closed.ended(2, &[]).printed(&format!("super.users lacks User:{name}"));
        for controller in CONTROLLERS {
            closed.printed(&format!(";User:{}", host(controller)));
        }
    }

    /// Somebody who hasn't read the page gets all that is missing in one answer.
    fn skip_the_login(&self, name: &str, id: i32) {
        let gate = format!(
            "kraft-check gate quorum-provisioned {id} --server-properties /etc/kafka/copy.properties -o properties=new"
        );
        let closed = self.try_to_run(name, &gate);
        closed
            .ended(2, &[])
            .printed("fill in listener.name.controller.plain.sasl.jaas.config=org.apache")
            .printed("User:check to super.users");
    }

    fn migrate_brokers(&self) {
        for id in BROKERS.into_iter().filter(|_| self.login == Login::Scram) {
            self.follow(&host(id), "## 3. Give the brokers their second login");
        }
        let joined = self.follow(OPERATOR, "### Migration mode");
        assert_eq!(joined.restarts, BROKERS);
        assert!(!joined.output.contains("ZooKeeper accepts the password"));
        self.assert_rights();
        assert_eq!(self.follow(OPERATOR, "### KRaft mode").restarts, BROKERS);
        self.assert_rights();
    }

    fn miss_jaas_section(&self) {
        let hosts = &self.site.hosts;
        hosts.as_root("b1", "sed -i s/^Client/Unused/ /etc/kafka/jaas.conf");
        let closed = self.try_to_run(OPERATOR, r#"roll.sh rollback "$restart" --dry-run"#);
        closed.ended(2, &[]).printed("needs the section Client");
        closed.concluded("The dry run has failed: broker/1.");
        hosts.as_root("b1", "sed -i s/^Unused/Client/ /etc/kafka/jaas.conf");
    }

    fn renew_wrong_certificates(&self) {
        self.install_keystore("b1", "b3");
        self.install_keystore("b3", "foreign");
        let closed = self.try_to_run(OPERATOR, r#"roll.sh restart "$restart" --dry-run"#);
        closed.ended(2, &[]).printed("isn't valid for b1 (only for b3)");
        closed.printed("issued by CN=foreign-ca, which isn't trusted");
        closed.concluded("The dry run has failed: broker/1, broker/3.");
        for name in ["b1", "b3"] {
            self.install_keystore(name, name);
        }
    }

    /// Somebody has restarted the broker without a gate.
    fn repair_leader_with_wrong_certificate(&self) {
        let site = &self.site;
        self.install_keystore("b1", "b3");
        site.systemctl("restart", 1);
        eventually(RUN_MAX, || {
            self.move_leaders_back();
            let metadata = ask::metadata(site.broker(2)).map_err(|error| error.to_string())?;
            let is_alone = ask::partitions(&metadata).any(|it| ask::ids(&it.isr_nodes) == [1].into());
            require(is_alone, || "broker 1 has followers".to_owned())
        });
        let status = self.try_to_run(
            "b1",
            "kraft-check status --server-properties /etc/kafka/server.properties",
        );
        assert!(!status.output.contains("kafka-storage.sh"));

        self.install_keystore("b1", "b1");
        self.try_to_run(OPERATOR, "kraft-check gate restart 1")
            .printed("ask on its host with --server-properties");
        let gate = "gate restart 1 --server-properties /etc/kafka/server.properties";
        self.try_to_run("b1", &format!("kraft-check {gate}"))
            .printed("so waiting doesn't help")
            .printed("The restart interrupts orders");
        assert_eq!(ids(&site.ask_on("b1", gate)["problems"]), ["followers-connect"]);
        let restart = format!("kraft-check {gate} --accept followers-connect; systemctl restart kafka");
        self.try_to_run("b1", &restart).ended(0, &[1]);
        site.until("health", 0);
    }

    fn clean_up(&self) {
        for id in CONTROLLERS {
            self.follow(&host(id), "### On each controller");
        }
        let restart = r#"roll.sh restart "$restart" --skip 1-3 --accept file-adds-no-access:b9d6dd"#;
        self.run(OPERATOR, restart);
        self.assert_rights();
        self.follow(OPERATOR, "### Revoke the permissions");
        self.site.until("health", 77);
        for name in NODE_HOSTS {
            self.follow(name, "### On every host");
        }
    }
}
