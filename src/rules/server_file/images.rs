//! What the entry scripts of the container images refuse, although Kafka would accept it. These are only the rules that
//! a migration meets, as the images of Kafka 3.9 have them.
//!
//! Images change, and other images use the same names. So a rule is only a doubt for Kafka 4.

use crate::facts::values::BrokerMode;
use crate::kafka::server_properties::derived::secret_files;
use crate::kafka::server_properties::image::Image;
use crate::kafka::server_properties::image_choice::Basis;
use crate::kafka::server_properties::settings::{
    ADVERTISED_LISTENERS, CONTROLLER_MECHANISM, KEYSTORE, MIGRATION_FLAG, NODE_ID, VOTERS, ZOOKEEPER,
};
use crate::kafka::server_properties::variables::Container;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::flaw::{Cure, Flaw};
use crate::rules::server_file::other_nodes::of_controllers;

type ImageRule = fn(NextFile<'_, '_>, Image) -> Option<Flaw>;

const OF_BITNAMI: &[ImageRule] = &[zookeeper_without_flag, node_id, voters, controller_mechanism];

const OF_OTHERS: &[ImageRule] = &[
    advertising_controller,
    unadvertised_broker,
    voters,
    missing_secret_file,
    former_address,
];

pub(crate) fn flaws(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let Some(container) = file.container() else {
        return Vec::new();
    };
    let image = container.image;
    let weigh = |flaw: Flaw| {
        if file.release() < (4, 0) {
            flaw
        } else {
            flaw.doubt_on_any_host()
        }
    };
    let shows_file = file.running_settings().is_some();
    let of_variables = [zookeeper_broker(file, container), jvm_options(file, container)];
    let rules = if image == Image::Bitnami { OF_BITNAMI } else { OF_OTHERS };
    rules
        .iter()
        .filter_map(|rule| rule(file, image))
        .map(weigh)
        // Only the node's own settings show that its image has started against a rule.
        .map(|flaw| {
            if shows_file {
                flaw.only_if_new()
            } else {
                flaw.despite_running_node()
            }
        })
        .chain(
            of_variables
                .into_iter()
                .flatten()
                .map(|flaw| weigh(flaw).despite_running_node()),
        )
        .collect()
}

fn required(file: NextFile<'_, '_>, name: &str, image: Image, value: Option<String>) -> Option<Flaw> {
    let clause = format!("is missing, and {image} exits without it");
    (!file.settings.is_set(name)).then(|| file.flaw(name, clause).set(name, value))
}

fn zookeeper_without_flag(file: NextFile<'_, '_>, image: Image) -> Option<Flaw> {
    let settings = file.settings;
    let is_refused = settings.mode().is_kraft() && settings.is_set(ZOOKEEPER) && !settings.is_true(MIGRATION_FLAG);
    is_refused.then(|| {
        file.must_go(
            ZOOKEEPER,
            &format!(", because {image} refuses it without the migration flag"),
        )
    })
}

fn node_id(file: NextFile<'_, '_>, image: Image) -> Option<Flaw> {
    if file.settings.mode().is_kraft() {
        required(file, NODE_ID, image, Some(file.id().to_string()))
    } else {
        None
    }
}

fn controller_mechanism(file: NextFile<'_, '_>, image: Image) -> Option<Flaw> {
    let has_sasl = file
        .settings
        .controller_listeners()
        .iter()
        .any(|it| file.settings.uses_sasl(it));
    if !has_sasl {
        return None;
    }
    let mechanism = of_controllers(file, CONTROLLER_MECHANISM);
    required(file, CONTROLLER_MECHANISM, image, mechanism)
}

/// The images format a controller without an option for a dynamic quorum. Bitnami's also checks the voters of a broker.
fn voters(file: NextFile<'_, '_>, image: Image) -> Option<Flaw> {
    let mode = file.settings.mode();
    if !(mode.is_controller() || mode.is_kraft() && image == Image::Bitnami) {
        return None;
    }
    // The images of a running dynamic quorum must have been adapted, and a list of voters would be wrong there.
    if file.view.live_leader().is_ok_and(|it| it.quorum_info.is_dynamic()) {
        let flaw = Flaw::new(format!(
            "the quorum is dynamic, which {image} doesn't support for Kafka 3.9"
        ));
        return (!file.settings.is_set(VOTERS) && file.release() < (4, 0)).then(|| flaw.doubt_on_any_host());
    }
    required(file, VOTERS, image, of_controllers(file, VOTERS))
}

fn advertising_controller(file: NextFile<'_, '_>, image: Image) -> Option<Flaw> {
    let is_refused = !file.settings.mode().is_broker() && file.settings.is_set(ADVERTISED_LISTENERS);
    is_refused.then(|| {
        file.must_go(
            ADVERTISED_LISTENERS,
            &format!(", because {image} refuses it on a controller"),
        )
    })
}

fn unadvertised_broker(file: NextFile<'_, '_>, image: Image) -> Option<Flaw> {
    let flaw = required(file, ADVERTISED_LISTENERS, Image::Confluent, None)?;
    if file.settings.mode().is_broker() {
        only_for_confluent(flaw, image)
    } else {
        None
    }
}

/// Kubernetes sets `KAFKA_PORT` automatically if a service has the name `kafka`.
fn former_address(file: NextFile<'_, '_>, image: Image) -> Option<Flaw> {
    let name = ["port", "advertised.port", "advertised.host"]
        .into_iter()
        .find(|name| file.settings.is_set(name))?;
    only_for_confluent(file.must_go(name, ", because Confluent's image refuses it"), image)
}

fn only_for_confluent(flaw: Flaw, image: Image) -> Option<Flaw> {
    match image {
        Image::Confluent => Some(flaw),
        Image::ApacheOrConfluent => Some(flaw.doubt_on_any_host()),
        Image::Apache | Image::Bitnami => None,
    }
}

fn missing_secret_file(file: NextFile<'_, '_>, image: Image) -> Option<Flaw> {
    secret_files(file.settings).find_map(|(name, _)| required(file, name, image, None))
}

/// Apache's image always runs the format command, which refuses the file of a ZooKeeper broker.
fn zookeeper_broker(file: NextFile<'_, '_>, container: &Container) -> Option<Flaw> {
    if file.settings.mode().is_kraft() {
        return None;
    }
    if container.image == Image::Apache {
        return Some(Flaw::new(
            "Apache's image can't run a ZooKeeper broker, so use Confluent's, and name it in the file",
        ));
    }
    may_have_apache(file, container).then(|| {
        Flaw::new("the broker might have Apache's image, which can't run a ZooKeeper broker")
            .doubt_on_any_host()
            .cure(Cure::NameImage)
    })
}

/// Without a comment, the file of a ZooKeeper broker is read for Confluent's image. A KRaft broker can have either.
fn may_have_apache(file: NextFile<'_, '_>, container: &Container) -> bool {
    container.image == Image::Confluent
        && !matches!(container.basis, Basis::Comment | Basis::CommentAgainstNode)
        && file.view.mode(file.id()).last() == Some(BrokerMode::Kraft)
}

fn jvm_options(file: NextFile<'_, '_>, container: &Container) -> Option<Flaw> {
    let image = container.image;
    let is_needed = image != Image::Bitnami && file.settings.value(ADVERTISED_LISTENERS)?.contains("SASL_");
    (is_needed && !container.other_variables.contains("KAFKA_OPTS")).then(|| {
        Flaw::new(format!(
            "KAFKA_OPTS is missing, and {image} exits without it if a listener is named SASL_*"
        ))
    })
}

/// What a new container needs apart from its variables. Each text follows `Not checked:`.
pub(crate) fn not_tried(file: NextFile<'_, '_>) -> Vec<String> {
    if !file.is_of_container() || !file.is_new_controller() || file.trial.host.is_some() {
        return Vec::new();
    }
    let mut parts = Vec::new();
    if !file.is_elsewhere() {
        parts.push("the volume, keystores and connections of the container".to_owned());
    }
    for listener in file.settings.listeners().iter().filter(|it| it.endpoint().is_some()) {
        parts.push(format!(
            "whether {} is an address of the container itself, which its listener needs",
            listener.host
        ));
    }
    if file.settings.is_from_image(KEYSTORE) {
        parts.push("the keystore and the truststore that the image needs in /bitnami/kafka/config/certs".to_owned());
    }
    parts
}
