//! Applies `ssl.principal.mapping.rules` as a node does (`SslPrincipalMapper.java`).

use regex_lite::Regex;

use crate::kafka::security::java_regex::{JavaRegex, in_case};

pub const MAPPING_RULES: &str = "ssl.principal.mapping.rules";

/// One entry of the list: `DEFAULT`, nothing, or a rule with its pattern, its replacement and its case.
const ENTRY: &str = r"^\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))?\s*(?:,|$)";

pub struct MappingRules(Vec<Rule>);

enum Rule {
    Default,
    Replace {
        pattern: JavaRegex,
        replacement: String,
        case: String,
    },
}

/// Why a text gives no result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unmapped {
    /// Kafka refuses the text, or the login.
    Refused,
    /// Only Java can evaluate a rule.
    Unknown,
}

impl MappingRules {
    pub fn parse(text: &str) -> Result<Self, Unmapped> {
        let syntax = Regex::new(ENTRY).map_err(|_| Unmapped::Unknown)?;
        let mut rules = Vec::new();
        let mut rest = text;
        while !rest.is_empty() {
            let entry = syntax.captures(rest).ok_or(Unmapped::Refused)?;
            let group = |number| entry.get(number).map(|it| it.as_str());
            if group(1).is_some() {
                rules.push(Rule::Default);
            } else if let Some(pattern) = group(2) {
                rules.push(Rule::Replace {
                    pattern: JavaRegex::new(pattern).ok_or(Unmapped::Unknown)?,
                    replacement: group(3).unwrap_or_default().to_owned(),
                    case: group(4).unwrap_or_default().to_owned(),
                });
            }
            rest = group(0).and_then(|it| rest.strip_prefix(it)).unwrap_or_default();
        }
        Ok(Self(rules))
    }

    /// The name of the user in ACLs.
    pub fn name(&self, subject: &str) -> Result<String, Unmapped> {
        for rule in &self.0 {
            match rule {
                Rule::Default => return Ok(subject.to_owned()),
                Rule::Replace {
                    pattern,
                    replacement,
                    case,
                } if pattern.matches(subject) => {
                    // Kafka escapes some dollar signs once more.
                    let name = pattern
                        .replace(subject, replacement, usize::MAX)
                        .filter(|_| !replacement.contains("\\$"));
                    return Ok(in_case(name.ok_or(Unmapped::Unknown)?, case));
                }
                Rule::Replace { .. } => {}
            }
        }
        Err(Unmapped::Refused)
    }
}
