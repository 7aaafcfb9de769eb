//! Whether kraft-check has read a file of variables as the container will: with the right image, and the right value in
//! each line.

use std::collections::BTreeMap;

use crate::kafka::server_properties::image_choice::Basis;
use crate::kafka::server_properties::readers::Doubt;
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

pub(crate) fn doubtful_lines(file: NextFile<'_, '_>) -> Vec<Flaw> {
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
    for (number, doubt) in &container.doubts {
        // Any other text in the line could be a part of a secret.
        let flaw = match names.get(number).filter(|name| !name.is_empty()) {
            Some(name) => file.flaw(name, doubt),
            None => Flaw::new(format!("line {number} {doubt}")),
        };
        flaws.push(Flaw {
            cure: cure(*doubt),
            ..flaw.doubt_on_any_host()
        });
    }
    flaws
}

fn cure(doubt: Doubt) -> Option<Cure> {
    match doubt {
        Doubt::NoAssignment | Doubt::LineBreak | Doubt::ContinuedComment => None,
        Doubt::Placeholder | Doubt::Command => Some(Cure::WriteValue),
        _ => Some(Cure::NameReader),
    }
}
