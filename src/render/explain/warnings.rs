//! The explanations of the warnings about settings.

use crate::framework::manual_step::ManualStep;
use crate::kafka::client_properties::notes::PropertyWarning;
use crate::render::explain::errors::{CERTIFICATE_NAMES, Texts, texts};
use crate::report::warning::SettingsWarning;
use crate::rules::documentation::{SASL, TLS};

const VARIABLES: &ManualStep = &ManualStep {
    command: "env | grep ^KRAFT_CHECK_",
    shows: "Lists the environment variables that kraft-check reads. They can contain passwords.",
};
const SETTINGS: &ManualStep = &ManualStep {
    command: "kraft-check config",
    shows: "Shows the effective configuration, and where each value comes from.",
};

pub(crate) fn of_warning(kind: SettingsWarning) -> Texts {
    match kind {
        SettingsWarning::KeyIgnored => texts(
            "kraft-check ignores hooks, output files, outside credentials and weaker encryption in \
             ./kraft-check.toml, which could be anyone's file.",
            &[SETTINGS],
            "If you trust the file, add --config kraft-check.toml.",
            None,
        ),
        SettingsWarning::VariableIgnored => texts(
            "An environment variable starts with KRAFT_CHECK_ but matches no setting.",
            &[VARIABLES, SETTINGS],
            "Correct or remove the variable. In Kubernetes, set enableServiceLinks: false if a service has this name.",
            None,
        ),
        SettingsWarning::ClusterRepeated => texts(
            "Two clusters of the config file have the same cluster id, so another cluster was never checked.",
            &[],
            "Correct the address of the copied table in the config file.",
            None,
        ),
        SettingsWarning::LoginBypassed => texts(
            "With -b, no cluster of the config file is selected, so its command-config doesn't apply.",
            &[SETTINGS],
            "Omit -b, or add --cluster NAME.",
            None,
        ),
        SettingsWarning::PauseWithoutUnit => texts(
            "A number without a unit means seconds, which is too short for this setting.",
            &[],
            "Add a unit, such as 72h or 14d.",
            None,
        ),
        SettingsWarning::Properties(kind) => of_properties(kind),
    }
}

fn of_properties(kind: PropertyWarning) -> Texts {
    match kind {
        PropertyWarning::CredentialsUnencrypted => texts(
            "kraft-check sends a password or token without TLS.",
            &[],
            "Use SASL_SSL for listeners and https for metrics endpoints. SCRAM protects the password even without TLS.",
            SASL,
        ),
        PropertyWarning::CommonNameUsed => texts(
            "The certificate of a node has no subjectAltName, so kraft-check compared its common \
             name (CN), as Kafka's clients do. Clients in other languages refuse such a \
             certificate.",
            &[CERTIFICATE_NAMES],
            "Issue a certificate that contains the host name as subjectAltName.",
            TLS,
        ),
        PropertyWarning::FileNotAscii => texts(
            "A password or path isn't ASCII, and the file has another encoding than Kafka's tools \
             expect: ISO-8859-1 for properties files, and UTF-8 for JAAS files.",
            &[],
            "In a properties file, write such characters as escapes, such as \\u00fc for \u{fc}. Save a JAAS file as UTF-8.",
            None,
        ),
        PropertyWarning::HostnameNotVerified => texts(
            "Host name verification is off, so another host could pose as a node.",
            &[],
            "Remove ssl.endpoint.identification.algorithm. Each certificate then needs the host name of its node.",
            TLS,
        ),
        PropertyWarning::PropertyNearMiss => texts(
            "kraft-check ignores an unknown property that resembles a known one.",
            &[],
            "Correct the name of the property as the message suggests.",
            TLS,
        ),
        PropertyWarning::PropertyNotHeeded => texts(
            "kraft-check doesn't support the value of a property.",
            &[],
            "Read in the message what kraft-check does instead. If that is wrong, change the property.",
            TLS,
        ),
        PropertyWarning::SecretFileReadable => texts(
            "Other users of this machine can read a file that contains a password.",
            &[],
            "Run chmod 600 on the file.",
            None,
        ),
        PropertyWarning::TlsNotAsWritten => texts(
            "kraft-check interprets a TLS setting differently than Kafka.",
            &[],
            "Change the setting as the message suggests. The cause can be the type of a store, a \
             protocol, a cipher suite or an unreadable certificate.",
            TLS,
        ),
    }
}
