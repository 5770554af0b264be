//! The commands under the settings of a process and of a mount: the umask, limits on files and threads, and a volatile overlay.

use super::restore::lost_controller;
use super::support::{DYNAMIC, ID, Place, Ran, kraftlog};
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::process::Command;

/// Runs the binary after a line of the shell, such as `umask 002`. Its temporary files are in `tmp`.
pub(crate) fn run_after(place: &Place, setting: &str, args: &str) -> Ran {
    run_in(Command::new("sh"), place, setting, args)
}

fn run_in(mut shell: Command, place: &Place, setting: &str, args: &str) -> Ran {
    std::fs::create_dir_all(place.path("tmp")).unwrap();

    shell.args(["-c", &format!("{setting} && exec \"$0\" {args}")]).arg(kraftlog().get_program());
    shell.current_dir(place.root.path()).env("TMPDIR", place.path("tmp")).output().unwrap().into()
}

fn succeeded(ran: Ran) {
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
}

/// The modes of the files whose path begins with `start`.
fn file_modes(place: &Place, start: &str) -> BTreeMap<String, u32> {
    let files =
        place.tree().into_iter().filter(|(name, _)| name.starts_with(start) && place.path(name).is_file());
    let modes: BTreeMap<_, _> = files.map(|(name, (mode, _))| (name, mode)).collect();

    assert!(!modes.is_empty(), "no file in {start}");
    modes
}

/// Kafka 4.4.0 creates its files with 666 and its folders with 777, before the umask. Ours differ where there are records.
fn has_usual_modes(place: &Place, dir: &str, umask: u32) {
    assert_eq!(place.tree()[&format!("{dir}/__cluster_metadata-0")].0, 0o770 & !umask, "{dir}");

    for (name, mode) in file_modes(place, dir) {
        let expected = if name.ends_with(".log") || name.ends_with("bootstrap.checkpoint") {
            0o660
        } else if name.ends_with(".checkpoint") {
            0o440
        } else {
            0o666
        };
        assert_eq!(mode, expected & !umask, "{name} with the umask {umask:o}");
    }
}

/// With `umask 002`, the group could not write `meta.properties`.
#[test]
fn the_umask_decides_the_modes_of_a_format_a_log_and_a_restore() {
    for umask in [0o002, 0o077] {
        let setting = format!("umask {umask:o}");

        let place = Place::new(DYNAMIC);
        succeeded(run_after(&place, &setting, &format!("format -c F -t {ID} --standalone")));
        has_usual_modes(&place, "d1", umask);

        succeeded(run_after(&place, &setting, "demo --dir log --records 1000 --tasks 2"));
        has_usual_modes(&place, "log", umask);

        let place = lost_controller();
        succeeded(run_after(&place, &setting, "restore -c F --from broker --yes"));
        has_usual_modes(&place, "d1", umask);
    }
}

#[test]
fn no_umask_opens_a_backup_to_others() {
    let place = lost_controller();
    if !cfg!(feature = "observe") {
        return kraftlog_not_run::not_run!("this build has no backups");
    }

    succeeded(run_after(&place, "umask 000", "backup broker --to store"));
    for (name, mode) in file_modes(&place, "store") {
        assert_eq!(mode, 0o600, "{name}");
    }
}

#[test]
fn a_repair_keeps_old_modes_and_private_bytes_and_gives_a_new_file_the_umask() {
    for umask in [0o002, 0o077] {
        let place = Place::new(DYNAMIC);
        place.unpack("quorum-4.4.0/c2-stopped-voter", "d1");
        let (missing, damaged) =
            ("d1/__cluster_metadata-0/partition.metadata", "d1/__cluster_metadata-0/leader-epoch-checkpoint");
        std::fs::remove_file(place.path(missing)).unwrap();
        place.write(damaged, "damage");
        let old_mode = place.tree()[damaged].0;

        succeeded(run_after(&place, &format!("umask {umask:o}"), "repair d1 --yes"));
        assert_ne!(place.read(damaged), b"damage");
        assert_eq!(place.tree()[damaged].0, old_mode);
        assert_eq!(place.tree()[missing].0, 0o666 & !umask);

        for (name, mode) in file_modes(&place, "d1/__cluster_metadata-0/kraftlog.repair-") {
            assert_eq!(mode, 0o600, "{name}");
        }
    }
}

/// SIGXFSZ ended the program without a word, and a part of an archive stayed in the temporary directory.
#[test]
fn a_limit_on_the_size_of_files_is_named_and_leaves_no_temporary_file() {
    let mut commands = vec!["restore -c F --from broker --yes", "demo --records 1000 --tasks 2", "man pages"];
    if cfg!(feature = "observe") {
        commands.push("backup broker --to store");
    }

    for args in commands {
        let place = lost_controller();
        run_after(&place, "ulimit -f 1", args).expect(3, "ulimit -f");
        assert_eq!(std::fs::read_dir(place.path("tmp")).unwrap().count(), 0, "{args}");

        succeeded(run_after(&place, "ulimit -f unlimited", args));
    }

    run_after(&lost_controller(), "ulimit -f 1", "dump broker > text").expect(3, "File too large");
}

/// Some commands panicked.
#[cfg(target_os = "linux")]
#[test]
fn a_limit_on_threads_is_an_error_of_the_machine() {
    /// The limit counts all threads of a user, so no other process may have this one.
    const USER: u32 = 61_999;
    const THREADS_MAX: usize = 30;

    let place = Place::new(DYNAMIC);
    place.unpack(super::restore::BROKER, "broker");
    let with_threads = |threads: usize, args: &str| {
        let mut shell = Command::new("setpriv");
        shell.args([format!("--reuid={USER}"), format!("--regid={USER}")]).args(["--clear-groups", "sh"]);
        run_in(shell, &place, &format!("ulimit -p {threads} 2>&- || ulimit -u {threads}"), args)
    };

    let prepared = place.shell(&format!("command -v setpriv && mkdir tmp && chown -R {USER} ."));
    if prepared.code != 0 || with_threads(THREADS_MAX, "--version").code != 0 {
        return kraftlog_not_run::not_run!("the binary cannot run as another user: {}", prepared.err);
    }

    let mut commands = vec!["check-start -c F --for kraftlog", "demo --records 1000 --tasks 4"];
    if cfg!(feature = "observe") {
        commands.push("backup broker --to store");
    }
    for args in commands {
        let mut runs = (1..=THREADS_MAX).map(|threads| with_threads(threads, args));
        let refused = runs.by_ref().take_while(|ran| ran.code != 0).inspect(|ran| {
            assert!(ran.err.contains("temporarily unavailable"), "{args}: {}{}", ran.out, ran.err);
            assert!(!ran.err.contains("panicked"), "{args}: {}", ran.err);
        });
        assert!((1..THREADS_MAX).contains(&refused.count()), "{args}");
    }
}

/// Each sync succeeds at once there, so the disk seemed to be very good.
#[cfg(target_os = "linux")]
#[test]
fn a_volatile_overlay_is_a_finding_of_bench() {
    let bench_with = |options: &str| {
        let mount = format!(
            "mkdir layers merged && mount -t tmpfs -o size=1m none layers && mkdir layers/l layers/u layers/w && \
             mount -t overlay -o lowerdir=layers/l,upperdir=layers/u,workdir=layers/w{options} none merged && echo mounted"
        );
        let mut shell = Command::new("sh");
        shell.args(["-c", "exec unshare --mount sh \"$@\"", "sh"]);
        run_in(shell, &Place::empty(), &mount, "bench merged")
    };

    let volatile = bench_with(",volatile");
    if !volatile.out.contains("mounted") {
        return kraftlog_not_run::not_run!("no overlay can be mounted: {}", volatile.err);
    }
    volatile.expect(1, "merged is on an overlay with the mount option `volatile`");

    // Another overlay passes this check, and is then too small for a measurement.
    let other = bench_with("");
    assert!(other.err.contains("MiB are free"), "{}", other.err);
}

/// Runs `check-start` on a formatted node after these commands, whose mounts end with it. `None` if they are not possible here.
fn check_start_after_mounts(commands: &str) -> Option<Ran> {
    let place = Place::new(super::support::STATIC);
    succeeded(place.format(&[]));

    let mut shell = Command::new("sh");
    shell.args(["-c", "exec unshare -rm sh \"$@\"", "sh"]);
    let ran =
        run_in(shell, &place, &format!("{commands} && echo mounted"), "check-start -c F --for kraftlog");
    if !ran.out.contains("mounted\n") {
        kraftlog_not_run::not_run!("nothing can be mounted: {}", ran.err);
        return None;
    }
    Some(ran)
}

/// The check said "would start", and the start failed with "No space left on device".
#[test]
fn a_disk_without_a_free_inode_is_full() {
    for (inodes, then, code, text) in [
        (30, "true", 1, "only 0 free inodes"),
        (30, "rm d1/other-*", 0, "free inodes"),
        // This means that there is no limit.
        (0, "true", 0, "would start"),
    ] {
        let commands = format!(
            "mv d1 saved && mkdir d1 && mount -t tmpfs -o nr_inodes={inodes},size=1g none d1 && cp -r saved/. d1 && \
             (touch $(seq -f d1/other-%g 30) 2>&-; {then})"
        );
        let Some(ran) = check_start_after_mounts(&commands) else { return };
        ran.expect(code, text);
    }
}

/// The check said "would start", and the start failed with "Device or resource busy".
#[test]
fn a_mounted_identity_stops_only_a_start_that_must_replace_it() {
    let without_id = "sed -i /directory.id/d d1/meta.properties";
    let mount = "mount --bind d1/meta.properties d1/meta.properties";

    for (commands, code, text) in [
        (format!("{without_id} && {mount}"), 1, "mount its directory instead"),
        (format!("{without_id} && mount --bind d1 d1"), 0, "would start"),
        (mount.to_owned(), 0, "would start"),
    ] {
        let Some(ran) = check_start_after_mounts(&commands) else { return };
        ran.expect(code, text);
    }
}

/// `dump` ended with "Resource temporarily unavailable" under a program that had made its pipe non-blocking.
#[test]
fn a_full_pipe_that_does_not_block_gets_all_output() {
    let place = Place::empty();
    place.unpack(super::restore::BROKER, "node");

    let mut commands = vec![&["dump", "node"][..], &["history", "node"]];
    if cfg!(feature = "observe") {
        commands.push(&["backup", "node", "--to", "-"]);
    }
    for args in commands {
        let (mut reader, mut writer) = std::io::pipe().unwrap();
        rustix::io::ioctl_fionbio(&writer, true).unwrap();
        let filler: usize = std::iter::from_fn(|| writer.write(&[0; 4096]).ok()).sum();

        let mut waiting = place.command(args).stdout(writer).spawn().unwrap();
        // Meanwhile, the first one reaches its output.
        let expected = place.command(args).output().unwrap().stdout;
        std::thread::sleep(std::time::Duration::from_millis(200));

        let mut bytes = Vec::new();
        reader.read_to_end(&mut bytes).unwrap();
        assert!(waiting.wait().unwrap().success(), "{args:?}");
        assert!(bytes[filler..] == expected, "{args:?}");
    }
}
