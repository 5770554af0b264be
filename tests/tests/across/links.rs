//! Each link in a Markdown file leads to a file of this repository, and to a heading that this file has.

use crate::repository::{files, root};
use std::path::Path;
use std::process::Command;

#[test]
fn links_lead_to_files_and_headings_that_exist() {
    check_links(&root());
}

/// The archive and the Debian package have the manual and `deploy`, but no sources.
#[test]
fn the_links_of_a_release_lead_to_its_own_files() {
    let release = tempfile::tempdir().unwrap();
    let copied = Command::new(root().join("operators/release/copy-manual")).arg(release.path()).status();
    assert!(copied.unwrap().success());

    check_links(release.path());

    // A link to a file that the release has must not become text.
    let in_clone = links(&root().join("docs/observe.md"));
    let in_release = links(&release.path().join("docs/observe.md"));
    let to_deploy =
        Vec::from_iter(in_clone.iter().filter_map(|link| link.strip_prefix("../operators/deploy")));
    assert!(!to_deploy.is_empty());
    for file in to_deploy {
        assert!(in_release.contains(&format!("../deploy{file}")), "{file}: {in_release:?}");
    }
}

fn check_links(folder: &Path) {
    let pages = files(folder, ".md");
    assert!(pages.iter().any(|page| !links(page).is_empty()), "no link was found");

    let mut broken = Vec::new();
    for page in &pages {
        for link in links(page) {
            if !leads_somewhere(page, &link) {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }

    assert!(broken.is_empty(), "{broken:#?}");
}

/// The lines outside of code blocks.
fn prose(page: &Path) -> Vec<String> {
    let text = std::fs::read_to_string(page).expect("the page is text");
    text.split("```").step_by(2).flat_map(str::lines).map(str::to_owned).collect()
}

/// The targets of the links that stay in the repository.
fn links(page: &Path) -> Vec<String> {
    let lines = prose(page);
    let after_brackets = lines.iter().flat_map(|line| line.split("](").skip(1));
    let inline = after_brackets.filter_map(|rest| Some(rest.split_once(')')?.0));
    let defined = lines.iter().filter_map(|line| Some(line.strip_prefix('[')?.split_once("]: ")?.1));

    inline.chain(defined).filter(|target| !target.contains("://")).map(str::to_owned).collect()
}

fn leads_somewhere(page: &Path, link: &str) -> bool {
    let (file, wanted) = link.split_once('#').unwrap_or((link, ""));
    let target = if file.is_empty() { page.to_path_buf() } else { page.with_file_name(file) };

    let has_heading = || prose(&target).iter().any(|line| line.starts_with('#') && anchor(line) == wanted);
    target.exists() && (wanted.is_empty() || has_heading())
}

/// The name that GitHub gives to a heading.
fn anchor(heading: &str) -> String {
    let words = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    words.chars().filter(|letter| letter.is_alphanumeric() || matches!(letter, '-' | '_')).collect()
}
