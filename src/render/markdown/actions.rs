//! Actions for a ticket: the text, the changes as a diff, and the commands.

use crate::framework::config_change::ConfigChange;
use crate::render::advice::Wording;
use crate::render::markdown::Page;
use crate::report::action::Action;
use crate::text::shell;

pub(super) fn write(page: &mut Page, actions: &[Action], wording: Wording<'_>) {
    if let [first, _, ..] = actions
        && actions
            .iter()
            .all(|it| it.config.as_ref().is_some_and(|config| config.is_new_file))
    {
        return new_nodes(page, first, actions, wording);
    }
    for action in actions {
        if action.nodes.is_empty() && action.config.is_none() && action.cautions.is_empty() {
            page.tasks([(wording.text(action), None)]);
        } else {
            paragraphs(page, action, wording);
        }
        if let Some(config) = &action.config {
            page.listing(if config.is_new_file { "properties" } else { "diff" }, lines(config));
        }
        page.listing("sh", wording.tools.lines(&action.commands));
        if let Some(gate) = &action.only_if {
            page.list(
                "- ",
                vec![(
                    "Before each node, this must return 0 for that node:".to_owned(),
                    Some(shell::command(&wording.tools.ask(gate))),
                )],
            );
        }
    }
}

/// Writes the lines that the files of all new nodes share, and then the lines of each node.
fn new_nodes(page: &mut Page, first: &Action, actions: &[Action], wording: Wording<'_>) {
    let files: Vec<Vec<String>> = actions.iter().flat_map(|action| &action.config).map(lines).collect();
    let is_shared = |line: &&String| files.iter().all(|file| file.contains(line));
    paragraphs(page, &first.for_nodes_of(actions), wording);
    page.listing("properties", files.iter().take(1).flatten().filter(is_shared).cloned());
    for (action, file) in actions.iter().zip(&files) {
        page.tasks(
            action
                .nodes
                .iter()
                .map(|node| (format!("{node}, which also gets these lines:"), None)),
        );
        page.listing("properties", file.iter().filter(|line| !is_shared(line)).cloned());
    }
    page.paragraph("This command formats the disk of a controller:");
    page.listing("sh", wording.tools.lines(&first.commands));
}

fn paragraphs(page: &mut Page, action: &Action, wording: Wording<'_>) {
    for paragraph in wording.paragraphs(action) {
        page.paragraph(&paragraph.text);
        page.listing("sh", paragraph.commands);
    }
}

fn lines(
    change @ ConfigChange {
        set,
        rename,
        remove,
        is_new_file,
        ..
    }: &ConfigChange,
) -> Vec<String> {
    let sign = if *is_new_file { "" } else { "+ " };
    let removed = remove.iter().map(|name| format!("- {}", change.name_in_file(name)));
    let renamed = rename
        .iter()
        .flat_map(|(from, to)| [format!("- {from}"), format!("+ {to}=<value of {from}>")]);
    let added = set.iter().map(|(name, value)| {
        let value = value.as_deref().or(change.templates.get(name).copied());
        format!("{sign}{}", change.line(name, value.unwrap_or("<unknown value>")))
    });
    removed.chain(renamed).chain(added).collect()
}
