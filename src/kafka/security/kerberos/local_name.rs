//! Applies `sasl.kerberos.principal.to.local.rules` as a broker does (`KerberosShortNamer.java`, `KerberosRule.java`).

use regex_lite::Regex;

use crate::kafka::security::java_regex::{JavaRegex, in_case};

pub const RULES: &str = "sasl.kerberos.principal.to.local.rules";

/// The number of names, the format, the condition, the replacement with its flag, and the case.
const RULE: &str = r"^RULE:\[(\d+):([^\]]*)\](?:\(([^)]*)\))?(?:s/([^/]*)/([^/]*)/(g)?)?/?([LU])?$";

/// The name of the user in ACLs. `None` if no rule applies, or if only Java can evaluate one.
pub(crate) fn local_name(principal: &str, rules: &str) -> Option<String> {
    let (names, realm) = principal.rsplit_once('@')?;
    let parts: Vec<&str> = [realm].into_iter().chain(names.split('/')).collect();
    let syntax = Regex::new(RULE).ok()?;
    for rule in rules.split(',').map(str::trim) {
        if rule == "DEFAULT" {
            return names.split('/').next().map(ToOwned::to_owned);
        }
        let rule = syntax.captures(rule)?;
        let group = |number| rule.get(number).map(|it| it.as_str());
        if group(1)?.parse() != Ok(parts.len() - 1) {
            continue;
        }
        let mut name = group(2)?.to_owned();
        for (index, part) in parts.iter().enumerate() {
            name = name.replace(&format!("${index}"), part);
        }
        if let Some(condition) = group(3)
            && !JavaRegex::new(condition)?.matches(&name)
        {
            continue;
        }
        if let Some((pattern, replacement)) = group(4).zip(group(5)) {
            let limit = if group(6).is_some() { usize::MAX } else { 1 };
            name = JavaRegex::new(pattern)?.replace(&name, replacement, limit)?;
        }
        return Some(in_case(name, group(7).unwrap_or_default()));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_rule_that_applies_names_the_user() {
        let rules = "RULE:[2:$1@$0](kafka@BANK.TEST)s/.*/node/,RULE:[1:$1@$0](.*@BANK.TEST)s/@.*///L,DEFAULT";
        for (principal, rules, name) in [
            ("SVC_KRAFT@BANK.TEST", rules, Some("svc_kraft")),
            ("kafka/k1@BANK.TEST", rules, Some("node")),
            ("Anna/admin@BANK.TEST", rules, Some("Anna")),
            ("a-b-c@X", "RULE:[1:$1]s/-//g/U", Some("ABC")),
            ("a-b-c@X", "RULE:[1:$1]s/-//", Some("ab-c")),
            ("anna@X", "RULE:[2:$1]", None),
            ("anna@X", r"RULE:[1:$1](\p{javaLowerCase}+),DEFAULT", None),
        ] {
            assert_eq!(local_name(principal, rules).as_deref(), name, "{principal} {rules}");
        }
    }
}
