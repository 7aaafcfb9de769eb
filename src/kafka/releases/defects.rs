//! The releases that delete records or harm a cluster. The ranges come from the history of Kafka's release tags.

use std::ops::Range;

use crate::kafka::releases::Minor;

/// Major, minor and patch version.
type Version = (u8, u8, u8);

#[derive(Debug)]
pub struct Defect {
    /// Each range ends with the release that has the repair.
    releases: &'static [Range<Version>],
    pub effect: &'static str,
    pub reach: Reach,
}

/// Which clusters a defect harms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// The earlier releases lack the defect, so the upgrade itself does the harm.
    Upgraded,
    /// The earlier releases have it, too.
    All,
    WithTieredStorage,
}

pub static FORGETS_RETENTION: Defect = Defect {
    releases: &[(3, 0, 0)..(3, 7, 2), (3, 8, 0)..(3, 8, 1)],
    effect: "a dynamic setting can cut the retention to 7 days (KAFKA-17584)",
    reach: Reach::All,
};

static DEFECTS: [&Defect; 5] = [
    &FORGETS_RETENTION,
    &Defect {
        releases: &[(4, 0, 0)..(4, 0, 1)],
        effect: "old consumers can't join their group (KAFKA-19444), and a controller that was formatted before 3.3 \
            might not start",
        reach: Reach::Upgraded,
    },
    &Defect {
        releases: &[(4, 2, 0)..(4, 2, 1)],
        effect: "transactions hang until all brokers are upgraded (KAFKA-20322)",
        reach: Reach::Upgraded,
    },
    &Defect {
        releases: &[(3, 0, 0)..(3, 9, 1), (4, 0, 0)..(4, 0, 1)],
        effect: "a follower can delete committed records after an election (KAFKA-18991)",
        reach: Reach::All,
    },
    &Defect {
        releases: &[(4, 0, 0)..(4, 3, 2)],
        effect: "retention.bytes can delete tiered records too early after an election (KAFKA-20732)",
        reach: Reach::WithTieredStorage,
    },
];

impl Defect {
    /// The first later release without the defect. `None` if this release doesn't have it.
    pub fn fixed_after(&self, (major, minor): Minor, patch: u8) -> Option<Version> {
        let range = self.releases.iter().find(|it| it.contains(&(major, minor, patch)))?;
        Some(range.end)
    }
}

/// The defects of a release, and the first later release that has none of them.
#[derive(Debug)]
pub struct Defects {
    pub effects: String,
    pub fixed: String,
}

/// `None` unless the release has a defect that counts.
pub fn defects(minor: Minor, patch: u8, counts: impl Fn(Reach) -> bool) -> Option<Defects> {
    let relevant = DEFECTS.iter().filter(|defect| counts(defect.reach));
    let found: Vec<_> = relevant
        .filter_map(|it| Some((it.effect, it.fixed_after(minor, patch)?)))
        .collect();
    let (major, minor, patch) = found.iter().map(|(_, fixed)| *fixed).max()?;
    Some(Defects {
        effects: Vec::from_iter(found.iter().map(|(effect, _)| *effect)).join(", and "),
        fixed: format!("{major}.{minor}.{patch}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recommended_release_has_no_defect() {
        for release in (5..=9).map(|minor| (3, minor)).chain((0..=4).map(|minor| (4, minor))) {
            let Some(Defects { fixed, .. }) = defects(release, 0, |_| true) else {
                assert_eq!(release, (4, 4));
                continue;
            };
            let numbers: Vec<u8> = fixed.split('.').flat_map(str::parse).collect();
            let remaining = defects((numbers[0], numbers[1]), numbers[2], |_| true);
            assert!(remaining.is_none(), "{release:?}: {fixed} has {remaining:?}");
        }
    }
}
