//! Whether a container formats its disk for this cluster. The image runs the format command at every start, so the
//! variables must replace the options of that command.

use crate::facts::cluster::{required_cluster_id, trusted_cluster_ids};
use crate::facts::mode::running_mode;
use crate::kafka::releases::metadata_version::level;
use crate::kafka::server_properties::image::Image;
use crate::kafka::server_properties::settings::{CLUSTER_ID, Mode, PROTOCOL_VERSION};
use crate::rules::server_file::NextFile;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::settings::reported::broker_configs;

/// The id that Apache's image uses without `CLUSTER_ID`.
const ID_OF_APACHE: &str = "5L6g3nShT-eMCtK--X86sw";

/// The settings for the format that a written file of variables gets.
pub(crate) fn settings(file: NextFile<'_, '_>) -> Vec<(&'static str, Option<String>)> {
    let needs_id = file.view.proposal.mode.is_some_and(|mode| image_formats(file, mode));
    let id = if needs_id { required_cluster_id(file.view) } else { None };
    [(CLUSTER_ID, id), (PROTOCOL_VERSION, needed_version(file))]
        .into_iter()
        .filter_map(|(name, value)| Some((name, Some(value?.to_owned()))))
        .collect()
}

fn image_formats(file: NextFile<'_, '_>, mode: Mode) -> bool {
    file.is_of_container() && mode.is_kraft()
}

/// Without the id, an image exits or invents one.
pub(crate) fn cluster_id(file: NextFile<'_, '_>) -> Vec<Flaw> {
    // The id isn't a setting of Kafka, so the running node doesn't report it.
    wrong_id(file).into_iter().map(Flaw::despite_running_node).collect()
}

fn wrong_id(file: NextFile<'_, '_>) -> Vec<Flaw> {
    if !image_formats(file, file.settings.mode()) {
        return Vec::new();
    }
    let id = match trusted_cluster_ids(file.view)[..] {
        [] => return Vec::new(),
        [id] => id,
        _ => {
            let flaw = file.flaw(
                CLUSTER_ID,
                "can't be checked, because the nodes report different cluster ids",
            );
            return vec![flaw.doubt_on_any_host()];
        }
    };
    let flaw = file.must_be(CLUSTER_ID, id, "");
    match file.settings.value(CLUSTER_ID) {
        Some(own) if own == id => Vec::new(),
        None if image_finds_id(file, id) => Vec::new(),
        // The node might get its id in another way, such as from its start command.
        None if running_mode(file.view, file.node).is_some_and(Mode::is_kraft) => vec![flaw.doubt_on_any_host()],
        _ => vec![flaw],
    }
}

/// Bitnami's image reads the id from the disk, but only in its default directory.
fn image_finds_id(file: NextFile<'_, '_>, id: &str) -> bool {
    match file.container().map(|container| container.image) {
        Some(image @ Image::Bitnami) => {
            !file.is_new_controller() && file.settings.directories().contains(&image.data_directory())
        }
        Some(Image::Apache | Image::ApacheOrConfluent) => id == ID_OF_APACHE,
        Some(Image::Confluent) | None => false,
    }
}

/// The protocol version of the brokers. `None` unless this is the container of a new controller for a migration.
fn needed_version<'a>(file: NextFile<'_, 'a>) -> Option<&'a str> {
    if !file.is_of_container() || file.trial.is_running || !file.is_provisioning() {
        return None;
    }
    broker_configs(file.view).ok()?.value(PROTOCOL_VERSION)
}

/// Without `--release-version`, the format command takes `inter.broker.protocol.version`, or else its own release. It
/// leaves a formatted disk alone.
pub(crate) fn version(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let Some(needed) = needed_version(file) else {
        return Vec::new();
    };
    let mut directories = file.trial.host.iter().flat_map(|host| &host.directories);
    let on_disk = directories.find_map(|it| it.usage.formatted_for);
    let of_image = file.container().and_then(|it| it.release);
    let predicted = match file.settings.value(PROTOCOL_VERSION) {
        Some(own) => level(own),
        None => of_image.and_then(|(major, minor)| level(&format!("{major}.{minor}"))),
    };
    let reason = ", so that the image formats the disk for the brokers' version";
    let flaw = file.must_be(PROTOCOL_VERSION, needed, reason);
    match on_disk.or(predicted) {
        Some(own) if Some(own) == level(needed) => Vec::new(),
        Some(_) if on_disk.is_some() => vec![flaw.cure(Cure::FormatForBrokers)],
        Some(_) => vec![flaw],
        None if file.settings.has(PROTOCOL_VERSION) => vec![flaw],
        // No later release can migrate, and an earlier one couldn't talk to these brokers.
        None if level(needed) == level("3.9") => Vec::new(),
        None => vec![flaw.doubt_on_any_host().cure(Cure::NameImage)],
    }
}
