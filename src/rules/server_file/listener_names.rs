//! Whether brokers and controllers agree on the name of the controllers' listener. These rules also run without a file.

use crate::facts::Known;
use crate::facts::evidence::Evidence;
use crate::facts::subject::Subject;
use crate::facts::view::ClusterView;
use crate::kafka::server_properties::edit::Edit;
use crate::kafka::server_properties::settings::{
    CONTROLLER_LISTENERS, LISTENERS, Listener, MIGRATION_FLAG, PROTOCOL_MAP, ROLES, Settings, items,
};
use crate::probe::certificates::entry;
use crate::probe::snapshot::Configs;
use crate::probe::snapshot::trial::Trial;
use crate::rules::server_file::other_nodes::{map_with, of_controllers, protocol_elsewhere};
use crate::rules::server_file::{Cure, FindFlaws, Flaw, NextFile};
use crate::rules::settings::reported::configs;

/// A broker that already runs with its names can restart with them, also in a rollback.
pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    if !file.settings.mode().is_broker() {
        return taken_by_brokers(file);
    }
    let is_new = file.trial.is_running && file.has_new(|name| [CONTROLLER_LISTENERS, LISTENERS].contains(&name));
    let is_dynamic = file
        .view
        .live_leader()
        .is_ok_and(|leader| leader.quorum_info.is_dynamic());
    let unknown = if is_new || is_dynamic {
        unknown_name(file)
    } else {
        Vec::new()
    };
    if unknown.is_empty() && is_new {
        clash(file)
    } else {
        unknown
    }
}

/// Finds a name in `controller.listener.names` that the controllers don't have. With a static quorum, Kafka ignores the
/// name. With a dynamic quorum, the broker exits.
pub(crate) fn unknown_name(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let of_controllers = of_controllers(file, CONTROLLER_LISTENERS)
        .unwrap_or_default()
        .to_ascii_uppercase();
    let (known, own) = (items(&of_controllers), file.settings.controller_listeners());
    let Some((needed, own)) = known
        .first()
        .zip(own.first())
        .filter(|(_, own)| !known.contains(&own.as_str()))
    else {
        return Vec::new();
    };
    let flaw = file.must_be(
        CONTROLLER_LISTENERS,
        needed,
        &format!(", because the controllers have no listener {own}"),
    );
    let protocol = protocol_elsewhere(file, needed).filter(|_| file.settings.has(PROTOCOL_MAP));
    vec![protocol.into_iter().fold(flaw, |flaw, it| {
        flaw.set(PROTOCOL_MAP, Some(map_with(file, needed, &it)))
    })]
}

/// Finds a listener of a broker that has the name of the controllers' listener. In migration mode, Kafka silently omits
/// such a listener (`KafkaConfig.dataPlaneListeners`). In KRaft mode, the broker exits.
pub(crate) fn clash(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let names = file.settings.controller_listeners();
    let own = file
        .settings
        .listeners()
        .into_iter()
        .find(|it| names.contains(&it.name) && !file.settings.mode().is_controller());
    let Some(Listener { name, .. }) = own else {
        return Vec::new();
    };
    let flaw = || {
        file.flaw(
            LISTENERS,
            format!("has {name}, which is also the listener of the controllers"),
        )
    };
    vec![
        unknown_name(file)
            .pop()
            .unwrap_or_else(|| flaw().cure(Cure::RenameListener)),
    ]
}

fn taken_by_brokers(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let Some(name) = file
        .settings
        .controller_listeners()
        .into_iter()
        .next()
        .filter(|_| file.is_provisioning())
    else {
        return Vec::new();
    };
    let mut brokers = file.view.brokers().flat_map(|node| &node.configs.result);
    let owner = brokers.find(|configs| configs.id != file.id() && entry(configs, LISTENERS, "://", &name).is_some());
    let flaw = |it: &Configs| {
        file.flaw(
            CONTROLLER_LISTENERS,
            format!("must not be {name}, a listener of broker {}", it.id),
        )
    };
    Vec::from_iter(owner.map(|it| flaw(it).cure(Cure::RenameListener)))
}

/// Applies a rule to the settings of a running node, with these changes.
pub(crate) fn without_file(
    view: &ClusterView<'_>,
    node: Subject,
    edits: &[Edit],
    rule: FindFlaws,
) -> Known<(Vec<Flaw>, Evidence)> {
    let (configs, evidence) = configs(view, node)?;
    let names = [ROLES, MIGRATION_FLAG, LISTENERS, CONTROLLER_LISTENERS, PROTOCOL_MAP];
    let settings = &Settings::of_values(names.map(|name| (name, configs.value(name)))).edited(edits);
    let trial = &Trial {
        id: configs.id,
        is_running: true,
        ..Trial::default()
    };
    let without_line = |flaw: Flaw| Flaw {
        line: None,
        cure: flaw.cure.filter(|it| *it != Cure::ChangeOverride),
        ..flaw
    };
    Ok((
        rule(NextFile {
            view,
            node,
            trial,
            settings,
        })
        .into_iter()
        .map(without_line)
        .collect(),
        evidence,
    ))
}
