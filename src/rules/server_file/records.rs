//! The records that Kafka would delete or hide with the next file. Each of these changes can be intended.

use crate::framework::loss::Loss;
use crate::kafka::server_properties::image::Image;
use crate::kafka::server_properties::settings::LOG_DIRS;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::comparison::judge;
use crate::rules::server_file::disks::{directories_for_image, relies_on_image};
use crate::rules::server_file::flaw::{Cure, Flaw};

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let mut flaws = judge(file, |comparison| comparison.weakenings(Loss::Data));
    flaws.extend(directory_of_image(file));
    flaws
}

/// Confluent's image keeps the data in `/var/lib/kafka/data`, and Apache's in `/tmp`, which a new container doesn't
/// have. Both take the same variables, and both format an empty directory without an error.
fn directory_of_image(file: NextFile<'_, '_>) -> Option<Flaw> {
    let has_data = !file.is_new_controller() && !file.is_new_broker();
    if !relies_on_image(file) || !has_data {
        return None;
    }
    let flaw = Flaw::new("KAFKA_LOG_DIRS is missing, so the node loses its data unless its image chooses the volume")
        .keyed(&[LOG_DIRS])
        .set(LOG_DIRS, directories_for_image(file))
        .doubt_on_any_host();
    match file.container()?.image {
        Image::Apache => Some(flaw),
        Image::ApacheOrConfluent => Some(flaw.cure(Cure::NameImage)),
        Image::Confluent | Image::Bitnami => None,
    }
}
