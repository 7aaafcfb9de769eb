//! A wait that runs in the test, on any network.

use std::time::Duration;

use kraft_check::cli::config::client::ConfigMessages;
use kraft_check::cli::config::{Live, Waiting};
use kraft_check::commands::{Goal, Waiter};
use kraft_check::probe::Plan;
use kraft_check::probe::security::ClientSecurity;
use kraft_check::probe::snapshot::Expected;
use kraft_check::questions::wait::Rules;
use kraft_check::questions::wait::event::{Event, Listener};

pub(crate) struct Deaf;

impl Listener for Deaf {
    fn on_event(&mut self, _: &Event) {}
}

pub(crate) fn waiter(goal: Goal, plan: Plan, expected: Expected, rules: Rules) -> Waiter {
    let live = Live {
        access: ClientSecurity::default(),
        notices: ConfigMessages::default(),
        plan,
        expected,
        timeout: Duration::from_secs(30),
    };
    let waiting = Waiting {
        live,
        rules,
        hooks: Vec::new(),
    };
    Waiter::new(goal, waiting, Vec::new())
}
