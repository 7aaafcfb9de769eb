//! An action as JSON. A script never needs its `text`.

use serde::Serialize;

use crate::framework::caution::Caution;
use crate::framework::loss::Loss;
use crate::framework::question::{Question, QuestionKind};
use crate::framework::tool_command::ToolCommand;
use crate::render::advice::Wording;
use crate::render::advice::command_lines::{Tools, operands};
use crate::render::json::object;
use crate::render::sanitize;
use crate::report::action::Action;

pub(crate) fn action<'a>(action: &'a Action, wording: Wording<'a>) -> impl Serialize {
    let tools = wording.tools;
    let addresses = action.addresses.iter().map(|address| sanitize(&address.to_string()));
    object! {
        id: action.id,
        nodes: &action.nodes,
        addresses: addresses.collect::<Vec<_>>(),
        text: wording.text(action),
        explain: action.explain,
        solves: &action.solves,
        when: action.when,
        operation: action.operation,
        pace: action.pace,
        one_at_a_time: action.pace.is_one_at_a_time(),
        irreversible: action.loss.is_irreversible(),
        deletes_data: action.loss == Loss::Data,
        config: &action.config,
        commands: tools.lines(&action.commands),
        tool_commands: tool_commands(&action.commands, tools),
        commands_on: host(&action.commands),
        placeholders: tools.placeholders(action),
        cautions: action.all_cautions().map(|it| caution(it, action, wording)).collect::<Vec<_>>(),
        only_if: action.only_if.as_ref().map(|question| tools.ask(question)),
        only_if_question: action.only_if.as_ref().map(|it| question(it, tools)),
        refers_to: action.refers_to.as_ref().map(|it| question(it, tools)),
        wait_for: action.wait_for.as_ref().map(|it| question(it, tools)),
    }
}

fn host(commands: &[ToolCommand]) -> Option<&'static str> {
    let needs_node = commands.iter().any(ToolCommand::is_for_node);
    (!commands.is_empty()).then_some(if needs_node { "node" } else { "any" })
}

fn caution<'a>(caution: &'a Caution, action: &'a Action, wording: Wording<'a>) -> impl Serialize {
    let tools = wording.tools;
    object! {
        id: caution.id,
        when: caution.when,
        nodes: &caution.nodes,
        text: wording.caution(caution, action),
        commands: tools.lines(&caution.commands),
        tool_commands: tool_commands(&caution.commands, tools),
        commands_on: host(&caution.commands),
        refers_to: caution.refers_to.as_ref().map(|it| question(it, tools)),
    }
}

fn tool_commands<'a>(commands: &'a [ToolCommand], tools: Tools<'a>) -> impl Serialize {
    let calls = commands
        .iter()
        .flat_map(|command| tools.calls(command).into_iter().map(move |call| (command, call)));
    let to_json = move |(command, arguments): (&'a ToolCommand, Vec<String>)| {
        object! { tool: <&str>::from(command.tool), arguments, file: &command.file, input: tools.input_command(command) }
    };
    calls.map(to_json).collect::<Vec<_>>()
}

/// A question as JSON. Its fields have the names of the parameters of the MCP tools.
fn question<'a>(question: &'a Question, tools: Tools<'a>) -> impl Serialize {
    let given = tools.connection.flags_for(question).map(|flag| (flag.key, &flag.value));
    let further = question.further_flag.iter().map(|flag| (flag.key, &flag.value));
    let flags = given.chain(further).map(|(key, value)| object! { key, value });
    object! {
        check: match question.kind {
            QuestionKind::Status => "status".to_owned(),
            QuestionKind::Health => "health".to_owned(),
            QuestionKind::Plan => "plan".to_owned(),
            QuestionKind::Stage(id) => id.to_owned(),
            QuestionKind::Gate(name) => format!("gate:{name}"),
        },
        only: operands(question),
        to: question.release.map(|release| release.to_string()),
        health: question.with_health,
        any_order: question.any_order,
        at_once: question.at_once,
        controllers_stopped: question.controllers_stopped,
        accept: question.accepted.iter().map(ToString::to_string).collect::<Vec<_>>(),
        ignore_topic: &tools.connection.ignored_topics,
        connection: flags.collect::<Vec<_>>(),
        command: tools.ask(question),
    }
}
