//! Whether kraft-check has read a file of variables as the container will: with the right image, and the right value in
//! each line.

use std::collections::BTreeMap;

use crate::kafka::server_properties::image_choice::Basis;
use crate::kafka::server_properties::readers::Ambiguity;
use crate::rules::server_file::NextFile;
use crate::rules::server_file::flaw::{Cure, Flaw};

pub(crate) fn image(file: NextFile<'_, '_>) -> Option<Flaw> {
    let container = file.container()?;
    let flaw = match container.basis {
        Basis::Comment | Basis::RunningNode | Basis::Names | Basis::OtherBroker => return None,
        Basis::NoMatch => Flaw::new(
            "the variables are for Bitnami's image, but the running node lacks the settings that this image adds",
        ),
        Basis::CommentAgainstNode => Flaw::new(format!(
            "the file names {}, but the running node has another image or a mounted server.properties",
            container.image
        ))
        .doubt_on_any_host(),
        Basis::UnknownImage => {
            Flaw::new("the file names an image whose scripts kraft-check doesn't know").doubt_on_any_host()
        }
        Basis::Guess => Flaw::new("the images read these variables differently, and no node shows which one runs")
            .doubt_on_any_host(),
    };
    Some(flaw.cure(Cure::NameImage))
}

pub(crate) fn ambiguous_lines(file: NextFile<'_, '_>) -> Vec<Flaw> {
    let Some(container) = file.container() else {
        return Vec::new();
    };
    let names: BTreeMap<usize, &str> = file
        .settings
        .lines
        .iter()
        .map(|it| (it.number, it.name.as_str()))
        .collect();
    let mut flaws = Vec::new();
    for (number, ambiguity) in &container.ambiguities {
        // Any other text in the line could be a part of a secret.
        let flaw = match names.get(number).filter(|name| !name.is_empty()) {
            Some(name) => file.flaw(name, ambiguity),
            None => Flaw::new(format!("line {number} {ambiguity}")),
        };
        flaws.push(Flaw {
            cure: cure(*ambiguity),
            ..flaw.doubt_on_any_host()
        });
    }
    flaws
}

fn cure(ambiguity: Ambiguity) -> Option<Cure> {
    match ambiguity {
        Ambiguity::NoAssignment | Ambiguity::LineBreak | Ambiguity::ContinuedComment => None,
        Ambiguity::Placeholder | Ambiguity::Command => Some(Cure::WriteValue),
        _ => Some(Cure::NameReader),
    }
}
