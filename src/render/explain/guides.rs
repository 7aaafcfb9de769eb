//! The pages of `explain` that have a text of their own.

use crate::render::explain::{Article, Kind, new};

macro_rules! with_texts {
    ($($id:literal: $brief:literal,)+) => { [$(($id, $brief, include_str!(concat!($id, ".md")))),+] };
}

/// What other projects call the stages, in lower case and without separators.
const FOREIGN_TERMS: &[&str] = &[
    "dualwrite",
    "hybrid",
    "hybridmode",
    "hybriddualwrite",
    "puredualwrite",
    "premigration",
    "migration",
    "postmigration",
    "zkmigrationstate",
    "kip866",
    "kraftmigration",
    "kraftdualwriting",
    "kraftpostmigration",
    "prekraft",
    "kraft",
];

pub(super) fn guides() -> impl Iterator<Item = Article> {
    let guides = with_texts! {
        "agents": "Instructions for AI agents, for AGENTS.md.",
        "at-once": "How --at-once chooses the brokers of a round.",
        "broker-removal": "How to remove a broker, and where its replicas go.",
        "config-file": "Details of the config file.",
        "controllers": "How to add, remove, replace and restore controllers.",
        "divergence": "What happens if ZooKeeper and KRaft differ.",
        "dynamic-quorum": "How to get a dynamic quorum.",
        "hooks": "Commands that a wait runs.",
        "kafka-4": "What prevents the upgrade to Kafka 4.",
        "logins": "Details of TLS, SASL and Kerberos.",
        "lost-disk": "How to replace the disk of a broker without losing records.",
        "new-broker": "How to add a broker during the migration.",
        "old-clients": "Which clients stop working on Kafka 4.",
        "readiness": "Health checks for Docker, Kubernetes and systemd.",
        "requests": "What kraft-check sends to Kafka and ZooKeeper.",
        "restart-obstacles": "What keeps a node from coming back after a restart.",
        "rollback": "How to roll back to ZooKeeper.",
        "size-limits": "The size limits of files and responses.",
        "soak-period": "How to enforce a wait before finalizing.",
        "stuck-leader": "Why replicas can stay out of sync after the metadata migration.",
        "terms": "What Kafka, Confluent and Strimzi call the stages.",
        "unknown-results": "Why an answer stays unknown.",
    };
    let topic = |(id, brief, text): (&'static str, &str, &str)| Article {
        meaning: Some(text.to_owned()),
        ..new(id, Kind::Guide, brief.to_owned())
    };
    guides.into_iter().map(topic)
}

/// The id of the guide that translates this word.
pub(super) fn translating(word: &str) -> Option<&'static str> {
    FOREIGN_TERMS
        .contains(&word.replace('-', "").as_str())
        .then_some("terms")
}
