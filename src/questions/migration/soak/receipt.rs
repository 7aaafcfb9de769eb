//! The word with which a loop passes its soak period and its proof to the gates on the hosts.

use std::fmt;
use std::time::Duration;

use crate::probe::snapshot::{ShortCode, Timestamp};

/// A loop asks its own gate before each restart. An older receipt could be from before a rollback.
const LIFETIME: Duration = Duration::from_hours(24);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Receipt {
    pub(crate) required: Duration,
    /// Without a proof, this is the time of the issue.
    pub(super) began: Timestamp,
    pub(super) issued: Timestamp,
    /// Ties the other fields to the cluster.
    code: ShortCode,
}

impl Receipt {
    pub(super) fn new(required: Duration, began: Timestamp, issued: Timestamp, cluster_id: &str) -> Self {
        let code = ShortCode::of(&format!(
            "{} {} {} {cluster_id}",
            required.as_millis(),
            began.0,
            issued.0
        ));
        Self {
            required,
            began,
            issued,
            code,
        }
    }

    pub(super) fn is_valid(self, cluster_id: &str, now: Timestamp) -> bool {
        self == Self::new(self.required, self.began, self.issued, cluster_id) && now.since(self.issued) < LIFETIME
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let [required, began, issued, code] = Vec::from_iter(text.split('.')).try_into().ok()?;
        Some(Self {
            required: Duration::from_millis(required.parse().ok()?),
            began: Timestamp(began.parse().ok()?),
            issued: Timestamp(issued.parse().ok()?),
            code: ShortCode::parse(code)?,
        })
    }
}

impl fmt::Display for Receipt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}.{}.{}.{}",
            self.required.as_millis(),
            self.began.0,
            self.issued.0,
            self.code
        )
    }
}
