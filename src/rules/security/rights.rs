//! Who needs which right, where and when, and the advice that grants it.

use crate::facts::migration_state::is_migrated;
use crate::facts::users::own_user;
use crate::kafka::security::user::{ANONYMOUS, Identity, User};
use crate::kafka::server_properties::settings::AUTHORIZER;
use crate::rules::commands::bootstrap_server;
use crate::rules::manual_steps::CONTROLLER_CONFIGURATION;
use crate::rules::prelude::*;

/// Who connects to a node. The other nodes need `ClusterAction`, and `doctor` lists what kraft-check needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Holder {
    Controller,
    Broker,
    KraftCheck,
}

/// The least that gives a user its right.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Grant {
    Acl,
    /// An entry in `super.users` of all controllers.
    SuperUser,
}

/// The controllers get the ACLs with the metadata migration, and elect their leader before they load them.
pub(crate) const fn grant(holder: Holder, place: NodeKind, is_migrated: bool) -> Grant {
    match (holder, place) {
        (_, NodeKind::Broker) => Grant::Acl,
        (Holder::Broker | Holder::KraftCheck, NodeKind::Controller) if is_migrated => Grant::Acl,
        (_, NodeKind::Controller) => Grant::SuperUser,
    }
}

/// How the user of a node gets `ClusterAction` at this kind of peer.
pub(crate) fn allow_cluster_action(view: &ClusterView<'_>, user: &User, holder: Holder, place: NodeKind) -> Caution {
    let caution = match grant(holder, place, is_migrated(view).is_proven()) {
        Grant::SuperUser if user.principal().as_deref() == Some(ANONYMOUS) => Caution::repair(
            "allow-cluster-action",
            "Give the listener of the controllers a login. Only add {user} to their super.users if the brokers have it, \
             because it also applies to every port of the brokers.",
        ),
        Grant::SuperUser => Caution::repair(
            "allow-cluster-action",
            "If the user is the right one, add {user} to super.users of all controllers, and restart them one at a \
             time. An ACL isn't enough.",
        ),
        Grant::Acl => {
            let principal = user.principal().unwrap_or_else(|| "User:NAME".to_owned());
            let command = ToolCommand::new(Tool::Acls, bootstrap_server(view))
                .args(["--add", "--cluster", "--operation=ClusterAction"])
                .arg(format!("--allow-principal={principal}"));
            let template = "If the user is the right one, grant {user} ClusterAction on the cluster with {command}.";
            Caution::repair("allow-cluster-action", template).command(command)
        }
    };
    caution.with("user", user.principal().unwrap_or_else(|| user.to_string()))
}

/// Whether the clients without a login would gain a right as super users of the controllers.
pub(crate) fn strangers_would_gain(view: &ClusterView<'_>) -> Truth {
    let listener = view.probe.open_listener.as_ref();
    listener.map_or(Truth::False, |it| {
        it.may_alter.as_ref().ok().map(|may_alter| !may_alter).into()
    })
}

pub(crate) fn describe_strangers(view: &ClusterView<'_>) -> String {
    view.probe.open_listener.as_ref().map_or_default(|listener| {
        let unread = listener.may_alter.as_ref().err();
        let unread = unread.map_or_default(|it| format!(", whose present rights weren't read ({})", it.message));
        format!("every client at the listener {} of the brokers{unread}", listener.name)
    })
}

/// The first gate finds the same in the file, but not everybody asks it with one.
pub(crate) const CONTROLLERS_REFUSE_STRANGERS: Check = check(Definition {
    id: "controllers-refuse-strangers",
    scope: Cluster,
    span: Span::Only(Moment::Entry),
    assertion: STRANGERS_GAIN.is(false),
    failure: Failure::Blocker(Severity::Error),
    predicate: "gives clients without a login no new right",
    passed: "the controllers give clients without a login no new right",
    failed: "the controllers admit User:ANONYMOUS, which would give new rights to clients without a login{examples}",
    unknown: "can't rule out that the controllers give new rights to clients without a login",
    because: "From the metadata migration on, brokers forward each change with the user of its client. The rights at \
        the controllers then apply at every port of the brokers.",
    source: "KIP-590; observed on 3.9.2: an anonymous client created its own ACL",
    manual_steps: &[CONTROLLER_CONFIGURATION],
    remedy: Remedy::new(
        "secure-controllers",
        "Give the listener of {controllers} a login or client certificates. Remove User:ANONYMOUS from super.users, and \
         give allow.everyone.if.no.acl.found the value of the brokers. Then {restart}.",
    )
    .on(Targets::Controllers)
    .stops(Pace::LeaderLast),
})
.advises_on_doubt()
.acceptable(Risk::of_both(
    Loss::Irreversible,
    "Every client at that listener can then create ACLs, and so read and delete every topic.",
))
.protects(&[Change::BeginsMigration]);

/// Before the metadata migration, the controllers have no ACL that could explain their response.
const STRANGERS_GAIN: Signal<bool> = signal("new rights for clients without a login", |view, _| {
    let is_admitted = view.probe.identities.get(&NodeKind::Controller) == Some(&Identity::Anonymous)
        && view
            .responding(NodeKind::Controller)
            .any(|node| node.quorum.result.is_ok())
        && !is_migrated(view).is_proven();
    match Truth::from(is_admitted).and(|| strangers_would_gain(view)).into_known() {
        Some(gain) => Ok(Measurement::new(gain, None).with_examples(gain.then(|| describe_strangers(view)))),
        None => unknown(
            ErrorKind::NotTried,
            format!("that is {}", describe_strangers(view)),
            None,
        ),
    }
});

/// If the file of the controllers has lost a user, nothing else shows it, because Kafka hides `super.users`.
pub(crate) const CONTROLLERS_ADMIT_USER: Check = check(Definition {
    id: "controllers-admit-user",
    scope: Cluster,
    span: Span::Always,
    assertion: USERS_REFUSED.at_most(0),
    failure: Failure::Problem(Severity::Error),
    predicate: "gives this user the same rights at the controllers as at the brokers",
    passed: "the controllers refuse no request that the brokers allow",
    failed: "the controllers refuse a user that the brokers allow{examples}, so it can't change topics or ACLs",
    unknown: "can't tell whether the controllers allow what the brokers allow",
    because: "From the metadata migration on, brokers forward changes to the controllers. These have the same ACLs, \
        but their own super.users and allow.everyone.if.no.acl.found.",
    source: "KIP-590; StandardAuthorizer.java; observed on 3.9.2",
    manual_steps: &[CONTROLLER_CONFIGURATION],
    remedy: Remedy::new(
        "copy-super-users",
        "Add all super users of the brokers to super.users of {controllers}, and give allow.everyone.if.no.acl.found the \
         value of the brokers. Then {restart}.",
    )
    .on(Targets::Controllers)
    .stops(Pace::LeaderLast),
})
.optional();

const USERS_REFUSED: Signal<u64> = signal("number of users that only the controllers refuse", |view, _| {
    if !is_migrated(view).is_proven() {
        return unknown(ErrorKind::NotApplicable, "the brokers forward no request yet", None);
    }
    let name = |broker| own_user(view, broker).map_or_else(|| "that of kraft-check".to_owned(), |it| it.to_string());
    let user = view.brokers().find(|broker| is_refused_if_forwarded(broker)).map(name);
    Ok(Measurement::count(user.as_slice(), None))
});

/// All three requests need `Describe` on the cluster, but the broker only answers `DescribeLogDirs` itself.
pub(crate) fn is_refused_if_forwarded(broker: &Node) -> bool {
    let forwarded = [
        broker.reassignments.result.as_ref().err(),
        broker.quorum.result.as_ref().err(),
    ];
    let is_denied = |error: &Error| error.kind == ErrorKind::Denied;
    let is_any_allowed = broker.reassignments.result.is_ok() || broker.quorum.result.is_ok();
    broker.node_kind == NodeKind::Broker
        && broker.log_dirs.result.is_ok()
        && !is_any_allowed
        && forwarded.into_iter().flatten().any(is_denied)
}

/// Names the usual reason why controllers with an authorizer elect no leader, although all of them run.
pub(crate) fn admit_each_other(view: &ClusterView<'_>, _: &[Subject]) -> Vec<Caution> {
    let has_authorizer = |node: &Node| {
        node.configs
            .result
            .as_ref()
            .is_ok_and(|it| it.value(AUTHORIZER).is_some())
    };
    let template = "Also make sure that super.users of each controller has the users of all controllers. On the host \
        of a controller, kraft-check status --server-properties FILE names its user.";
    let is_due = view.responding(NodeKind::Controller).any(has_authorizer);
    Vec::from_iter(is_due.then(|| Caution::repair("admit-controllers", template)))
}
