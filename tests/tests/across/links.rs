//! Each link in a Markdown file leads to a file of this repository, and to a heading that this file has.

use crate::repository::{files, root};
use std::path::Path;

#[test]
fn links_lead_to_files_and_headings_that_exist() {
    let pages = files(&root(), ".md");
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
