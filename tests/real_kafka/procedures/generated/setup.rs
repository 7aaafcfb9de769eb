//! The features of a cluster that works. They come from public `server.properties` files and published procedures.

use fastrand::Rng;
use strum::VariantArray;

pub(super) const RELEASES: [&str; 4] = ["3.6.2", "3.7.2", "3.8.1", crate::KAFKA];

#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the features are independent")]
pub(super) struct Setup {
    pub(super) kafka: &'static str,
    pub(super) ids: Ids,
    pub(super) has_three_controllers: bool,
    pub(super) has_dynamic_quorum: bool,
    pub(super) between_brokers: Protocol,
    pub(super) at_controllers: Protocol,
    /// Otherwise, each listener has the name of its protocol.
    pub(super) names_listeners: bool,
    /// The controllers name no listener between the brokers, so they use `PLAINTEXT`.
    pub(super) controllers_use_plain_listener: bool,
    pub(super) binding: Binding,
    pub(super) store: Store,
    pub(super) certificate: Certificate,
    pub(super) has_tls_per_listener: bool,
    pub(super) requires_client_certificate: bool,
    pub(super) has_principal_rules: bool,
    pub(super) secrets: Secrets,
    pub(super) mechanism: Mechanism,
    pub(super) login_place: LoginPlace,
    pub(super) authorizer: Authorizer,
    pub(super) directories: Directories,
    pub(super) zookeeper: Zookeeper,
    pub(super) style: Style,
    /// Selects the lines of vendors and of old releases.
    pub(super) extra_lines: u32,
    /// A KRaft broker keeps `broker.id` and its ZooKeeper settings.
    pub(super) keeps_old_lines: bool,
    pub(super) delivery: Delivery,
    /// The lines for PLAIN have users that aren't nodes, and `super.users` has one of them.
    pub(super) has_further_users: bool,
    /// The gate gets the variables of Confluent's image that make the file.
    pub(super) has_variables: bool,
    /// The brokers return to ZooKeeper instead of the finalization.
    pub(super) rolls_back: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum Ids {
    FromZero,
    FromOne,
    Generated,
    AboveThousand,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum Protocol {
    Plaintext,
    Ssl,
    SaslPlaintext,
    SaslSsl,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum Binding {
    Address,
    Name,
    Wildcard,
    NoHost,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum Store {
    Pkcs12,
    /// As Java 8 writes it, and declared as JKS.
    OldPkcs12,
    EmptyPassword,
    Jks,
    /// The key has its own password, and the truststore needs none.
    JksWithKeyPassword,
    PemFile,
    PemInLine,
    Jceks,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum Certificate {
    Rsa,
    Ec,
    BelowIntermediate,
    SelfSigned,
    Version1,
    Version1WithSha1,
    Version1BelowIntermediate,
    OfAuthority,
    P521,
    Rsa1024,
    OnlyCbcCiphers,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum Secrets {
    InLine,
    File,
    Directory,
    Variable,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum Mechanism {
    Plain,
    /// The controllers use PLAIN.
    Scram,
    Oauth,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum LoginPlace {
    Line,
    JaasOption,
    /// The JAAS file is in `JAVA_TOOL_OPTIONS`.
    JaasVariable,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum Authorizer {
    None,
    WithSuperUsers,
    AllowsEveryone,
    /// Only the KRaft nodes get one, which allows everyone.
    New,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum Directories {
    One,
    Singular,
    TrailingSlash,
    Link,
    Relative,
    Two,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum Zookeeper {
    Open,
    Chroot,
    Login,
    Tls,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum Style {
    Plain,
    Windows,
    BlanksAroundEquals,
    ContinuedLists,
    /// Each step appends its lines, so the later ones count.
    Repeated,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub(super) enum Delivery {
    InPlace,
    InPlaceWithBackup,
    Draft,
    WhileStopped,
}

impl Protocol {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Plaintext => "PLAINTEXT",
            Self::Ssl => "SSL",
            Self::SaslPlaintext => "SASL_PLAINTEXT",
            Self::SaslSsl => "SASL_SSL",
        }
    }

    pub(super) fn has_tls(self) -> bool {
        matches!(self, Self::Ssl | Self::SaslSsl)
    }

    pub(super) fn has_sasl(self) -> bool {
        matches!(self, Self::SaslPlaintext | Self::SaslSsl)
    }
}

fn any<T: VariantArray + Copy>(chance: &mut Rng) -> T {
    T::VARIANTS[chance.usize(..T::VARIANTS.len())]
}

impl Setup {
    pub(super) fn simplest() -> Self {
        Self {
            kafka: crate::KAFKA,
            ids: Ids::FromOne,
            has_three_controllers: false,
            has_dynamic_quorum: false,
            between_brokers: Protocol::Plaintext,
            at_controllers: Protocol::Plaintext,
            names_listeners: false,
            controllers_use_plain_listener: false,
            binding: Binding::Address,
            store: Store::Pkcs12,
            certificate: Certificate::Rsa,
            has_tls_per_listener: false,
            requires_client_certificate: false,
            has_principal_rules: false,
            secrets: Secrets::InLine,
            mechanism: Mechanism::Plain,
            login_place: LoginPlace::Line,
            authorizer: Authorizer::None,
            directories: Directories::One,
            zookeeper: Zookeeper::Open,
            style: Style::Plain,
            extra_lines: 0,
            keeps_old_lines: false,
            delivery: Delivery::InPlace,
            has_further_users: false,
            has_variables: false,
            rolls_back: false,
        }
    }

    pub(super) fn draw(seed: u64) -> Self {
        let chance = &mut Rng::with_seed(seed);
        // Most setups have a usual certificate, so that they need no acceptance.
        let certificates = if chance.bool() {
            &Certificate::VARIANTS[..5]
        } else {
            Certificate::VARIANTS
        };
        let drawn = Self {
            kafka: RELEASES[chance.usize(..RELEASES.len())],
            ids: any(chance),
            has_three_controllers: chance.u8(..10) == 0,
            has_dynamic_quorum: chance.bool(),
            between_brokers: any(chance),
            at_controllers: any(chance),
            names_listeners: chance.bool(),
            controllers_use_plain_listener: chance.bool(),
            binding: any(chance),
            store: any(chance),
            certificate: certificates[chance.usize(..certificates.len())],
            has_tls_per_listener: chance.bool(),
            requires_client_certificate: chance.bool(),
            secrets: any(chance),
            mechanism: any(chance),
            login_place: any(chance),
            authorizer: any(chance),
            directories: any(chance),
            zookeeper: any(chance),
            style: any(chance),
            extra_lines: chance.u32(..) & chance.u32(..),
            keeps_old_lines: chance.bool(),
            delivery: any(chance),
            has_principal_rules: chance.u8(..4) == 0,
            has_further_users: chance.bool(),
            has_variables: chance.u8(..6) == 0,
            rolls_back: chance.u8(..4) == 0,
        };
        drawn.without_conflicts()
    }

    /// Removes the combinations that Kafka, or the tools of this test, can't run.
    fn without_conflicts(mut self) -> Self {
        if self.has_variables {
            // An image has its own ways to name stores and logins, and outside the container, no disk is read.
            self = Self {
                kafka: self.kafka,
                names_listeners: self.names_listeners,
                authorizer: self.authorizer,
                binding: Binding::Name,
                delivery: Delivery::Draft,
                has_variables: true,
                rolls_back: self.rolls_back,
                ..Self::simplest()
            };
        }
        // The rollback would drop a new authorizer, and the shell for ZooKeeper has no stores here.
        self.rolls_back &= self.authorizer != Authorizer::New && self.zookeeper != Zookeeper::Tls;
        let is_3_9 = self.kafka.starts_with("3.9");
        self.has_dynamic_quorum &= is_3_9 && !self.has_three_controllers;
        // Before Kafka 3.7, a controller that starts after the election never counts as ready (KAFKA-15369).
        self.has_three_controllers &= !self.kafka.starts_with("3.6");
        self.controllers_use_plain_listener &= !self.names_listeners
            && self.between_brokers != Protocol::Plaintext
            && matches!(self.authorizer, Authorizer::None | Authorizer::New);
        if !self.between_brokers.has_sasl() && self.mechanism == Mechanism::Scram {
            self.mechanism = Mechanism::Plain;
        }
        if self.mechanism == Mechanism::Scram && self.zookeeper != Zookeeper::Login {
            self.zookeeper = Zookeeper::Open;
        }
        // The migration only supports several directories from Kafka 3.8 on.
        if self.directories == Directories::Two && self.kafka < "3.8" {
            self.directories = Directories::One;
        }
        // A relative path leads to no process, which alone shows its JAAS file and its variables.
        if self.directories == Directories::Relative
            && (self.has_jaas_file() || self.secrets == Secrets::Variable || self.delivery == Delivery::WhileStopped)
        {
            self.directories = Directories::Singular;
        }
        self
    }

    pub(super) fn brokers(&self) -> Vec<i32> {
        let first = match self.ids {
            Ids::FromZero => 0,
            Ids::FromOne => 1,
            Ids::Generated => 1_001,
            Ids::AboveThousand => 5_001,
        };
        vec![first, first + 1]
    }

    pub(super) fn controllers(&self) -> Vec<i32> {
        let first = if self.ids == Ids::FromOne { 11 } else { 9_990 };
        (first..).take(if self.has_three_controllers { 3 } else { 1 }).collect()
    }

    /// The name under which the nodes know each other. A certificate of version 1 only has a common name.
    pub(super) fn host(&self) -> &'static str {
        let has_only_common_name = matches!(
            self.certificate,
            Certificate::Version1 | Certificate::Version1WithSha1 | Certificate::Version1BelowIntermediate
        );
        if self.binding == Binding::Address && !has_only_common_name {
            "127.0.0.1"
        } else {
            "localhost"
        }
    }

    pub(super) fn has_tls(&self) -> bool {
        self.between_brokers.has_tls() || self.at_controllers.has_tls()
    }

    pub(super) fn has_sasl(&self) -> bool {
        self.between_brokers.has_sasl() || self.at_controllers.has_sasl()
    }

    pub(super) fn has_jaas_file(&self) -> bool {
        self.has_sasl() && self.login_place != LoginPlace::Line || self.zookeeper == Zookeeper::Login
    }

    /// Whether only Java can open the stores or complete a handshake, or no node on this host can read the quotas.
    pub(super) fn needs_java(&self) -> bool {
        let are_quotas_hidden = self.kafka < "3.7" && self.zookeeper == Zookeeper::Login;
        are_quotas_hidden || self.has_tls() && (self.store == Store::Jceks || self.has_unusual_certificate())
    }

    fn has_unusual_certificate(&self) -> bool {
        !Certificate::VARIANTS[..5].contains(&self.certificate)
    }

    /// kraft-check needs a listener of the controllers that it can use.
    pub(super) fn has_listener_for_tools(&self) -> bool {
        self.at_controllers.has_tls() && self.has_unusual_certificate()
    }

    /// The checks about harm that can't be undone, which kraft-check can't make in this setup.
    pub(super) fn justified_doubts(&self) -> Vec<&'static str> {
        let mut checks = Vec::new();
        if self.kafka < "3.7" {
            checks.extend(["controllers-compared", "metadata-is-durable"]);
        }
        // Kafka hides `super.users`, and nothing shows the former file.
        let lacks_former_file =
            matches!(self.delivery, Delivery::InPlace | Delivery::WhileStopped) || self.has_variables;
        if self.authorizer != Authorizer::None && lacks_former_file {
            checks.push("file-adds-no-access");
        }
        // Once the last ZooKeeper broker has stopped, no node before 3.7 reports the address of ZooKeeper.
        if self.kafka < "3.7" && self.delivery == Delivery::WhileStopped {
            checks.extend(["access-compared", "retention-compared"]);
        }
        checks
    }

    pub(super) fn justifies(&self, warning: &str) -> bool {
        match warning {
            "release-with-defects" => self.kafka < "3.9",
            "controllers-not-checked" | "zookeeper-not-checked" => self.kafka < "3.7",
            "address-without-id" => self.delivery == Delivery::WhileStopped && self.host() == "localhost",
            "risk-accepted" | "release-keeps-metadata" => self.needs_java(),
            "controller-uses-other-listener" => self.controllers_use_plain_listener,
            "broker-id-generated" => self.ids == Ids::Generated,
            "new-authorizer" | "brokers-have-authorizer" | "file-differs" => self.authorizer == Authorizer::New,
            "common-name-used" => self.certificate == Certificate::Version1,
            // kraft-check has no cipher for a handshake.
            "certificate-not-checked" => self.certificate == Certificate::OnlyCbcCiphers,
            "credentials-unencrypted" => self.at_controllers == Protocol::SaslPlaintext,
            _ => false,
        }
    }
}
