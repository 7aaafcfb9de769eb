//! The classes that a node newly loads, or loads in a new mode. Only a running node can prove a class that isn't
//! Kafka's.

use crate::facts::mode::running_mode;
use crate::kafka::releases::CLASSES;
use crate::kafka::releases::changed_settings::classes;
use crate::kafka::server_properties::settings::{
    ACL_AUTHORIZER, AUTHORIZER, Line, ROLES, STANDARD_AUTHORIZER, ZOOKEEPER,
};
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::flaw::Flaw;
use crate::rules::settings::reported::configs;

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut flaws = file.with_control(foreign_classes);
    flaws.extend(return_to_zookeeper(file));
    flaws.extend(start_without_zookeeper(file));
    flaws
}

fn foreign_classes(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut flaws = Vec::new();
    for line in file.settings.lines.iter() {
        let named = classes(&line.name, line.value.as_deref().unwrap_or_default());
        let foreign = named.into_iter().filter(|class| !CLASSES.contains(class));
        flaws.extend(foreign.map(|class| foreign_class(file, line, class)));
    }
    flaws
}

fn foreign_class(file: NextFile<'_, '_>, line: &Line, class: &str) -> Flaw {
    let flaw = Flaw {
        // The other classes in the line don't matter.
        value: None,
        ..file.flaw(&line.name, format!("names {class}, which the node hasn't loaded yet"))
    };
    // Kafka hides the former value. An unknown class in its own packages is probably misspelled.
    if class.starts_with("org.apache.kafka.") && file.is_new(&line.name) == Truth::Unknown {
        flaw.doubt().unless_proven()
    } else {
        flaw.doubt()
    }
}

fn return_to_zookeeper(file: NextFile<'_, '_>) -> Option<Flaw> {
    let class = foreign_authorizer(file.settings.value(AUTHORIZER))?;
    let leaves_kraft = !file.settings.mode().is_kraft() && running_mode(file.view, file.node)?.is_kraft();
    let is_proved = users(file.view, class).any(|configs| configs.value(ROLES).is_none());
    (leaves_kraft && !is_proved).then(|| {
        file.flaw(AUTHORIZER, format!("names {class}, which no ZooKeeper broker runs"))
            .doubt()
    })
}

/// Doubts a custom authorizer that a stopped node would load without ZooKeeper. `authorizer-fits` covers a running
/// node.
fn start_without_zookeeper(file: NextFile<'_, '_>) -> Option<Flaw> {
    let class = foreign_authorizer(file.settings.value(AUTHORIZER))?;
    let leaves_zookeeper =
        !file.trial.is_running && !file.settings.has(ZOOKEEPER) && file.view.phase() == Phase::Migrating;
    let is_proved = users(file.view, class).any(|configs| configs.value(ZOOKEEPER).is_none());
    (leaves_zookeeper && !is_proved).then(|| {
        file.flaw(
            AUTHORIZER,
            format!("names {class}, which no node runs without ZooKeeper"),
        )
        .doubt()
    })
}

fn foreign_authorizer(class: Option<&str>) -> Option<&str> {
    class.filter(|class| {
        ![
            ACL_AUTHORIZER,
            STANDARD_AUTHORIZER,
            "kafka.security.auth.SimpleAclAuthorizer",
        ]
        .contains(class)
    })
}

fn users<'a>(view: &ClusterView<'a>, class: &str) -> impl Iterator<Item = &'a Configs> {
    view.probe
        .nodes
        .iter()
        .flat_map(|node| &node.configs.result)
        .filter(move |it| it.value(AUTHORIZER) == Some(class))
}

/// A controller with the migration flag proves nothing, because a subclass of `AclAuthorizer` finds ZooKeeper there.
pub(crate) const AUTHORIZER_LEAVES_ZOOKEEPER: Signal<bool> =
    signal("authorizer that works without ZooKeeper", |view, node| {
        let (configs, evidence) = configs(view, node)?;
        let next = NextFile::of(view, node).map_or(configs.value(AUTHORIZER), |file| file.settings.value(AUTHORIZER));
        let is_unproved = |class: &&str| {
            configs.value(AUTHORIZER) == Some(class) && users(view, class).all(|it| it.value(ZOOKEEPER).is_some())
        };
        let unproved = foreign_authorizer(next).filter(is_unproved);
        Ok(Measurement::new(unproved.is_none(), evidence).with_examples(unproved.map(ToOwned::to_owned)))
    });
