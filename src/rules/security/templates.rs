//! The form of the values that no node reports, with placeholders that a person fills in.

pub(crate) const SUPER_USERS_TEMPLATE: &str = "<all super users of the brokers, and the users of all nodes>";

/// The listener accepts the logins in the `user_` options. The node itself logs in with `username` and `password`.
pub(crate) const PLAIN_LISTENER_TEMPLATE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required \
    username=\"<user>\" password=\"<password>\" user_<user>=\"<password>\" \
    user_<user of kraft-check>=\"<its password>\";";

/// The value of `sasl.jaas.config`. `accepts_logins` is false if the node only logs in at this listener of other nodes.
pub(crate) fn login_template(mechanism: &str, accepts_logins: bool) -> Option<&'static str> {
    match mechanism {
        "PLAIN" if accepts_logins => Some(PLAIN_LISTENER_TEMPLATE),
        "PLAIN" => Some(
            "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"<user>\" \
             password=\"<password>\";",
        ),
        "SCRAM-SHA-256" | "SCRAM-SHA-512" => Some(
            "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"<user>\" \
             password=\"<password>\";",
        ),
        "GSSAPI" => Some(
            "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true \
             keyTab=\"<keytab>\" principal=\"<principal>\";",
        ),
        _ => None,
    }
}
