//! Plays the conformance tests of the CEL specification: the folder `tests/simple/testdata` of <https://github.com/google/cel-spec>.
//!
//! Prints each failure and the totals; with `--verbose`, also each test that does not apply. Exits with 1 if a test fails, 2 on bad input.

mod convert;
mod differences;
mod textproto;

use std::collections::BTreeMap;
use std::error::Error;
use std::process::ExitCode;

use wheelhouse_cel::check::{Environment, check};
use wheelhouse_cel::{Bindings, Budget, Program, Value};

use textproto::Node;

enum NotPassed {
    Failed(String),
    NotApplicable(&'static str),
}

const NEEDS_PROTOBUF: NotPassed = NotPassed::NotApplicable("needs protobuf messages or enums");

fn main() -> ExitCode {
    let (flags, folders): (Vec<_>, Vec<_>) = std::env::args().skip(1).partition(|arg| arg == "--verbose");
    let [folder] = folders.as_slice() else {
        eprintln!("usage: conformance FOLDER [--verbose]");
        return ExitCode::from(2);
    };
    play_folder(folder, !flags.is_empty()).unwrap_or_else(|error| {
        eprintln!("cannot play {folder}: {error}");
        ExitCode::from(2)
    })
}

fn play_folder(folder: &str, verbose: bool) -> Result<ExitCode, Box<dyn Error>> {
    let mut passed = 0;
    let mut failed = 0;
    let mut skipped: BTreeMap<&str, usize> = BTreeMap::new();
    for (name, test) in read_tests(folder)? {
        let source = test.get("expr").text();
        match (applies(&name, test).and_then(|()| play(test)), differences::reason(&name)) {
            (Ok(()), _) => passed += 1,
            (Err(NotPassed::Failed(reason)), None) => {
                failed += 1;
                println!("FAILED {name}: {source:?}: {reason}");
            }
            (Err(NotPassed::NotApplicable(reason)), _) | (_, Some(reason)) => {
                *skipped.entry(reason).or_default() += 1;
                if verbose {
                    println!("not applicable {name}: {source:?}: {reason}");
                }
            }
        }
    }
    println!("{passed} passed, {failed} failed, {} not applicable", skipped.values().sum::<usize>());
    for (reason, count) in skipped {
        println!("{count:5} {reason}");
    }
    Ok(ExitCode::from(u8::from(failed > 0)))
}

/// The tests, named `file/section/test`.
fn read_tests(folder: &str) -> Result<Vec<(String, &'static Node)>, Box<dyn Error>> {
    let mut tests = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        let Some(stem) = path.file_name().and_then(|name| name.to_str()?.strip_suffix(".textproto")) else { continue };
        let file = textproto::parse(&std::fs::read_to_string(&path)?).map_err(|error| format!("{}: {error}", path.display()))?;
        // Type values need static names.
        for section in Box::leak(Box::new(file)).all("section") {
            tests.extend(section.all("test").map(|test| (format!("{stem}/{}/{}", section.get("name").text(), test.get("name").text()), test)));
        }
    }
    tests.sort_by(|(a, _), (b, _)| a.cmp(b));
    if tests.is_empty() { Err("no tests in .textproto files".into()) } else { Ok(tests) }
}

fn applies(name: &str, test: &Node) -> Result<(), NotPassed> {
    let source = test.get("expr").text();
    let container = test.get("container").text();
    let messages = ["TestAllTypes", "TestRequired", "GlobalEnum", "Value{", "Struct{", "Any{", "Duration{", "Timestamp{", "Empty{", "FieldMask{"];
    if ["math_ext/", "encoders_ext/", "block_ext/"].iter().any(|file| name.starts_with(file)) {
        Err(NotPassed::NotApplicable("Kubernetes does not enable the math, encoders and block extensions"))
    } else if messages.iter().any(|message| source.contains(message)) {
        Err(NEEDS_PROTOBUF)
    } else if name.starts_with("namespace/") && !container.is_empty() || test.all("type_env").any(|declaration| declaration.has("function")) {
        Err(NotPassed::NotApplicable("needs a container or custom functions, which Kubernetes does not have"))
    } else {
        Ok(())
    }
}

fn play(test: &'static Node) -> Result<(), NotPassed> {
    let mut bindings = Bindings::default();
    for binding in test.all("bindings") {
        bindings = bindings.with(binding.get("key").text(), convert::value(binding.get("value").get("value")).ok_or(NEEDS_PROTOBUF)?);
    }
    let expects_error = test.has("eval_error") || test.has("any_eval_errors");
    let expected = test.all("value").chain(test.get("typed_result").all("result")).next();
    let expected = expected.map_or(Some(Value::Bool(true)), convert::value).ok_or(NEEDS_PROTOBUF)?;
    let program = compile(test, expects_error)?;
    if test.get("check_only").text() == "true" {
        return Ok(());
    }
    match program.run(&bindings, &mut Budget::new(Budget::EXPRESSION)) {
        // The specification leaves the wording of errors open.
        Err(_) if expects_error => Ok(()),
        Ok(found) if expects_error => Err(NotPassed::Failed(format!("expected an error, got {found:?}"))),
        // Unlike `==` in CEL, this tells 1 from 1.0 and takes NaN as equal to itself.
        Ok(found) if format!("{found:?}") == format!("{expected:?}") => Ok(()),
        found => Err(NotPassed::Failed(format!("expected {expected:?}, got {found:?}"))),
    }
}

fn compile(test: &Node, expects_error: bool) -> Result<Program, NotPassed> {
    let source = test.get("expr").text();
    let unchecked = || Program::compile(source).map_err(|error| NotPassed::Failed(error.to_string()));
    if test.get("disable_check").text() == "true" {
        return unchecked();
    }
    let mut environment = Environment::default().with_bind();
    for declaration in test.all("type_env") {
        let of = convert::declared_type(declaration.get("ident").get("type")).ok_or(NEEDS_PROTOBUF)?;
        environment = environment.with(declaration.get("name").text(), of);
    }
    let deduced = test.get("typed_result").all("deduced_type").next().map(|of| convert::declared_type(of).ok_or(NEEDS_PROTOBUF)).transpose()?;
    match (check(source, &environment), deduced) {
        (Ok(checked), Some(deduced)) if checked.result.to_string() != deduced.to_string() => {
            Err(NotPassed::Failed(format!("expected the type {deduced}, got {}", checked.result)))
        }
        (Ok(checked), _) => Ok(checked.program),
        // Kubernetes refuses literals of mixed types and invalid literal arguments. Their evaluation is still tested.
        (Err(error), None) if expects_error || error.contains("expected type '") => unchecked(),
        (Err(error), _) => Err(NotPassed::Failed(error)),
    }
}
