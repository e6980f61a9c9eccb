//! Tests a driver against the protocol's rules, with two machines that join no cluster.

use std::hash::{BuildHasher, RandomState};
use std::time::Instant;

use serde_json::{Value, json};
use wheelhouse_kinds::fleet::node_group::DEFAULT_DISK_GIB;

use super::program::Program;
use super::protocol::{Description, Note, State};

/// Breaks a driver that pastes user data into a shell command, XML or HCL.
const USER_DATA: &str = "#cloud-config\n# ' \" ` $( ${ %{ <a & ]]> \\\n{}\n";

type Verdict = Result<(), String>;

/// Reports each rule, with the reason if it is broken. Deletes the machines that it creates.
pub async fn check(program: &Program, mut report: impl FnMut(&'static str, Result<(), String>)) {
    let described = program.describe().await.map_err(|error| error.to_string());
    report("describe prints a valid description", described.clone().map(drop));
    let listed = program.list().await.map(drop).map_err(|error| error.to_string());
    report("list prints an array of machines", listed.clone());
    let (Ok(description), Ok(())) = (described, listed) else { return };

    let mut note = sample(&description);
    let other = Note { ordinal: 10, ..note.clone() };
    let image = description.images.first().map_or("", String::as_str);
    let request = |note: &Note| note.create_request(image, DEFAULT_DISK_GIB, USER_DATA);
    let name = json!({"name": note.name()});
    let started = Instant::now();
    let created = change(program, "create", &request(&note), &note, Some(State::Running)).await;
    let mut impatient = program.clone();
    impatient.timeout = Some(started.elapsed() / 2);
    report("create adds a running machine with its note", created.clone());
    if created.is_ok() {
        let repeated = request(&Note { launched: 1, ..note.clone() });
        report("create succeeds and changes nothing if the name exists", change(program, "create", &repeated, &note, Some(State::Running)).await);
        if description.has("console") {
            report("console prints text", program.console(&note.name()).await.map(drop).map_err(|error| error.to_string()));
        }
        if description.has("stop") {
            for rule in ["stop switches the machine off and stores the note", "stop stores the note of a stopped machine"] {
                note.launched += 1;
                report(rule, change(program, "stop", &note.stop_request(), &note, Some(State::Stopped)).await);
            }
            for rule in ["start switches the machine on", "start succeeds if the machine runs"] {
                report(rule, change(program, "start", &name, &note, Some(State::Running)).await);
            }
        }
        // It may be interrupted at any step, or finish.
        let _ = impatient.change("create", &request(&other)).await;
        report("delete removes what an interrupted create left", change(program, "delete", &json!({"name": other.name()}), &other, None).await);
        let mut spared = expect(program, &note, Some(State::Running)).await;
        // The first machine's name is a prefix of the other's, so each direction can fail by itself.
        spared = spared.and(change(program, "create", &request(&other), &other, Some(State::Running)).await);
        report("delete removes the machine", change(program, "delete", &name, &note, None).await);
        spared = spared.and(expect(program, &other, Some(State::Running)).await);
        let removed = change(program, "delete", &json!({"name": other.name()}), &other, None).await;
        report("delete leaves other machines alone", spared.and(removed));
    } else {
        report("delete removes the machine", change(program, "delete", &name, &note, None).await);
    }
    report("delete succeeds if the machine is gone", change(program, "delete", &name, &note, None).await);
}

/// A note that no controller takes for its own, and that is as long as a real one.
fn sample(description: &Description) -> Note {
    Note {
        service: "check ".repeat(20),
        uid: RandomState::new().hash_one(0).to_string(),
        ordinal: 1,
        instance_type: description.types.first().map(|kind| kind.name.clone()).unwrap_or_default(),
        zone: description.zones.first().cloned().unwrap_or_default(),
        ..Note::default()
    }
}

async fn change(program: &Program, verb: &str, input: &Value, note: &Note, state: Option<State>) -> Verdict {
    program.change(verb, input).await.map_err(|error| format!("{}: {error}", note.name()))?;
    expect(program, note, state).await
}

/// A `state` of `None` expects that the machine is not listed.
async fn expect(program: &Program, note: &Note, state: Option<State>) -> Verdict {
    let name = note.name();
    let machines = program.list().await.map_err(|error| format!("{name}: {error}"))?;
    match machines.iter().find(|machine| machine.name == name) {
        None if state.is_some() => Err(format!("`list` lacks {name}")),
        Some(machine) if Some(machine.state) != state => Err(format!("`list` shows {name} as {:?}", machine.state).to_lowercase()),
        Some(machine) if machine.note != note.encode() => Err(format!("`list` shows {name} with a wrong note")),
        _ => Ok(()),
    }
}
