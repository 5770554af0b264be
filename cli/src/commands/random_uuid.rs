//! `random-uuid`: prints a random id for a cluster. It never begins with a dash and is never reserved.

use crate::base::exit::{Exit, Failure};
use crate::base::machine::machine;
use crate::base::output::Output;
use kraftlog_codecs::uuid::Uuid;
use serde::Serialize;

#[derive(Serialize)]
struct IdView {
    id: String,
}

pub(crate) fn run(out: &mut Output) -> Result<Exit, Failure> {
    let machine = machine()?;
    let id = Uuid::random(|| machine.random()).to_string();

    out.line(&id)?;
    out.object(&IdView { id })?;
    Ok(Exit::SOUND)
}
