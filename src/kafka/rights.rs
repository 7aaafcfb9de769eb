//! Finds out on the wire what Kafka hides: whether a user is in `super.users`, and whether
//! `allow.everyone.if.no.acl.found` is true.
//!
//! An ACL can give the same right as either setting. So the proof is a right that no ACL grants. On a resource with
//! another ACL, only a super user has such a right (`AclAuthorizer.scala`, `StandardAuthorizerData.java`).

use std::sync::Arc;

use kafka_protocol::messages::DescribeAclsRequest;

use crate::kafka::connection::Connection;
use crate::kafka::protocol::{ApiRequest, Reader};
use crate::kafka::{Error, ErrorKind};

/// From `ResourceType`, `AclPermissionType` and `AclOperation`. In a filter, each of them has `ANY`.
const ANY: i8 = 1;
const TOPIC: i8 = 2;
const CLUSTER: i8 = 4;
const ALLOW: i8 = 3;
/// `All`, `Read`, `Write`, `Delete`, `Alter` and `Describe`.
const IMPLY_DESCRIBE: [i8; 6] = [2, 3, 4, 6, 7, 8];

/// Why a user has rights that no ACL grants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Privilege {
    SuperUser,
    /// The user isn't a super user, so the node allows everyone.
    OfEveryone,
    /// The node has no ACL that could tell the two apart.
    WithoutAnyAcl,
    Unproven,
}

/// What the ACLs say about `Describe` for one user.
#[derive(Debug, Default)]
struct Acls {
    is_empty: bool,
    cluster: Resources,
    topics: Resources,
}

#[derive(Debug, Default)]
struct Resources {
    /// A name to which an ACL applies.
    protected: Option<Arc<str>>,
    is_granted: bool,
}

impl Connection {
    /// `principal` is the user of this connection. `may_allow_everyone` is false if the node has no line for that.
    pub(crate) async fn privilege(&mut self, principal: &str, may_allow_everyone: bool) -> Result<Privilege, Error> {
        let request = DescribeAclsRequest::default()
            .with_resource_type_filter(ANY)
            .with_resource_name_filter(None)
            .with_pattern_type_filter(ANY)
            .with_principal_filter(None)
            .with_host_filter(None)
            .with_operation(ANY)
            .with_permission_type(ANY);
        let acls = match self
            .request(&request, |reader, _| Acls::read(reader, principal))
            .await
            .result
        {
            Err(error)
                if matches!(
                    error.kind,
                    ErrorKind::Denied | ErrorKind::NotListed | ErrorKind::TooLarge
                ) =>
            {
                return Ok(Privilege::Unproven);
            }
            acls => acls?,
        };
        // The response itself needs `Describe` on the cluster.
        if !acls.cluster.is_granted && (!may_allow_everyone || acls.cluster.protected.is_some()) {
            return Ok(Privilege::SuperUser);
        }
        let Some(topic) = acls.topics.protected.filter(|_| !acls.topics.is_granted) else {
            return Ok(if acls.is_empty {
                Privilege::WithoutAnyAcl
            } else {
                Privilege::Unproven
            });
        };
        match self.denied_topics(&[topic]).await.result {
            Ok(denied) if denied.is_empty() => Ok(Privilege::SuperUser),
            Ok(_) if acls.cluster.protected.is_none() => Ok(Privilege::OfEveryone),
            Err(error) if error.kind != ErrorKind::NotListed => Err(error),
            _ => Ok(Privilege::Unproven),
        }
    }
}

impl Acls {
    fn read(reader: &mut Reader<'_>, principal: &str) -> Result<Self, Error> {
        reader.take(4)?; // ThrottleTimeMs
        DescribeAclsRequest::check(reader.short()?)?;
        reader.raw_text()?; // ErrorMessage
        let count = reader.count()?;
        let mut acls = Self {
            is_empty: count == 0,
            ..Self::default()
        };
        for _ in 0..count {
            let (kind, name) = (reader.byte()?, reader.text()?);
            reader.take(1)?; // PatternType
            let grants = reader.array(|acl| {
                let user = acl.text()?;
                acl.raw_text()?; // Host
                let (operation, permission) = (acl.byte()?, acl.byte()?);
                Ok([principal, "User:*"].contains(&user) && permission == ALLOW && IMPLY_DESCRIBE.contains(&operation))
            })?;
            reader.tags()?;
            let (resources, applies) = match kind {
                CLUSTER => (&mut acls.cluster, name == "kafka-cluster"),
                // A prefix also applies to the topic with that name.
                TOPIC => (&mut acls.topics, true),
                _ => continue,
            };
            resources.is_granted |= grants.contains(&true);
            if applies && !grants.is_empty() {
                resources
                    .protected
                    .get_or_insert_with(|| name.replace('*', "kraft-check").into());
            }
        }
        reader.tags()?;
        Ok(acls)
    }
}
