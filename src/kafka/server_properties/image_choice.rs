//! Finds out which image reads a file of variables. The first of these that decides counts:
//!
//! 1. A comment in the file.
//! 2. The settings with which the running node has started.
//! 3. The names of the variables, if only one image can start a node with them.
//! 4. The settings of another broker.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::image::Image;
use super::settings::{MECHANISMS, is_needed};
use crate::kafka::model::ReportedSetting;

/// What the choice of the image rests on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Basis {
    Comment,
    RunningNode,
    Names,
    OtherBroker,
    /// The comment names an image that hasn't started the running node.
    CommentAgainstNode,
    /// No image makes the settings of the running node from these variables.
    NoMatch,
    /// The comment names none of the known images. Since format 12.
    UnknownImage,
    Guess,
}

/// Bitnami's image gives every node these settings. All but the first come from Kafka's sample file.
const MARKS_OF_BITNAMI: [&str; 4] = [
    MECHANISMS,
    "log.retention.check.interval.ms",
    "num.network.threads",
    "socket.send.buffer.bytes",
];

/// The settings that the images make from the variables of a file.
pub(super) struct Candidates {
    of_bitnami: BTreeSet<String>,
    of_others: BTreeSet<String>,
}

impl Candidates {
    pub(super) fn new(variables: &[&str]) -> Self {
        let [of_bitnami, of_others] = [Image::Bitnami, Image::ApacheOrConfluent]
            .map(|image| variables.iter().filter_map(|it| image.setting(it)).collect());
        Self { of_bitnami, of_others }
    }

    /// `reported` is from the node itself if it is running, and otherwise from another broker.
    pub(super) fn choose(
        &self,
        comment: Option<Image>,
        reported: &[ReportedSetting],
        is_running: bool,
    ) -> (Image, Basis) {
        let of_node = self.image_of_node(reported);
        let of_running_node = if is_running { of_node } else { None };
        if let Some(image) = comment {
            let differs = of_running_node.is_some_and(|own| (own == Image::Bitnami) != (image == Image::Bitnami));
            return (
                image,
                if differs {
                    Basis::CommentAgainstNode
                } else {
                    Basis::Comment
                },
            );
        }
        match (of_running_node, self.image_by_names()) {
            (Some(Image::ApacheOrConfluent), Some(Image::Bitnami)) => (Image::Bitnami, Basis::NoMatch),
            (Some(image), _) => (image, Basis::RunningNode),
            (None, Some(image)) => (image, Basis::Names),
            (None, None) => of_node.map_or_else(|| self.guess(), |image| (image, Basis::OtherBroker)),
        }
    }

    /// `None` if the node doesn't report its file.
    fn image_of_node(&self, reported: &[ReportedSetting]) -> Option<Image> {
        let started: BTreeSet<&str> = reported
            .iter()
            .filter(|it| it.is_in_file)
            .map(|it| it.name.as_str())
            .collect();
        if started.is_empty() {
            return None;
        }
        let has_marks = MARKS_OF_BITNAMI.iter().all(|mark| started.contains(mark));
        let file_sets_marks = MARKS_OF_BITNAMI.iter().all(|mark| self.of_others.contains(*mark));
        // Bitnami's image can derive settings for TLS and SASL, so they prove nothing.
        let has_foreign_setting = self
            .of_others
            .difference(&self.of_bitnami)
            .filter(|name| {
                !name.contains("ssl.") && !name.contains("sasl.") && !MARKS_OF_BITNAMI.contains(&name.as_str())
            })
            .any(|name| started.contains(name.as_str()));
        let is_bitnami = has_marks && !file_sets_marks && !has_foreign_setting;
        Some(if is_bitnami {
            Image::Bitnami
        } else {
            Image::ApacheOrConfluent
        })
    }

    /// Only the settings that define a node count, and one stray variable doesn't outvote the others.
    fn image_by_names(&self) -> Option<Image> {
        let only_of_bitnami = count_needed(self.of_bitnami.difference(&self.of_others));
        let only_of_others = count_needed(self.of_others.difference(&self.of_bitnami));
        if only_of_bitnami > count_needed(self.of_others.iter()) {
            Some(Image::Bitnami)
        } else {
            (only_of_bitnami == 0 && only_of_others > 1).then_some(Image::ApacheOrConfluent)
        }
    }

    fn guess(&self) -> (Image, Basis) {
        if self.of_others.is_empty() {
            // An empty file can't be misread, and the names that it gets will show its image.
            (Image::ApacheOrConfluent, Basis::Names)
        } else if count_needed(self.of_bitnami.iter()) > count_needed(self.of_others.iter()) {
            (Image::Bitnami, Basis::Guess)
        } else {
            (Image::ApacheOrConfluent, Basis::Guess)
        }
    }
}

fn count_needed<'a>(names: impl Iterator<Item = &'a String>) -> usize {
    names.filter(|name| is_needed(name)).count()
}
