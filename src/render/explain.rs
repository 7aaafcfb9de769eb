//! Explains every id that a report can contain.
//!
//! Most texts come from the tables that the evaluation uses. Only errors and the warnings about settings have separate
//! texts.

mod actions;
mod chapters;
pub mod errors;
mod guides;
pub mod output;
mod sentences;
pub mod warnings;

use std::sync::LazyLock;

use serde::Serialize;
use strum::{EnumIter, EnumMessage, IntoEnumIterator};

use crate::engine::gate::{Gate, Steps};
use crate::engine::premises::{PREMISES, Premise};
use crate::engine::problems::add_new;
use crate::engine::reliance::RISK_ACCEPTED;
use crate::facts::Test;
use crate::facts::assertion::Assertion;
use crate::facts::subject::join;
use crate::framework::cause::{Cause, DriverCondition};
use crate::framework::caution::When;
use crate::framework::check::{Check, unique};
use crate::framework::config_change::ConfigChange;
use crate::framework::manual_step::ManualStep;
use crate::framework::notice::Notice;
use crate::framework::scope::Scope;
use crate::framework::step::{Health, Omission, Stage};
use crate::probe::snapshot::ErrorKind;
use crate::questions::health::cluster;
use crate::questions::migration::driver::DRIVER_STALLED;
use crate::questions::migration::slow_stage::{RESUME_STAGE, SLOW_STAGE};
use crate::questions::migration::stages::STAGES;
use crate::questions::{GATES, every_check, every_notice, every_stage};
use crate::render::explain::errors::{LAST_LINES, OPEN_PORTS, Texts, texts};
use crate::render::explain::sentences::{advice, configuration, sentence, target};
use crate::report::exit::{self, EXITS, Exit};
use crate::report::warning::SettingsWarning;
use crate::rules::documentation::{self, MIGRATION, MONITORING};
use crate::rules::guards::GUARDS;
use crate::rules::health::{HEALTH, health_checks};
use crate::rules::manual_steps::{
    BROKER_APIS, BROKER_FLAG, BROKERS, CONTROLLER_FLAG, DRIVER_LOG, MIGRATION_ZNODE, REPLICATION, STATE, STATE_RECORDS,
    STATUS, ZOOKEEPER_BROKERS,
};
use crate::rules::migration::known_defects::driver_bug_lines;
use crate::text::template::uses;

/// The number of suggestions for an unknown topic.
const SUGGESTIONS: usize = 3;

/// Shell variables in the commands of manual steps, with their meaning.
const VARIABLES: [(&str, &str); 14] = [
    (
        "BROKER",
        "HOST:PORT of a broker. If Kafka requires a login, add --command-config FILE right after it.",
    ),
    (
        "CONTROLLER",
        "HOST:PORT of a controller. If Kafka requires a login, add --command-config FILE right after it.",
    ),
    (
        "ZOOKEEPER",
        "HOST:PORT of a ZooKeeper server, with the path in zookeeper.connect, such as zk1:2181/kafka.",
    ),
    ("HOST", "The host in the message."),
    ("PORT", "The port in the message."),
    ("ID", "The node id."),
    ("PAGE", "The URL of the node's metrics endpoint."),
    ("LOG", "The log file of the Kafka process, such as server.log."),
    ("TOPIC", "The name of the topic."),
    ("DATA", "The node's log.dirs, or metadata.log.dir of a controller."),
    ("PROPERTIES", "The node's properties file, such as server.properties."),
    ("TRUSTSTORE", "The file in ssl.truststore.location."),
    ("TOKENS", "The URL in sasl.oauthbearer.token.endpoint.url."),
    ("KDC", "A host that krb5.conf names as kdc."),
];

const REGISTRATIONS: &ManualStep = &ManualStep {
    command: "kafka-dump-log.sh --cluster-metadata-decoder --files \\\n  \
              $DATA/__cluster_metadata-0/00000000000000000000.log \\\n  | grep REGISTER_BROKER",
    shows: "Shows when each broker registered, as CreateTime in milliseconds since 1970.",
};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, EnumIter)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    #[default]
    /// A text about kraft-check itself.
    Guide,
    Stage,
    Health,
    Gate,
    /// A dangerous situation that blocks every stage.
    SafetyCheck,
    /// A check of a stage or of health.
    Check,
    Error,
    Warning,
    Assumption,
    /// A precondition of the metadata migration.
    Condition,
    Action,
    /// The `when` of an action.
    When,
    ExitCode,
}

impl Kind {
    pub fn heading(self) -> &'static str {
        match self {
            Self::Guide => "Guides",
            Self::Stage => "Stages: whether a step is done",
            Self::Health => "Health",
            Self::Gate => "Gates: whether the next step may be taken now",
            Self::SafetyCheck => "Safety checks: dangerous situations that block every stage",
            Self::Check => "Checks: what is wrong if one fails",
            Self::Error => "Errors: why kraft-check couldn't read something",
            Self::Warning => "Warnings",
            Self::Assumption => "Assumptions: what an answer relies on without proof",
            Self::Condition => "Conditions: why Kafka has not migrated the metadata yet",
            Self::Action => "Actions",
            Self::When => "When: what a person must confirm before an action",
            Self::ExitCode => "Exit codes",
        }
    }
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Article {
    pub id: &'static str,
    pub topic: Kind,
    /// The explanation in one sentence.
    pub brief: String,
    /// A longer explanation, if `brief` isn't sufficient.
    pub meaning: Option<String>,
    /// Commands that show the same value without kraft-check.
    #[serde(rename = "check")]
    pub manual_steps: Vec<&'static ManualStep>,
    /// The shell variables in `manual_steps`.
    pub variables: Vec<SeeAlso>,
    pub fix: Vec<String>,
    /// The changes to the properties file that `fix` refers to.
    pub config: Option<ConfigChange>,
    /// What not to do, because it would do harm.
    pub never: Vec<String>,
    /// The possible causes. The list is empty if there is only one.
    pub causes: Vec<TopicCause>,
    /// A KIP, Kafka source file or protocol field.
    pub source: Option<&'static str>,
    /// The URL of a page in Kafka's documentation.
    pub documentation: Option<&'static str>,
    /// Related topics.
    pub see: Vec<SeeAlso>,
}

#[derive(Debug, Clone, Serialize)]
pub struct TopicCause {
    /// The id of the topic that explains the cause, if there is one.
    pub id: Option<&'static str>,
    pub text: String,
    /// How to distinguish this cause from the others.
    pub identified_by: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SeeAlso {
    pub id: &'static str,
    pub brief: String,
}

pub fn fix(kind: ErrorKind) -> &'static str {
    errors::of_error(kind).fix
}

/// Returns all topics, grouped by kind.
pub fn topics() -> Vec<Article> {
    let checks = every_check();
    let causes = || {
        checks
            .iter()
            .flat_map(|check| check.causes.iter().map(move |cause| (*check, cause)))
    };
    let stages = new("stages", Kind::Guide, "All stages with their checks.".to_owned());
    let mut topics = vec![stages, exit_codes()];
    topics.extend(guides::guides());
    topics.extend(checklists().into_iter().map(of_checklist));
    topics.extend(GATES.iter().copied().map(of_gate));
    topics.extend(GUARDS.iter().map(of_check));
    topics.extend(checks.iter().copied().map(of_check));
    topics.extend([slow_stage(), risk_accepted()]);
    topics.extend(ErrorKind::all().map(|kind| of_texts(kind.id(), Kind::Error, errors::of_error(kind))));
    topics.extend(every_notice().into_iter().map(of_notice));
    topics.extend(SettingsWarning::all().map(|kind| of_texts(kind.id(), Kind::Warning, warnings::of_warning(kind))));
    topics.extend(PREMISES.map(of_premise));
    topics.extend(causes().filter_map(|(check, cause)| of_condition(check, cause)));
    topics.extend(actions::actions());
    topics.extend(When::iter().map(of_when));
    topics.extend(EXITS.into_iter().map(of_exit));
    for topic in &mut topics {
        let is_used = |name| topic.manual_steps.iter().any(|step| uses_variable(step.command, name));
        let variables = VARIABLES.into_iter().filter(|(name, _)| is_used(name));
        topic.variables = variables
            .map(|(id, brief)| SeeAlso {
                id,
                brief: brief.to_owned(),
            })
            .collect();
    }
    topics
}

fn uses_variable(command: &str, variable: &str) -> bool {
    let mut names = command
        .split('$')
        .skip(1)
        .map(|rest| rest.split(|c: char| !c.is_ascii_uppercase()).next());
    names.any(|name| name == Some(variable))
}

/// Finds a topic by id, or by name or number of an exit code. Spaces, colons and underscores count as hyphens.
/// Returns the most similar ids if there is no such topic.
pub fn find(word: &str) -> Result<Article, Vec<&'static str>> {
    // The MCP server looks up many topics, and writing all of them takes far longer than the search.
    static TOPICS: LazyLock<Vec<Article>> = LazyLock::new(topics);
    let word = plain(word);
    let exit = EXITS.into_iter().find(|exit| exit.code.to_string() == word);
    let query = exit.map_or(word, |exit| plain(exit.name));
    let with_id = |id: &str| TOPICS.iter().find(|topic| plain(topic.id) == id);
    let by_id = ["", "gate-", "when-"]
        .into_iter()
        .find_map(|prefix| with_id(&format!("{prefix}{query}")));
    if let Some(topic) = by_id.or_else(|| with_id(guides::translating(&query)?)) {
        return Ok(topic.clone());
    }
    let mut ids: Vec<&'static str> = TOPICS.iter().map(|topic| topic.id).collect();
    ids.sort_by_cached_key(|id| (!id.contains(&query), strsim::levenshtein(id, &query)));
    ids.truncate(SUGGESTIONS);
    Err(ids)
}

fn plain(word: &str) -> String {
    word.trim().to_lowercase().replace([' ', ':', '_'], "-")
}

fn of_when(when: When) -> Article {
    let fix = "kraft-check can't see this. Take an action with this when only if a person has confirmed it.";
    Article {
        fix: vec![fix.to_owned()],
        ..new(
            when.into(),
            Kind::When,
            when.get_documentation().unwrap_or_default().to_owned(),
        )
    }
}

fn exit_codes() -> Article {
    let see_also = |exit: &Exit| SeeAlso {
        id: exit.name,
        brief: format!("{}: {}", exit.code, sentence(exit.when, Scope::Cluster, "")),
    };
    Article {
        meaning: Some(sentence(exit::RULE, Scope::Cluster, "")),
        see: EXITS.into_iter().map(see_also).collect(),
        ..new("exit-codes", Kind::Guide, "All exit codes.".to_owned())
    }
}

/// A stage, or health, as `explain` shows it.
pub struct Checklist {
    pub id: &'static str,
    pub title: &'static str,
    pub complete_when: &'static str,
    pub checks: Vec<&'static Check>,
    documentation: Option<&'static str>,
}

impl Checklist {
    pub(crate) fn of_stage(stage: &Stage) -> Self {
        Self {
            id: stage.id,
            title: stage.title,
            complete_when: stage.complete_when,
            checks: stage.checks.iter().collect(),
            documentation: chapters::of_stage(stage),
        }
    }

    pub(crate) fn of_health() -> Self {
        Self {
            id: HEALTH,
            title: cluster::TITLE,
            complete_when: cluster::COMPLETE_WHEN,
            checks: health_checks().collect(),
            documentation: MONITORING,
        }
    }
}

/// The stages of the migration, health, and the other stages.
pub fn checklists() -> Vec<Checklist> {
    let mut lists: Vec<Checklist> = every_stage().map(Checklist::of_stage).collect();
    lists.insert(STAGES.len(), Checklist::of_health());
    lists
}

fn of_checklist(list: Checklist) -> Article {
    let kind = if list.id == HEALTH { Kind::Health } else { Kind::Stage };
    let mut meaning = format!("Complete when {}.", list.complete_when.trim_end_matches('.'));
    if STAGES.iter().any(|stage| stage.id == list.id) {
        meaning.extend([
            " kraft-check gate ",
            list.id,
            " prints the steps, with the new configuration.",
        ]);
    }
    Article {
        meaning: Some(meaning),
        documentation: list.documentation,
        see: requirements(list.checks),
        ..new(list.id, kind, sentence(list.title, Scope::Cluster, ""))
    }
}

fn of_gate(gate: &Gate) -> Article {
    let steps = gate.steps.all();
    let steps = if let Steps::Variants { .. } = gate.steps {
        steps.get(..1).unwrap_or_default()
    } else {
        steps
    };
    let mut meaning = vec![format!(
        "kraft-check gate {} is open if these checks pass, and done if the step has been taken.",
        gate.usage()
    )];
    add_new(
        &mut meaning,
        steps
            .iter()
            .flat_map(|step| step.omits)
            .map(|Omission { groups, because }| {
                let names: Vec<String> = groups.iter().map(ToString::to_string).collect();
                let names = if *groups == Health::ALL {
                    "the health of the cluster".to_owned()
                } else {
                    join(&names)
                };
                format!("It doesn't check {names}, because {because}.")
            }),
    );
    Article {
        meaning: Some(meaning.join(" ")),
        documentation: gate.documentation,
        see: requirements(unique(steps.iter().flat_map(|step| step.requirements()))),
        ..new(gate.id, Kind::Gate, format!("Whether you can {}.", gate.purpose()))
    }
}

fn requirements(checks: impl IntoIterator<Item = &'static Check>) -> Vec<SeeAlso> {
    checks
        .into_iter()
        .map(|check| SeeAlso {
            id: check.id,
            brief: requirement(check),
        })
        .collect()
}

/// What must be true for the check to pass.
pub(crate) fn requirement(check: &Check) -> String {
    if check.scope.is_singleton() && !uses(check.passed, "value") {
        return sentence(check.passed, check.scope, "");
    }
    sentence(&format!("{} {}", check.scope.words(), check.predicate), check.scope, "")
}

/// What is wrong if the check fails.
pub(crate) fn failure(check: &Check) -> String {
    let value = match check.assertion {
        Assertion::Lag(_, Test::AtMost(limit)) => format!("more than {limit}"),
        _ => "several".to_owned(),
    };
    sentence(check.failed, check.scope, &value)
}

fn of_check(check: &'static Check) -> Article {
    let mut meaning = sentence(check.because, check.scope, "");
    if let Some(when) = check.when {
        meaning.extend([" This check applies only ", when.text, "."]);
    }
    if let Some(span) = check.span.describe() {
        meaning.extend([" ", &span]);
    }
    if check.is_optional {
        meaning.push_str(" If the value is unknown, the check is skipped.");
    }
    if let Some(waiver) = check.waiver() {
        meaning.extend([" A person can waive it with the printed --accept ", waiver.id(), "."]);
    }
    if check.risk.is_some_and(|risk| risk.flaws.is_some()) {
        meaning.push_str(" The gate prints an --accept for each flaw, unless the start could destroy data.");
    }
    let containing = checklists()
        .into_iter()
        .filter(|stage| stage.checks.iter().any(|other| other.id == check.id));
    let see: Vec<SeeAlso> = containing
        .map(|stage| SeeAlso {
            id: stage.id,
            brief: stage.title.to_owned(),
        })
        .collect();
    let id = check.id;
    let of = check.scope;
    let causes = check.causes.iter().map(|cause| TopicCause {
        id: cause.driver_condition.map(|condition| condition.remedy.id),
        text: sentence(cause.text, of, ""),
        identified_by: sentence(cause.identified_by, of, ""),
    });
    Article {
        meaning: Some(meaning),
        manual_steps: steps_of(id).unwrap_or(check.manual_steps).to_vec(),
        fix: vec![advice(&check.remedy, &target(of), of)],
        config: configuration(&check.remedy),
        never: check.never.iter().map(|never| sentence(never, of, "")).collect(),
        causes: causes.collect(),
        source: Some(check.source),
        documentation: chapters::of_check(check),
        see,
        ..new(
            id,
            if check.is_guard() {
                Kind::SafetyCheck
            } else {
                Kind::Check
            },
            failure(check),
        )
    }
}

fn of_notice(notice: &Notice) -> Article {
    of_texts(
        notice.id,
        Kind::Warning,
        texts(notice.meaning, notice.manual_steps, notice.advice, notice.documentation),
    )
}

fn of_premise(premise: &Premise) -> Article {
    of_texts(
        premise.id,
        Kind::Assumption,
        texts(premise.meaning, premise.manual_steps, premise.advice, MONITORING),
    )
}

fn risk_accepted() -> Article {
    let meaning =
        "The answer rests on something that a person has confirmed with --accept. It would differ without that.";
    Article {
        fix: vec!["If this isn't what that person has agreed to, stop, and ask again without --accept.".to_owned()],
        manual_steps: vec![STATUS],
        documentation: documentation::MIGRATION,
        ..new(RISK_ACCEPTED, Kind::Warning, meaning.to_owned())
    }
}

fn slow_stage() -> Article {
    let meaning = "The stage isn't complete, and no broker has registered with the controllers for \
        longer than --slow-after. Every restarted broker registers again. The flag has no effect \
        if kraft-check isn't allowed to read the metadata log.";
    Article {
        meaning: Some(meaning.to_owned()),
        manual_steps: vec![REGISTRATIONS],
        fix: vec![RESUME_STAGE.advice.to_owned()],
        source: Some("RegisterBrokerRecord.json"),
        documentation: MIGRATION,
        ..new(
            SLOW_STAGE,
            Kind::Check,
            "The current stage has made no progress for a long time.".to_owned(),
        )
    }
}

fn of_condition(check: &'static Check, cause: &'static Cause) -> Option<Article> {
    let DriverCondition { remedy, .. } = cause.driver_condition?;
    let id = remedy.id;
    let bugs = driver_bug_lines().filter(|_| id == DRIVER_STALLED);
    // The condition can concern other nodes than the check.
    let advice = advice(&remedy, "the nodes in the report", check.scope);
    Some(Article {
        meaning: Some(format!("Sign: {}", sentence(cause.identified_by, check.scope, ""))),
        manual_steps: steps_of(id).unwrap_or(check.manual_steps).to_vec(),
        fix: [advice]
            .into_iter()
            .chain(bugs.map(crate::report::text::sentence))
            .collect(),
        never: check
            .never
            .iter()
            .map(|never| sentence(never, check.scope, ""))
            .collect(),
        source: Some("KRaftMigrationDriver.java and QuorumFeatures.java, Kafka 3.4 to 3.9"),
        documentation: MIGRATION,
        see: vec![SeeAlso {
            id: check.id,
            brief: failure(check),
        }],
        ..new(
            id,
            Kind::Condition,
            format!("Kafka has not migrated the metadata yet: {}.", cause.text),
        )
    })
}

fn of_exit(exit: &'static Exit) -> Article {
    let (meaning, fix) = match exit.code {
        0 => (
            "This answers only the question of the command. It isn't permission for the next step.",
            "Continue. kraft-check status shows what comes next.",
        ),
        1 => ("Waiting is safe.", "Follow the advice in the report, or retry later."),
        2 => (
            "Waiting doesn't help, because a second probe has confirmed the danger.",
            "Stop all automation. Then run kraft-check explain with the id of the problem.",
        ),
        3 => (
            "kraft-check never treats an unknown value as good.",
            "Retry. If the result is still unknown, run kraft-check doctor to find out which node can't be read.",
        ),
        4 => (
            "Repeating the steps would restart nodes for nothing.",
            "Continue with the next stage.",
        ),
        64 => (
            "kraft-check has not contacted the cluster.",
            "Correct or add the flag that the message names.",
        ),
        70 => (
            "There is no result.",
            "Report the bug with the message, and attach a file from --snapshot.",
        ),
        74 => (
            "The result is incomplete or missing.",
            "Free some disk space, or write to another file.",
        ),
        77 => (
            "Retrying doesn't help.",
            "Correct the credentials, or grant the missing permission. kraft-check doctor prints the commands.",
        ),
        78 => (
            "kraft-check has not contacted the cluster.",
            "Correct what the message names. kraft-check config shows where each value comes from.",
        ),
        _ => (
            "The report describes the last probe.",
            "Fix the problems in the report, then wait again. If everything is fine but slow, increase --timeout.",
        ),
    };
    Article {
        meaning: Some(meaning.to_owned()),
        fix: vec![fix.to_owned()],
        ..new(
            exit.name,
            Kind::ExitCode,
            format!("Exit code {}. {}", exit.code, sentence(exit.when, Scope::Cluster, "")),
        )
    }
}

fn new(id: &'static str, topic: Kind, brief: String) -> Article {
    Article {
        id,
        topic,
        brief,
        ..Article::default()
    }
}

fn of_texts(id: &'static str, kind: Kind, texts: Texts) -> Article {
    let causes = texts.causes.iter().map(|(text, identified_by)| TopicCause {
        id: None,
        text: (*text).to_owned(),
        identified_by: (*identified_by).to_owned(),
    });
    Article {
        manual_steps: texts.steps.to_vec(),
        fix: vec![texts.fix.to_owned()],
        never: texts.never.map(ToOwned::to_owned).into_iter().collect(),
        causes: causes.collect(),
        documentation: texts.documentation,
        ..new(id, kind, texts.meaning.to_owned())
    }
}

const METADATA_VERSION: &ManualStep = &ManualStep {
    command: "kafka-features.sh --bootstrap-controller $CONTROLLER describe",
    shows: "FinalizedVersionLevel of metadata.version is the version that the controllers use.",
};
const PROTOCOL_VERSION: &ManualStep = &ManualStep {
    command: "kafka-configs.sh --bootstrap-server $BROKER --describe --all \\\n  --entity-type brokers --entity-name $ID \
          \\\n  | grep inter.broker.protocol.version",
    shows: "Shows the version that the broker uses. It must be the same release as metadata.version.",
};
const CONTROLLER_CONNECTIONS: &ManualStep = &ManualStep {
    command: "grep -e to-controller -e RaftManager $LOG \\\n  | grep -e WARN -e ERROR | tail",
    shows: "Run this on the broker's host. Shows why its requests to the controllers fail.",
};
const REGISTRATION_LOG: &ManualStep = &ManualStep {
    command: "grep registerBroker $LOG | tail -n 5",
    shows: "Run this on the host of the active controller. Shows why the controller rejects the broker.",
};

/// Returns the manual steps that are specific to this id, or `None` if the commands of the table fit.
pub(crate) fn steps_of(id: &str) -> Option<&'static [&'static ManualStep]> {
    Some(match id {
        "start-node" | "broker-answers" | "controller-answers" => &[OPEN_PORTS, LAST_LINES],
        "quorum-began-with-flag" => &[STATE, STATE_RECORDS],
        "controllers-ready" => &[CONTROLLER_FLAG, REPLICATION],
        "metadata-version-high-enough" => &[METADATA_VERSION],
        "a-broker-registered" | "brokers-flagged" => &[BROKER_FLAG],
        "a-broker-on-zookeeper" => &[ZOOKEEPER_BROKERS, BROKER_APIS],
        "brokers-reach-controllers" => &[REPLICATION, CONTROLLER_CONNECTIONS],
        "brokers-protocol-version" => &[PROTOCOL_VERSION, METADATA_VERSION],
        "brokers-registered" => &[REGISTRATION_LOG],
        "assigned-brokers-registered" => &[DRIVER_LOG, BROKERS],
        "copy-ends" | "driver-polls" => &[DRIVER_LOG],
        "driver-stalled" => &[MIGRATION_ZNODE, REPLICATION],
        _ => return None,
    })
}
