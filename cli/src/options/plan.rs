//! `--plan`: binds the command that a plan prints to that plan.

use crate::base::exit::{Exit, Failure};
use clap::Args;
use kraftlog_tools::PlanId;

#[derive(Args, Clone, Copy)]
pub(crate) struct PlanArg {
    /// Do only what the plan with this id has shown. The command that a plan prints has it.
    #[arg(long = "plan", id = "plan", value_name = "ID")]
    pub(crate) id: Option<PlanId>,
}

impl PlanArg {
    /// Refuses unless `now` is the plan that was read. `command` prints the new one.
    pub(crate) fn check(self, now: PlanId, command: impl FnOnce() -> String) -> Result<(), Failure> {
        match self.id {
            Some(read) if read != now => {
                Err(changed(read).with(["read the new plan:".to_owned(), command()]))
            }
            _ => Ok(()),
        }
    }
}

/// The words of this option in a printed command.
pub(crate) fn words(id: PlanId) -> String {
    format!("--plan {id}")
}

/// The refusal of a plan that is not the one that was read.
pub(crate) fn changed(read: PlanId) -> Failure {
    let sentence =
        format!("this command would no longer do what the plan {read} has shown; nothing was changed");
    Failure::new(Exit::REFUSED, "PlanChanged", sentence)
}
