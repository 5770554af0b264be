//! The planted mistakes run only after a change of their tests. But any change of the code can make a patch fail to apply.

use crate::repository::{files, root};
use std::process::Command;

#[test]
fn each_planted_mistake_applies() {
    let patches = files(&root().join("tests/mistakes"), ".patch");
    assert!(!patches.is_empty());

    for patch in patches {
        let mut command = Command::new("patch");
        command.args(["--dry-run", "--forward", "--batch", "--strip=1", "--input"]).arg(&patch);

        let Ok(ran) = command.current_dir(root()).output() else {
            return kraftlog_not_run::not_run!("the program `patch` is missing");
        };
        assert!(
            ran.status.success(),
            "make {} again: {}",
            patch.display(),
            String::from_utf8_lossy(&ran.stdout)
        );
    }
}
