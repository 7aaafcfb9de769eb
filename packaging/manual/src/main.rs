//! `kraft-check-manual FOLDER`: writes the man pages to `FOLDER/man`, and completions for bash, fish and zsh to
//! `FOLDER/completions`.

use std::path::PathBuf;
use std::{env, fs, io};

use clap_complete::{Generator, Shell};

const NAME: &str = "kraft-check";

fn main() -> io::Result<()> {
    let folder = PathBuf::from(env::args_os().nth(1).expect("the folder to write to"));
    let man = folder.join("man");
    let completions = folder.join("completions");
    fs::create_dir_all(&man)?;
    fs::create_dir_all(&completions)?;
    let mut command = kraft_check::cli::grammar().disable_help_subcommand(true);
    command.build();
    for shell in [Shell::Bash, Shell::Fish, Shell::Zsh] {
        fs::write(
            completions.join(shell.file_name(NAME)),
            kraft_check::cli::completions(shell),
        )?;
    }
    clap_mangen::generate_to(command, man)
}
