//! Reads `ListGroups` and `DescribeGroups`. Source: `*GroupsResponse.json` (Kafka 2.0 to 4.4).

use std::sync::Arc;

use kafka_protocol::messages::{DescribeGroupsRequest, ListGroupsRequest};

use crate::kafka::Error;
use crate::kafka::model::GroupMember;
use crate::kafka::protocol;
use crate::kafka::protocol::reader::Reader;
use crate::kafka::protocol::{ApiRequest, NO_ERROR};

/// Type of the group protocol, and since 3.7 also a type of group, which old clients can't join (KIP-848).
const CONSUMER: Option<&[u8]> = Some(b"consumer");
/// Version of the subscription, the first field of the metadata (`ConsumerProtocolSubscription.json`).
const OLD_SUBSCRIPTION: &[u8] = &[0, 0];
/// The maximum number of old members that are kept from one response. No user reads a longer list.
const MEMBERS_MAX: usize = 500;

/// Returns the groups of consumers that this broker coordinates.
pub fn consumer_groups(reader: &mut Reader<'_>, version: i16) -> Result<Vec<String>, Error> {
    if version >= 1 {
        reader.take(4)?; // ThrottleTimeMs
    }
    ListGroupsRequest::check(reader.short()?)?;
    let groups = reader.array(|group| {
        let id = group.text()?;
        let protocol_type = group.raw_text()?;
        if version >= 4 {
            group.raw_text()?; // GroupState
        }
        let is_new = version >= 5 && group.raw_text()? == CONSUMER;
        Ok((protocol_type == CONSUMER && !is_new).then(|| id.to_owned()))
    })?;
    reader.tags()?;
    Ok(groups.into_iter().flatten().collect())
}

/// Reads only the error code, with which the responses to `ListGroups` and `ListTransactions` begin.
pub(crate) fn is_loading<A: ApiRequest>(reader: &mut Reader<'_>, _: i16) -> Result<bool, Error> {
    reader.take(4)?; // ThrottleTimeMs
    let error_code = reader.short()?;
    reader.take(reader.left())?;
    if error_code == protocol::COORDINATOR_LOAD_IN_PROGRESS {
        return Ok(true);
    }
    A::check(error_code).map(|()| false)
}

/// Skips groups with an error. Fails only if no group could be read.
pub fn old_members(reader: &mut Reader<'_>, version: i16) -> Result<Vec<GroupMember>, Error> {
    if version >= 1 {
        reader.take(4)?; // ThrottleTimeMs
    }
    let mut old_members = Vec::new();
    let error_codes = reader.array(|group| {
        let error_code = group.short()?;
        let id: Arc<str> = group.text()?.into();
        group.raw_text()?; // GroupState
        group.raw_text()?; // ProtocolType
        group.raw_text()?; // ProtocolData
        group.array(|member| {
            member.raw_text()?; // MemberId
            if version >= 4 {
                member.raw_text()?; // GroupInstanceId
            }
            let client_id = member.text()?;
            let address = member.text()?;
            let metadata = member.bytes()?;
            member.bytes()?; // MemberAssignment
            if metadata.starts_with(OLD_SUBSCRIPTION) && old_members.len() < MEMBERS_MAX {
                let address = address.trim_start_matches('/').to_owned();
                old_members.push(GroupMember {
                    group: Arc::clone(&id),
                    client_id: client_id.to_owned(),
                    address,
                });
            }
            Ok(())
        })?;
        if version >= 3 {
            group.take(4)?; // AuthorizedOperations
        }
        Ok(error_code)
    })?;
    reader.tags()?;
    if !error_codes.contains(&NO_ERROR) {
        error_codes.into_iter().try_for_each(DescribeGroupsRequest::check)?;
    }
    Ok(old_members)
}
