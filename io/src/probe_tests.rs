use super::*;
use BackendChoice::{Auto, Portable, Uring};
use std::io;
use std::sync::Arc;

fn file_system(uring_is_faster: Option<bool>) -> FileSystem {
    FileSystem { magic: 1, name: "somefs", uring_is_faster, overwrites_blocks: false, ignores_syncs: false }
}

#[test]
fn auto_uses_portable_and_reports_every_reason() {
    for (refusal, words) in [
        (UringRefusal::NotBuilt, "feature `uring`"),
        (UringRefusal::Forbidden, "kernel.io_uring_disabled"),
        (UringRefusal::Denied { operation: "FSYNC" }, "denies the operation IORING_OP_FSYNC"),
        (UringRefusal::NoKernelSupport, "kernel has no io_uring"),
        (UringRefusal::NoMemory, "ulimit -l"),
        (UringRefusal::TooOld, "Linux 5.6"),
        (UringRefusal::Silent, "does not answer"),
        (UringRefusal::TimedOut { seconds: 10 }, "10 seconds"),
        (UringRefusal::Failed(Arc::new(io::Error::other("odd"))), "odd"),
    ] {
        let (ring, reason) = decide::<()>(file_system(Some(true)), None, || Ok(true), || Err(refusal));
        assert_eq!(ring, None);
        assert!(reason.contains(words), "{reason:?} does not say {words:?}");
    }
}

#[test]
fn auto_uses_the_ring_only_where_it_is_faster_and_the_kernel_is_new_enough() {
    for (uring_is_faster, is_new, ring, words) in [
        (Some(true), true, Some(()), "io_uring only for several"),
        (Some(true), false, None, "Linux 5.12"),
        (Some(false), true, None, "not faster on somefs"),
        (None, true, None, "on somefs has not been measured"),
    ] {
        let (chosen, reason) = decide(file_system(uring_is_faster), None, || Ok(is_new), || Ok(((), is_new)));
        assert_eq!(chosen, ring, "{reason}");
        assert!(reason.contains(words), "{reason:?}");
    }
}

/// A user saw that `auto` reported no gain from io_uring on ext4. Only an explicit `uring`
/// told him that the kernel forbids it.
#[test]
fn auto_reports_that_io_uring_is_forbidden_also_if_it_is_not_faster() {
    for uring_is_faster in [Some(false), None, Some(true)] {
        let (ring, reason) = decide::<()>(
            file_system(uring_is_faster),
            None,
            || Err(UringRefusal::Forbidden),
            || Err(UringRefusal::Forbidden),
        );
        assert_eq!(ring, None);
        assert!(reason.contains("io_uring is forbidden here"), "{reason:?}");
        assert_eq!(reason.contains("somefs"), uring_is_faster != Some(true), "{reason:?}");
    }
}

#[test]
fn an_unknown_back_end_in_the_environment_is_refused_with_its_value() {
    let parse = |value: &str| BackendChoice::parse_or(Some(value.into()), Portable);
    assert_eq!(BackendChoice::parse_or(None, Uring).unwrap(), Uring);
    assert_eq!(parse("").unwrap(), Portable);
    assert_eq!(parse("auto").unwrap(), Auto);
    assert_eq!(parse("portable").unwrap(), Portable);
    assert_eq!(parse("uring").unwrap(), Uring);
    for wrong in ["URING", "io_uring", " uring"] {
        let error = parse(wrong).unwrap_err().to_string();
        assert!(error.contains(&format!("`{wrong}`")) && error.contains("KRAFTLOG_IO"), "{error}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn an_open_writes_nothing_and_a_missing_directory_is_an_error_with_the_path() {
    let dir = tempfile::tempdir().unwrap();
    let gone = dir.path().join("gone");
    for choice in [Auto, Uring] {
        match crate::ThreadRt::open(&gone, choice).map(drop) {
            Err(BackendError::Io(error)) => {
                assert_eq!((error.kind(), &error.path), (crate::IoErrorKind::NotFound, &gone))
            }
            Err(BackendError::Unsupported { reason }) => return kraftlog_not_run::not_run!("{reason}"),
            other => panic!("{other:?}"),
        }
        crate::ThreadRt::open(dir.path(), choice).unwrap();
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
