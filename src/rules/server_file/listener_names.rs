//! Whether brokers and controllers agree on the name of the controllers' listener. These rules also run without a file.

use crate::kafka::server_properties::edit::Edit;
use crate::kafka::server_properties::settings::{
    CONTROL_PLANE_LISTENER, CONTROLLER_LISTENERS, LISTENERS, Listener, MIGRATION_FLAG, PROTOCOL_MAP, ROLES, Settings,
    items,
};
use crate::probe::listeners::entry;
use crate::probe::snapshot::trial::Trial;
use crate::rules::prelude::*;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::server_file::other_nodes::{map_with, of_controllers, protocol_elsewhere};
use crate::rules::server_file::{FindFlaws, NextFile};
use crate::rules::settings::changes::{own_value, without_entry};
use crate::rules::settings::reported::configs;

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    if !file.settings.mode().is_broker() {
        return taken_by_brokers(file);
    }
    // The quorum can have become dynamic since the start of the broker.
    let is_dynamic = file
        .view
        .live_leader()
        .is_ok_and(|leader| leader.quorum_info.is_dynamic());
    match unknown_name(file).pop() {
        Some(flaw) if is_dynamic => vec![flaw.despite_running_node()],
        Some(flaw) => vec![flaw.only_if_new()],
        None => clash(file).into_iter().map(Flaw::only_if_new).collect(),
    }
}

/// Finds a name in `controller.listener.names` that the controllers don't have. With a static quorum, Kafka ignores the
/// name. With a dynamic quorum, the broker exits.
pub(crate) fn unknown_name(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let of_controllers = of_controllers(file, CONTROLLER_LISTENERS)
        .unwrap_or_default()
        .to_ascii_uppercase();
    let known = items(&of_controllers);
    let own = file.settings.controller_listeners();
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
    let protocol = if file.settings.has(PROTOCOL_MAP) {
        protocol_elsewhere(file, needed)
    } else {
        None
    };
    vec![protocol.into_iter().fold(flaw, |flaw, it| {
        flaw.set(PROTOCOL_MAP, Some(map_with(file, needed, &it)))
    })]
}

/// Finds a listener of a broker that has the name of the controllers' listener. In migration mode, Kafka silently omits
/// such a listener, unless it is the control plane (`KafkaConfig.dataPlaneListeners`). In KRaft mode, the broker exits.
pub(crate) fn clash(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let settings = file.settings;
    let mode = file.settings.mode();
    if mode.is_controller() {
        return Vec::new();
    }
    let names = settings.controller_listeners();
    let is_exempt = |name: &str| !mode.is_kraft() && settings.is_control_plane(name);
    let mut listeners = settings.listeners().into_iter();
    let own = listeners.find(|it| names.contains(&it.name) && !is_exempt(&it.name));
    let Some(Listener { name, .. }) = own else {
        return Vec::new();
    };
    if is_former_control_plane(file, &name) {
        let flaw = file.flaw(
            LISTENERS,
            format!("must not have {name}, because KRaft has no control plane"),
        );
        return vec![flaw.set(LISTENERS, settings.value(LISTENERS).map(|it| without_entry(it, &name)))];
    }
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

pub(crate) fn is_former_control_plane(file: NextFile<'_, '_>, listener: &str) -> bool {
    let name = own_value(file.view, file.node, CONTROL_PLANE_LISTENER);
    file.settings.mode().is_kraft() && name.is_some_and(|name| name.eq_ignore_ascii_case(listener))
}

fn taken_by_brokers(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let Some(name) = file.settings.controller_listeners().into_iter().next() else {
        return Vec::new();
    };
    if !file.is_provisioning() {
        return Vec::new();
    }
    let mut brokers = file.view.brokers().flat_map(|node| &node.configs.result);
    let serves_clients = |configs: &Configs| {
        let control_plane = configs.value(CONTROL_PLANE_LISTENER).unwrap_or_default();
        entry(configs, LISTENERS, "://", &name).is_some() && !control_plane.eq_ignore_ascii_case(&name)
    };
    let owner = brokers.find(|configs| configs.id != file.id() && serves_clients(configs));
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
    let names = [
        ROLES,
        MIGRATION_FLAG,
        LISTENERS,
        CONTROLLER_LISTENERS,
        CONTROL_PLANE_LISTENER,
        PROTOCOL_MAP,
    ];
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
            has_control: false,
            check: None,
        })
        .into_iter()
        .map(without_line)
        .collect(),
        evidence,
    ))
}
