//! The words of an action, as JSON has them for a cluster without a login.

use kraft_check::framework::config_change::ConfigChange;
use kraft_check::render::advice::Wording;
use kraft_check::report::action::Action;
use kraft_check::report::connection::{Connection, Login};

static NO_LOGIN: Connection = Connection {
    flags: Vec::new(),
    soak_flags: Vec::new(),
    ignored_topics: Vec::new(),
    login: Login::None,
};

pub(crate) fn wording() -> Wording<'static> {
    Wording::new(&NO_LOGIN, &[])
}

pub(crate) trait Worded {
    fn text(&self) -> String;
    fn command_lines(&self) -> Vec<String>;
    fn precondition(&self) -> Option<Vec<String>>;
}

impl Worded for Action {
    fn text(&self) -> String {
        wording().text(self)
    }

    fn command_lines(&self) -> Vec<String> {
        wording().tools.lines(&self.commands)
    }

    fn precondition(&self) -> Option<Vec<String>> {
        self.only_if.as_ref().map(|question| wording().tools.ask(question))
    }
}

pub(crate) fn caution_ids(change: &ConfigChange) -> Vec<&'static str> {
    change.cautions.iter().map(|caution| caution.id).collect()
}

/// The commands of the cautions of this action.
pub(crate) fn conditional_commands(action: &Action) -> Vec<String> {
    action
        .all_cautions()
        .flat_map(|caution| wording().tools.lines(&caution.commands))
        .collect()
}
