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
    for threads in ["--test-threads=1", "--test-threads=2"] {
        let mut child = Command::new(std::env::current_exe().unwrap());
        let ran = child.args(["--exact", name, threads]).env(IS_CHILD, "1").output().unwrap();
        assert!(ran.status.success(), "{ran:?}");
        assert_eq!(
            String::from_utf8_lossy(&ran.stderr),
            format!(
                "1 of these tests did not run, or only in part:\nnot run: {name}: no disk; two lines\n\n"
            )
        );
    }
}
