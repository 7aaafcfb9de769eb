//! The features of a cluster with one user for each node, and its files.

use std::path::Path;
use std::process::Command;

use fastrand::Rng;

use crate::harness::bench::{ACL_AUTHORIZER, FLAG, STANDARD_AUTHORIZER};
use crate::harness::security::clients::Client;
use crate::procedures::replay::{Node, Step};

pub(super) const BROKERS: [i32; 2] = [1, 2];
pub(super) const CHECK: &str = "check";
/// The producer and the tools of the test use a listener without a login.
pub(super) const ADMINISTRATOR: &str = "User:ANONYMOUS";
const CONTROLLERS: [i32; 3] = [11, 12, 13];
pub(super) const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";

#[derive(Debug, Clone, Copy)]
pub(super) struct Setup {
    pub(super) kafka: &'static str,
    pub(super) login: Login,
    pub(super) rules: Rules,
    pub(super) has_rules_per_listener: bool,
    pub(super) rights: Rights,
    pub(super) has_three_controllers: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Login {
    Certificate,
    Plain,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rules {
    Default,
    CommonName,
    UpperCaseWithUnit,
}

/// How the nodes and kraft-check get their rights at the brokers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rights {
    SuperUsers,
    Acls,
    AllowEveryone,
}

/// The name in the certificate or the login of a node.
pub(super) fn user(id: i32) -> String {
    format!("{}{id}", if BROKERS.contains(&id) { "b" } else { "c" })
}

impl Setup {
    /// Neighboring seeds have all logins and all kinds of rights.
    pub(super) fn draw(seed: u64) -> Self {
        let chance = &mut Rng::with_seed(seed);
        let index = usize::try_from(seed % 9).expect("a small number");
        Self {
            kafka: ["3.7.2", "3.8.1", crate::KAFKA][chance.usize(..3)],
            login: [Login::Certificate, Login::Certificate, Login::Plain][index / 3],
            rights: [Rights::SuperUsers, Rights::Acls, Rights::AllowEveryone][index % 3],
            rules: [Rules::Default, Rules::CommonName, Rules::UpperCaseWithUnit][chance.usize(..3)],
            has_rules_per_listener: chance.bool(),
            has_three_controllers: chance.u8(..3) == 0,
        }
    }

    pub(super) fn controllers(self) -> &'static [i32] {
        &CONTROLLERS[..if self.has_three_controllers { 3 } else { 1 }]
    }

    pub(super) fn principal(self, user: &str) -> String {
        match (self.login, self.rules) {
            (Login::Plain, _) | (_, Rules::CommonName) => format!("User:{user}"),
            (_, Rules::Default) => format!("User:CN={user},OU=kafka,O=Example"),
            (_, Rules::UpperCaseWithUnit) => format!("User:{}@KAFKA", user.to_uppercase()),
        }
    }

    fn users(self) -> impl Iterator<Item = String> {
        let nodes = BROKERS.iter().chain(self.controllers());
        nodes.map(|id| user(*id)).chain([CHECK.to_owned()])
    }

    pub(super) fn issue_certificates(self, folder: &Path) {
        let request = "openssl req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
        let script = format!(
            "{request} -subj /CN=ca -addext basicConstraints=CA:TRUE -keyout ca.key -out ca.pem
             for name in {} stranger; do
                 {request} -subj /O=Example/OU=kafka/CN=$name -addext subjectAltName=IP:127.0.0.1,DNS:localhost \
                     -CA ca.pem -CAkey ca.key -keyout $name.key -out $name.crt
                 cat $name.key $name.crt >$name.pem
             done",
            self.users().collect::<Vec<_>>().join(" ")
        );
        let output = Command::new("sh").args(["-ec", &script]).current_dir(folder).output();
        assert!(output.as_ref().is_ok_and(|it| it.status.success()), "{output:?}");
    }

    fn protocol(self) -> &'static str {
        match self.login {
            Login::Certificate => "SSL",
            Login::Plain => "SASL_PLAINTEXT",
        }
    }

    pub(super) fn client(self, folder: &Path) -> Client {
        Client::of(self.protocol()).adding(&match self.login {
            Login::Certificate => stores(folder, CHECK),
            Login::Plain => {
                format!("sasl.mechanism=PLAIN\nsasl.jaas.config={PLAIN} username=\"{CHECK}\" password=\"hushhush\";\n")
            }
        })
    }

    pub(super) fn file(self, node: &Node<'_>, step: Step) -> String {
        let protocol = self.protocol();
        let mut lines = vec![
            format!("listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:{protocol},CONTROLLER:{protocol}"),
            "inter.broker.listener.name=INTERNAL".to_owned(),
            "offsets.topic.replication.factor=2".to_owned(),
            "transaction.state.log.replication.factor=2".to_owned(),
        ];
        lines.extend(self.role(node, step));
        lines.extend(self.logins(node));
        lines.extend(self.authorizer(node, step));
        lines.join("\n") + "\n"
    }

    fn role(self, node: &Node<'_>, step: Step) -> Vec<String> {
        let (id, ports) = (node.id, node.ports);
        let mut lines = vec![if node.is_broker() {
            format!("listeners=CLIENT://{},INTERNAL://{}", ports.client, ports.internal)
        } else {
            format!("listeners=CONTROLLER://{}", ports.controller)
        }];
        lines.push(match (node.is_broker(), step) {
            (false, _) => format!("process.roles=controller\nnode.id={id}"),
            (true, Step::BrokersMigrated) => format!("process.roles=broker\nnode.id={id}"),
            (true, _) => format!("broker.id={id}\ninter.broker.protocol.version={}", &self.kafka[..3]),
        });
        if step != Step::Zookeeper {
            lines.push(format!("controller.quorum.voters={}", node.voters()));
            lines.push("controller.listener.names=CONTROLLER".to_owned());
        }
        if step < Step::BrokersMigrated {
            lines.push(format!("zookeeper.connect={}", node.zookeeper()));
            lines.extend((step != Step::Zookeeper).then(|| format!("{FLAG}=true")));
        }
        lines
    }

    fn logins(self, node: &Node<'_>) -> Vec<String> {
        let prefixes = ["listener.name.internal.", "listener.name.controller."];
        let own = user(node.id);
        if self.login == Login::Plain {
            let accepted = self.users().chain(["stranger".to_owned()]);
            let accepted: Vec<String> = accepted.map(|it| format!("user_{it}=\"hushhush\"")).collect();
            let module = format!(
                "{PLAIN} username=\"{own}\" password=\"hushhush\" {};",
                accepted.join(" ")
            );
            let mechanisms = [
                "enabled.mechanisms",
                "mechanism.inter.broker.protocol",
                "mechanism.controller.protocol",
            ];
            let modules = prefixes.map(|prefix| format!("{prefix}plain.sasl.jaas.config={module}"));
            return [&mechanisms.map(|name| format!("sasl.{name}=PLAIN"))[..], &modules].concat();
        }
        let mut lines = vec![stores(node.folder(), &own), "ssl.client.auth=required".to_owned()];
        let rules = match self.rules {
            Rules::Default => return lines,
            Rules::CommonName => "RULE:^CN=([^,]+),.*$/$1/",
            Rules::UpperCaseWithUnit => "RULE:^CN=(.*?),OU=(.*?),O=Example$/$1@$2/U,DEFAULT",
        };
        let prefixes = if self.has_rules_per_listener {
            &prefixes[..]
        } else {
            &[""]
        };
        lines.extend(
            prefixes
                .iter()
                .map(|it| format!("{it}ssl.principal.mapping.rules={rules}")),
        );
        lines
    }

    /// The controllers have only the super users that they need.
    fn authorizer(self, node: &Node<'_>, step: Step) -> Vec<String> {
        let is_kraft = !node.is_broker() || step == Step::BrokersMigrated;
        let class = if is_kraft { STANDARD_AUTHORIZER } else { ACL_AUTHORIZER };
        let is_needed = |user: &String| match self.rights {
            Rights::SuperUsers => true,
            _ if node.is_broker() => false,
            _ if user.starts_with("c1") => self.has_three_controllers || self.rights == Rights::Acls,
            rights => rights == Rights::Acls,
        };
        let users = self.users().filter(is_needed).map(|user| self.principal(&user));
        let users: Vec<String> = [ADMINISTRATOR.to_owned()].into_iter().chain(users).collect();
        let mut lines = vec![
            format!("authorizer.class.name={class}"),
            format!("super.users={}", users.join(";")),
        ];
        lines.extend((self.rights == Rights::AllowEveryone).then(|| "allow.everyone.if.no.acl.found=true".to_owned()));
        lines
    }
}

fn stores(folder: &Path, user: &str) -> String {
    let folder = folder.display();
    format!(
        "ssl.keystore.type=PEM\nssl.keystore.location={folder}/{user}.pem\n\
         ssl.truststore.type=PEM\nssl.truststore.location={folder}/ca.pem\n"
    )
}
