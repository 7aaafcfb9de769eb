//! `--json`, which clap can't declare as a value of `--output`.

use std::ffi::OsString;

pub(crate) fn normalize(args: &[OsString]) -> Vec<OsString> {
    let mut args = args.to_vec();
    let flags = args.iter_mut().take_while(|arg| *arg != "--");
    for arg in flags.filter(|arg| *arg == "--json") {
        *arg = "--output=json".into();
    }
    args
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_is_only_a_flag_before_the_end_of_flags() {
        let args = ["explain", "--json", "--", "--json"].map(OsString::from);
        assert_eq!(normalize(&args), ["explain", "--output=json", "--", "--json"]);
    }
}
