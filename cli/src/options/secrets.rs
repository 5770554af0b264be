//! The option of all commands that print configs or credentials.

use crate::base::secrets::Secrets;
use clap::Args;

#[derive(Args, Clone, Copy)]
pub(crate) struct SecretArgs {
    /// Also print passwords and keys.
    #[arg(long)]
    show_secrets: bool,
}

impl SecretArgs {
    pub(crate) fn get(self) -> Secrets {
        if self.show_secrets { Secrets::Shown } else { Secrets::Hidden }
    }
}
