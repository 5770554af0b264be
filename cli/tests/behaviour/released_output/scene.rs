//! The directory and the environment in which the commands of a transcript run. They are the same for each user and machine.

use crate::backup::{RECIPIENT, SECRET};
use crate::observe::quorum::resume;
use crate::support::{DYNAMIC, ID, Place, Ran, TWO_DIRS, binary};
use kraftlog_tests::fixtures;
use kraftlog_tests::leader::OnlyVoter;
use std::os::unix::fs::{chown, symlink};
use std::process::Command;

const NOBODY: u32 = 65534;

/// Shell functions for the transcripts.
const PRELUDE: &str = r#"
umask 022
# unpack FIXTURE DIR
unpack() { mkdir -p "$2"; tar -xzof "$FIXTURES/$1.tar.gz" -C "$2"; }
# released NAME: what 0.1.1 has stored.
released() { unpack "earlier-versions/461a6c0-$1" .; }
# sound DIR: a real node with five topics. `older` is the same node one run earlier, and `damaged` has a wrong byte in its last segment.
sound() { unpack single-node-4.4.0/three-runs "$1"; }
older() { unpack single-node-4.4.0/two-runs "$1"; }
damaged() { sound "$1"; printf '\252' | dd of="$1/$PART/00000000000000000142.log" bs=1 seek=3600 conv=notrunc; }
"#;

pub(super) struct Scene {
    leader: Option<OnlyVoter>,
    place: Place,
}

impl Scene {
    /// `F` configures a controller in `d1`, and `server.properties` a node with both roles in `node`. `key` decrypts backups.
    pub(super) fn new() -> Scene {
        let place = Place::new(DYNAMIC);
        place.write("server.properties", TWO_DIRS.replace("d1,d2", "node"));
        place.write("key", SECRET);

        for dir in ["bin", "tmp"] {
            std::fs::create_dir(place.path(dir)).unwrap();
        }
        symlink(binary(), place.path("bin/kraftlog")).unwrap();

        // A restore prints one more step if its files would belong to root.
        if rustix::process::geteuid().is_root() {
            chown(place.root.path(), Some(NOBODY), None).expect("root can give a directory away");
        }

        Scene { leader: None, place }
    }

    /// Starts the stored quorum in `dir`, and replaces `F` by its configuration.
    pub(super) fn lead(&mut self, dir: &str) {
        self.leader = Some(resume(&self.place, dir));
    }

    /// Runs a line with `sh`. In its output, `[ROOT]` stands for the directory.
    pub(super) fn run(&self, line: &str) -> Ran {
        let root = self.place.root.path().canonicalize().unwrap();
        let root = root.to_str().unwrap();

        let mut command = Command::new("sh");
        command.args(["-ec", &format!("{PRELUDE}{line}")]).current_dir(root).env_clear();
        command.env("PATH", format!("{root}/bin:{}", std::env::var("PATH").unwrap()));
        command.env("TMPDIR", format!("{root}/tmp")).env("TZ", "UTC");
        command.env("FIXTURES", fixtures::root()).env("DISK", env!("CARGO_TARGET_TMPDIR"));
        command.envs([("ID", ID), ("PART", fixtures::PART_DIR), ("RECIPIENT", RECIPIENT)]);

        let Ran { code, out, err } = command.output().unwrap().into();
        Ran { code, out: out.replace(root, "[ROOT]"), err: err.replace(root, "[ROOT]") }
    }
}
