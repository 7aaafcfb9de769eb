//! Flags that other tools have taught people, and that clap can't declare.

use std::ffi::OsString;

/// `--json` is a value of `--output`. `--color` takes the next word only if that is one of its values.
pub(crate) fn normalize(args: &[OsString]) -> Vec<OsString> {
    let end_of_flags = args.iter().position(|arg| arg == "--").unwrap_or(args.len());
    let mut args = args.to_vec();
    for index in 1..end_of_flags {
        let has_choice = args
            .get(index + 1)
            .is_some_and(|next| next == "auto" || next == "always" || next == "never");
        match args.get_mut(index) {
            Some(arg) if arg == "--json" => *arg = "--output=json".into(),
            Some(arg) if arg == "--color" && !has_choice => *arg = "--color=always".into(),
            _ => {}
        }
    }
    args
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_spellings_become_the_one_of_the_parser() {
        assert_eq!(normalized("stage finalized --json"), "stage finalized --output=json");
        assert_eq!(
            normalized("--color status --color never"),
            "--color=always status --color never"
        );
        assert_eq!(normalized("explain -- --json"), "explain -- --json");
    }

    fn normalized(line: &str) -> String {
        let args: Vec<OsString> = ["kraft-check"]
            .into_iter()
            .chain(line.split(' '))
            .map(OsString::from)
            .collect();
        normalize(&args)[1..].join(" ".as_ref()).into_string().expect("text")
    }
}
