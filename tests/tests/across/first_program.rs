//! The first program has two copies, because a package cannot include the README of the repository.

use crate::repository::root;

#[test]
fn the_front_page_of_the_engine_has_the_program_of_the_readme() {
    let read = |path| std::fs::read_to_string(root().join(path)).expect("the file is text");

    let readme = read("README.md");
    let (_, rest) = readme.split_once("```rust\n").expect("a program");
    let (program, _) = rest.split_once("```").expect("the end of the program");

    let comment: String =
        program.lines().map(|line| format!("//! {line}").trim_end().to_owned() + "\n").collect();
    let page = "engine/src/lib.rs";
    assert!(read(page).contains(&comment), "{page} must have these lines:\n{comment}");
}
