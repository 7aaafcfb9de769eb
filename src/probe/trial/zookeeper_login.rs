//! Tries the login of a node at ZooKeeper, and its right to read what only the nodes may read.
//!
//! If Java gets no ticket, it continues without a login. So that failure only counts where ZooKeeper then denies something.

use tokio::time::Instant;

use crate::kafka::security::Login;
use crate::probe::snapshot::{Error, ErrorKind};
use crate::probe::zookeeper::session::Session;

/// With `zookeeper.set.acl`, only the user that has created this znode may read it (`ZkData.SensitiveRootPaths`).
const PROTECTED: &str = "/config/users";

/// An error of the kind `NotTried` proves nothing, because Java looks up the canonical name of the server.
pub(super) async fn log_in(session: &mut Session, login: &Login, host: &str, deadline: Instant) -> Result<(), Error> {
    if let Some(kerberos) = login.as_kerberos() {
        Box::pin(kerberos.require_login(deadline)).await?;
    }
    let accepted = async { session.log_in(login.begin_at_zookeeper(host, deadline).await?).await };
    accepted.await.map_err(|error| match login.user() {
        Some(user) if error.kind == ErrorKind::Denied && !login.is_kerberos() => {
            Error::new(ErrorKind::ZookeeperLogin, format!("the password of {user} is rejected"))
        }
        _ => Error::new(ErrorKind::NotTried, error.message),
    })
}

pub(super) async fn require_access(session: &mut Session, chroot: &str, login: &Login) -> Result<(), Error> {
    let path = format!("{chroot}{PROTECTED}");
    match session.get(std::slice::from_ref(&path)).await {
        Err(error) if error.kind == ErrorKind::Denied => {
            let user = login.user().unwrap_or("the node");
            let message = format!("{user} isn't allowed to read {path}");
            Err(Error::new(ErrorKind::ZookeeperLogin, message))
        }
        result => result.map(drop),
    }
}
