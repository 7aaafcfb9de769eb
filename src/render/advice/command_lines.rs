//! Prints the commands in the advice, so that they reach the same cluster with the same login.

use std::collections::BTreeSet;

use crate::framework::question::{Operand, Question, QuestionKind};
use crate::framework::tool_command::{Target, Tool, ToolCommand};
use crate::kafka::content::DEFAULT_ENTITY;
use crate::report::action::Action;
use crate::report::connection::{Connection, Login};
use crate::text::shell;

/// Stands for a file that doesn't exist yet, because `-X` has a part of the login, or because the login lacks a right.
const PLACEHOLDER: &str = "admin.properties";

/// Any other placeholder is a description in angle brackets.
const NAMED_PLACEHOLDERS: [&str; 9] = [
    "ID",
    "HOST",
    "PORT",
    "FILE",
    "NEW_FILE",
    "$BROKER",
    "$CONTROLLER",
    "$ZOOKEEPER",
    PLACEHOLDER,
];

#[derive(Debug, Clone, Copy)]
pub struct Tools<'a> {
    pub(crate) connection: &'a Connection,
    /// The Kafka versions of the cluster. An entry is one release, such as `4.2`, or a choice, such as `4.1 or 4.2`.
    pub(crate) kafka_versions: &'a [String],
    /// Whether the login of kraft-check isn't allowed to change the cluster, as the commands do.
    pub(crate) needs_administrator: bool,
}

/// An argument of a tool.
enum Word {
    Text(String),
    /// A shell variable that the operator must set, such as `$BROKER`.
    Variable(&'static str),
}

impl Word {
    fn new(text: &str) -> Self {
        Self::Text(text.to_owned())
    }

    fn quoted(&self) -> String {
        match self {
            Self::Text(text) => shell::quote(text),
            Self::Variable(name) => (*name).to_owned(),
        }
    }

    fn into_text(self) -> String {
        match self {
            Self::Text(text) => text,
            Self::Variable(name) => name.to_owned(),
        }
    }
}

impl Tools<'_> {
    pub fn lines(self, commands: &[ToolCommand]) -> Vec<String> {
        commands.iter().map(|command| self.line(command)).collect()
    }

    /// One line for a shell, so that no output format can drop a file and keep the command that reads it.
    fn line(self, command: &ToolCommand) -> String {
        let arguments: Vec<String> = self.words(command).iter().map(Word::quoted).collect();
        let call = format!("{} {}", <&str>::from(command.tool), arguments.join(" "));
        let call = match command.for_each.as_slice() {
            [] => call,
            [id] => format!("{call} {id}"),
            ids => {
                let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
                format!("for id in {}; do {call} $id; done", ids.join(" "))
            }
        };
        match (&command.file, self.input_command(command)) {
            (Some(file), _) => format!("printf %s {} >{} && {call}", shell::quote(&file.content), file.name),
            // The gate is still closed, and its exit code would fail the pipe in a script with `pipefail`.
            (None, Some(source)) => format!("({} || true) | {call}", shell::command(&source)),
            (None, None) => call,
        }
    }

    /// The command that prints the standard input of the tool. It would print nothing after the default timeout, which
    /// can be too short for all partitions of a large cluster.
    pub(crate) fn input_command(self, command: &ToolCommand) -> Option<Vec<String>> {
        let question = &command.input.as_ref()?.question;
        Some(
            [
                self.ask(question),
                ["--timeout=10m", "--output=zookeeper-shell"].map(String::from).into(),
            ]
            .concat(),
        )
    }

    /// The arguments of each call of the tool, without quotes.
    pub(crate) fn calls(self, command: &ToolCommand) -> Vec<Vec<String>> {
        let arguments: Vec<String> = self.words(command).into_iter().map(Word::into_text).collect();
        if command.for_each.is_empty() {
            return vec![arguments];
        }
        command
            .for_each
            .iter()
            .map(|id| [&arguments[..], &[id.to_string()]].concat())
            .collect()
    }

    /// The login follows the address, because some tools accept it only before their further arguments.
    fn words(self, command: &ToolCommand) -> Vec<Word> {
        let mut words = Vec::from_iter(command.subcommand.map(Word::new));
        words.extend(command.target.iter().flat_map(|target| address(command.tool, target)));
        if let Some(file) = self.client_properties(command) {
            words.extend([Word::new(self.login_option(command.tool)), Word::new(&file)]);
        }
        words.extend(command.arguments.iter().map(|argument| Word::new(argument)));
        words
    }

    fn client_properties(self, command: &ToolCommand) -> Option<String> {
        if let Some(own) = command.client_properties {
            return Some(own.to_owned());
        }
        match (&self.connection.login, command.target.as_ref()?) {
            (Login::None, _) | (_, Target::Zookeeper(_)) => None,
            (Login::NotInFile, _) => Some(PLACEHOLDER.to_owned()),
            (Login::Files { .. }, _) if self.needs_administrator => Some(PLACEHOLDER.to_owned()),
            (Login::Files { brokers, .. }, Target::Broker(_)) => brokers.clone(),
            (Login::Files { controllers, .. }, Target::Controller(_)) => Some(controllers.clone()),
        }
    }

    /// Two tools got `--command-config` only with Kafka 4.2 (KIP-1147).
    fn login_option(self, tool: Tool) -> &'static str {
        let versions = self.kafka_versions;
        let is_recent = !versions.is_empty() && versions.iter().all(|release| has_one_option(release));
        match tool {
            Tool::Cluster if !is_recent => "--config",
            Tool::LeaderElection if !is_recent => "--admin.config",
            _ => "--command-config",
        }
    }

    /// Asks the user to write a client properties file, if a command of the action needs one that doesn't exist yet.
    pub(super) fn login_hint(self, action: &Action) -> Option<String> {
        let of_cautions = action.all_cautions().flat_map(|caution| &caution.commands);
        let mut files = action
            .commands
            .iter()
            .chain(of_cautions)
            .filter_map(|command| self.client_properties(command));
        let hint = match self.connection.login {
            Login::None => return None,
            _ if self.needs_administrator => format!("{PLACEHOLDER} must have the login of an administrator."),
            Login::NotInFile => format!("Write your client properties into {PLACEHOLDER}, including those of -X."),
            Login::Files { .. } => return None,
        };
        files.any(|file| file == PLACEHOLDER).then_some(hint)
    }

    /// What a person must replace in the configuration, the commands and the questions of the action.
    pub(crate) fn placeholders(self, action: &Action) -> BTreeSet<String> {
        let of_cautions = action.all_cautions().flat_map(|caution| &caution.commands);
        let commands = action.commands.iter().chain(of_cautions);
        let arguments = commands.flat_map(|command| self.words(command)).map(Word::into_text);
        let questions = action.only_if.iter().chain(&action.refers_to).flat_map(question_words);
        let values = action
            .config
            .iter()
            .flat_map(|config| config.set.values().flatten().cloned());
        let words = arguments.chain(questions).chain(values);
        words.flat_map(|word| placeholders_in(&word)).collect()
    }

    /// The command that asks this question about the same cluster, and ignores the same topics.
    pub fn ask(self, question: &Question) -> Vec<String> {
        let ignored_topics = &self.connection.ignored_topics;
        let flags = self.connection.flags_for(question);
        let mut words = question_words(question);
        words.extend(ignored_topics.iter().map(|topic| format!("--ignore-topic={topic}")));
        words.extend(flags.flat_map(|flag| [flag.name.to_owned(), flag.value.clone()]));
        words
    }
}

pub(crate) fn placeholders_in(word: &str) -> Vec<String> {
    let named = word
        .split(['@', ':', '=', ','])
        .filter(|part| NAMED_PLACEHOLDERS.contains(part));
    let described = word.match_indices('<').filter_map(|(start, _)| {
        let rest = word.get(start..)?;
        rest.get(..=rest.find('>')?).filter(|text| *text != DEFAULT_ENTITY)
    });
    named.chain(described).map(ToOwned::to_owned).collect()
}

fn address(tool: Tool, target: &Target) -> Vec<Word> {
    let (option, address, variable) = match target {
        Target::Broker(endpoint) => (
            "--bootstrap-server",
            endpoint.as_ref().map(ToString::to_string),
            "$BROKER",
        ),
        Target::Controller(endpoint) => (
            "--bootstrap-controller",
            endpoint.as_ref().map(ToString::to_string),
            "$CONTROLLER",
        ),
        Target::Zookeeper(address) => ("--zookeeper", address.clone(), "$ZOOKEEPER"),
    };
    let address = address.map_or(Word::Variable(variable), Word::Text);
    if tool == Tool::ZookeeperShell {
        vec![address]
    } else {
        vec![Word::new(option), address]
    }
}

fn has_one_option(release: &str) -> bool {
    let mut numbers = release.split(['.', ' ']).map(|number| number.parse::<u32>().ok());
    (numbers.next().flatten(), numbers.next().flatten()) >= (Some(4), Some(2))
}

/// Returns the words of the command that asks this question, without the flags that connect to the cluster.
pub(super) fn question_words(question: &Question) -> Vec<String> {
    let command: &[&str] = match &question.kind {
        QuestionKind::Status => &["status"],
        QuestionKind::Health => &["health"],
        QuestionKind::Plan => &["plan"],
        QuestionKind::Stage(id) => &["stage", id],
        QuestionKind::Gate(name) => &["gate", name],
    };
    let mut words: Vec<String> = ["kraft-check"].iter().chain(command).map(ToString::to_string).collect();
    words.extend(question.release.map(|release| release.to_string()));
    words.extend(operands(question));
    words.extend(question.with_health.then(|| "--health".to_owned()));
    words.extend(question.controllers_stopped.then(|| "--controllers-stopped".to_owned()));
    words.extend(question.any_order.then(|| "--any-order".to_owned()));
    if question.needs_file {
        words.extend(["--server-properties", "FILE"].map(String::from));
    }
    if !question.accepted.is_empty() {
        let ids: Vec<String> = question.accepted.iter().map(ToString::to_string).collect();
        words.push(format!("--accept={}", ids.join(",")));
    }
    words.extend(question.at_once.map(|at_once| format!("--at-once={at_once}")));
    words.extend(
        question
            .further_flag
            .iter()
            .map(|flag| format!("--{}={}", flag.key, flag.value)),
    );
    words
}

/// Returns the operands of the question, or `None` if it is about the whole cluster.
pub(crate) fn operands(question: &Question) -> Option<String> {
    let word = |operand: &Operand| match operand {
        Operand::Node(node) => node.path(),
        Operand::Member(member) => member.to_string(),
        Operand::Placeholder(placeholder) => (*placeholder).to_owned(),
    };
    let words: Vec<String> = question.nodes.iter().map(word).collect();
    (!words.is_empty()).then(|| words.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_tool_gets_the_login_option_of_its_release() {
        let login = Login::Files {
            brokers: Some("c.properties".to_owned()),
            controllers: String::new(),
        };
        let connection = &Connection {
            login,
            ..Connection::default()
        };
        for (tool, release, option) in [
            (Tool::Configs, "3.9", "--command-config"),
            (Tool::Cluster, "4.1 or 4.2", "--config"),
            (Tool::Cluster, "4.2", "--command-config"),
            (Tool::LeaderElection, "3.9", "--admin.config"),
            (Tool::LeaderElection, "5.0", "--command-config"),
        ] {
            let tools = Tools {
                connection,
                kafka_versions: &[release.to_owned()],
                needs_administrator: false,
            };
            let line = tools.line(&ToolCommand::new(tool, Target::Broker(None)).args(["--id", "a b"]));
            assert_eq!(
                line,
                format!(
                    "{} --bootstrap-server $BROKER {option} c.properties --id 'a b'",
                    <&str>::from(tool)
                )
            );
        }
    }
}
