//! The file of a controller whose host is lost. It is made from the file of any other controller.

use crate::kafka::server_properties::settings::{ADVERTISED_LISTENERS, BROKER_ID, LISTENERS, Listener, NODE_ID};
use crate::report::action::Action;
use crate::rules::prelude::*;
use crate::rules::server_file::NextFile;
use crate::rules::settings::changes::{configurations, restore_migration_flag};

/// Says where the file comes from, or adds the changes for the file that the question tries.
pub(super) fn with_file(mut start: Action, controller: Subject, view: &ClusterView<'_>) -> Action {
    let needs_flag = view.phase() == Phase::Migrating;
    let Some(file) = NextFile::of(view, controller) else {
        let has_address = view.proposal.stop.new_address().is_none();
        start.cautions.extend(has_address.then(|| copy_file(controller, view)));
        return start.with_cautions(needs_flag.then(keep_flag));
    };
    let mut change = ConfigChange::default();
    if file.settings.id() != Some(file.id()) {
        change.set.insert(NODE_ID, Some(file.id().to_string()));
        change.remove.push(BROKER_ID);
        for name in [LISTENERS, ADVERTISED_LISTENERS]
            .into_iter()
            .filter(|name| file.settings.has(name))
        {
            change.set.insert(name, own_listeners(file, name));
        }
    }
    // In the last step, the other controller can already run without the migration flag.
    if needs_flag && !file.settings.mode().has_flag() {
        change.set.extend(restore_migration_flag(view, controller).set);
    }
    if let Some(of_step) = start.config {
        change.set.extend(of_step.set);
        change.remove.extend(of_step.remove);
        change.cautions = of_step.cautions;
    }
    Action {
        config: Some(change),
        ..start
    }
}

fn copy_file(controller: Subject, view: &ClusterView<'_>) -> Caution {
    let is_combined = controller.id().is_some_and(|id| view.knows_broker(id));
    let models = view.known_controllers.iter().copied().filter(|id| {
        Some(*id) != controller.id() && view.controller(*id).is_ok() && view.knows_broker(*id) == is_combined
    });
    let template = "If its properties file is lost, copy that of another controller. On the new host, {question} -o \
        properties=NEW_FILE adapts and tries the copy.";
    let gate = Question::gate("replace-controller").about_id(Some(controller));
    Caution::requirement("copy-file", "file-fits-step", template)
        .about(models.map(Subject::Controller).collect())
        .refers_to(Question {
            needs_file: true,
            ..gate
        })
}

fn keep_flag() -> Caution {
    let template = "It must start with the migration flag, because the migration isn't finalized.";
    Caution::requirement("keep-migration-flag", "file-fits-step", template)
}

/// The listeners in this line, with the addresses of the lost node. `None` if one of these is unknown.
fn own_listeners(file: NextFile<'_, '_>, name: &str) -> Option<String> {
    let mut entries = Vec::new();
    for entry in file.settings.list(name) {
        let listener = Listener::parse(entry)?;
        let mut address = former_address(file, &listener.name)?;
        // A listener for all addresses of the host stays one.
        if listener.endpoint().is_none() {
            address.host = listener.host;
        }
        entries.push(format!("{}://{address}", listener.name));
    }
    Some(entries.join(","))
}

/// The other nodes connect to the address among the voters. Only the registrations have the further listeners.
fn former_address(file: NextFile<'_, '_>, listener: &str) -> Option<Endpoint> {
    let is_first = file
        .settings
        .controller_listeners()
        .first()
        .is_some_and(|first| first == listener);
    let mut voters = configurations(file.view).flat_map(Configs::voters);
    if is_first && let Some((_, endpoint)) = voters.find(|(id, _)| *id == file.id()) {
        return Some(endpoint);
    }
    let log = file.view.log().ok()?;
    let of_controller = log.controller(file.id()).into_iter().flat_map(|it| &it.listeners);
    let of_broker = log.broker(file.id()).into_iter().flat_map(|it| &it.listeners);
    let registered = of_controller
        .chain(of_broker)
        .find(|it| it.name.eq_ignore_ascii_case(listener))?;
    Some(registered.endpoint.clone())
}
