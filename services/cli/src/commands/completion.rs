//! Shell completion.

pub mod names;

use clap::CommandFactory;
use clap_complete::Shell;

use crate::args::Args;
use crate::output;

// Each hook asks this program for names, and otherwise falls back to the completion that clap generates.

/// Splits the line itself, because `COMP_WORDS` also splits at `:` and `=`.
const BASH_HOOK: &str = r#"
_wheelhouse_names() {
    local line=${COMP_LINE:0:COMP_POINT} words name
    read -ra words <<< "${line% *}"
    COMPREPLY=()
    if [[ $2 != -* ]]; then
        while IFS= read -r name; do
            [[ $name == "$2"* ]] && COMPREPLY+=("$(printf %q "$name")")
        done < <("$1" __names "${words[@]:1}" 2>/dev/null)
    fi
    ((${#COMPREPLY[@]})) || _wheelhouse "$@"
}
complete -F _wheelhouse_names -o bashdefault -o default wheelhouse
"#;

const ZSH_HOOK: &str = r#"
_wheelhouse_names() {
    local -a names
    [[ $PREFIX == -* ]] || names=(${(f)"$($words[1] __names ${words[2,CURRENT-1]} 2>/dev/null)"})
    compadd -a names || _wheelhouse "$@"
}
compdef _wheelhouse_names wheelhouse
"#;

const FISH_HOOK: &str = "complete -c wheelhouse -a '(wheelhouse __names (commandline -opc)[2..] 2>/dev/null)'\n";

pub fn print(shell: Shell) {
    // clap panics if it cannot write, as in `| head`.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Args::command(), "wheelhouse", &mut script);
    output::print_text(&String::from_utf8_lossy(&script));
    output::print_text(match shell {
        Shell::Bash => BASH_HOOK,
        Shell::Zsh => ZSH_HOOK,
        Shell::Fish => FISH_HOOK,
        _ => "",
    });
}
