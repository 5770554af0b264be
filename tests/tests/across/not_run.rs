//! A test that cannot run is named below the result of its program.

use std::process::Command;

const IS_CHILD: &str = "KRAFTLOG_TEST_NOT_RUN";

#[test]
fn a_test_that_cannot_run_is_counted_once_and_named_with_its_reasons() {
    let name = "not_run::a_test_that_cannot_run_is_counted_once_and_named_with_its_reasons";
    if std::env::var_os(IS_CHILD).is_some() {
        kraftlog_not_run::not_run!("no disk");
        return kraftlog_not_run::not_run!("two\nlines");
    }
    assert_lists(name, 1, &format!("not run: {name}: no disk; two lines\n"));
}

#[test]
fn many_tests_with_one_reason_get_one_line() {
    if std::env::var_os(IS_CHILD).is_some() {
        for number in 0..6 {
            let test = std::thread::Builder::new().name(format!("test_{number}"));
            test.spawn(|| kraftlog_not_run::not_run!("no ring")).unwrap().join().unwrap();
        }
        return;
    }
    assert_lists(
        "not_run::many_tests_with_one_reason_get_one_line",
        6,
        "not run: 6 tests, such as test_0: no ring\n",
    );
}

/// Runs a test of this file twice in a child process, and checks its output and the file for cargo-nextest.
fn assert_lists(name: &str, count: usize, lines: &str) {
    let list = tempfile::NamedTempFile::new().expect("a temporary file");

    for threads in ["--test-threads=1", "--test-threads=2"] {
        let mut child = Command::new(std::env::current_exe().expect("this program"));
        child.args(["--exact", name, threads]).env(IS_CHILD, "1").env("KRAFTLOG_NOT_RUN", list.path());
        let ran = child.output().expect("the child starts");

        assert!(ran.status.success(), "{ran:?}");
        let expected = format!("{count} of these tests did not run, or only in part:\n{lines}\n");
        assert_eq!(String::from_utf8_lossy(&ran.stderr), expected);
    }
    assert_eq!(std::fs::read_to_string(list).expect("the list"), lines.repeat(2));
}
