//! Tells a controller that is busy with ZooKeeper from one that has stopped writing to it.

use crate::facts::view::ClusterView;
use crate::facts::zookeeper::{DUAL_WRITE_ACTIVE, znodes};
use crate::facts::{Signal, signal, unknown};
use crate::probe::snapshot::ErrorKind;
use crate::signals::content::{have_writes_stopped, missing_znodes, unstorable};

/// Like [`DUAL_WRITE_ACTIVE`], but unknown in the middle of a large change. A restart would begin that work again.
pub(crate) const WRITES_ADVANCE: Signal<bool> = signal("changes that reach ZooKeeper", |view, subject| {
    let advances = DUAL_WRITE_ACTIVE.read(view, subject)?;
    if !is_in_large_change(view) {
        return Ok(advances);
    }
    let message =
        "the active controller is still writing one change, so wait, and read its log if that takes many minutes";
    unknown(ErrorKind::NotConfirmed, message, advances.evidence)
});

pub(crate) fn is_in_large_change(view: &ClusterView<'_>) -> bool {
    have_writes_stopped(view).is_proven() && is_writing(view) && !has_obstacle(view)
}

/// Each write also updates `/migration`, but its offset only advances after the last write of a change.
fn is_writing(view: &ClusterView<'_>) -> bool {
    let last_write = |view: &ClusterView<'_>| {
        let (znodes, _) = znodes(view, "/migration").ok()?;
        znodes.last_write.filter(|_| znodes.written_offset().is_some() && znodes.controlling_broker().is_none())
    };
    view.earlier.as_deref().and_then(last_write).zip(last_write(view)).is_some_and(|(before, now)| before != now)
}

/// The controller then repeats its writes up to the one that fails.
fn has_obstacle(view: &ClusterView<'_>) -> bool {
    unstorable(view).is_some_and(|items| !items.is_empty()) || !missing_znodes(view).is_empty()
}
