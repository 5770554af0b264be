//! The exit status and the advice for each error of `verify` and `repair`.

use crate::base::exit::{Exit, Failure, next_step};
use kraftlog_codecs::names;
use kraftlog_io::{IoError, IoErrorKind, LockError, Op};
use kraftlog_tools::repair::RepairError;
use kraftlog_tools::verify::VerifyError;
use rustix::process::{Resource, getrlimit};

pub(crate) fn of_verify(error: VerifyError) -> Failure {
    let hint = matches!(error, VerifyError::Locked(_)).then(|| "or add --live to read beside it".to_owned());
    of_repair(error.into()).with(hint)
}

pub(crate) fn of_repair(error: RepairError) -> Failure {
    let refusal = |hint: &str| Failure::of(Exit::REFUSED, error.name(), &error).with([hint.to_owned()]);
    match &error {
        RepairError::Locked(LockError::Locked { path, .. }) => {
            Failure::of(Exit::LOCKED, error.name(), &error)
                .with([format!("it holds {}", path.join(names::LOCK).display())])
        }
        RepairError::Io(cause) => of_io(cause),
        RepairError::Interrupted(cause) => Failure::of(Exit::IO, error.name(), &error).with(next_step(cause)),
        RepairError::WrongKeepDir { .. } | RepairError::NothingToUndo { .. } => {
            refusal("nothing was changed; the option is --keep-in DIR")
        }
        RepairError::IdentityUnknown { .. } => {
            refusal("nothing was changed; the options are -c FILE, and --cluster-id ID or --from COPY")
        }
        RepairError::WrongKind(_) => {
            refusal("no repair changes it; `kraftlog verify` checks it, and says what helps")
        }
        _ => refusal("nothing was changed"),
    }
}

fn of_io(error: &IoError) -> Failure {
    let (name, hint) = match error.kind() {
        IoErrorKind::PermissionDenied => ("PermissionDenied", next_step(error)),
        IoErrorKind::NoSpace => ("NoSpace", next_step(error)),
        IoErrorKind::TooManyOpenFiles => {
            let limit = getrlimit(Resource::Nofile).current;
            ("TooManyOpenFiles", limit.map(|limit| format!("the limit is {limit} open files; raise it with `ulimit -n`")))
        }
        IoErrorKind::Failed if error.op == Op::Read => {
            ("IoError", Some("if the disk has bad sectors, copy the files to another one with ddrescue, and repair them there".to_owned()))
        }
        _ => ("IoError", next_step(error)),
    };
    Failure::of(Exit::IO, name, error).with(hint)
}
