//! The sections of `docs/performance.md` that several programs write, each between two comments with its name.

use crate::place::must;
use std::path::Path;

/// The sections with their titles. `ratios` writes the page again, and keeps them.
pub const KEPT: [(&str, &[&str]); 6] = [
    ("When the log grows", &["growth logs", "growth checkpoints", "growth listings", "growth repairs"]),
    ("Other logs", &["compare"]),
    ("The metadata image", &["image"]),
    ("Verify", &["verify"]),
    ("Backups", &["backup"]),
    ("File systems", &["file systems"]),
];

/// Replaces a section of the page. Returns false if there is no page with this section.
///
/// # Panics
/// If the page cannot be written.
#[expect(clippy::disallowed_methods, reason = "this file need not survive a power cut")]
pub fn write_section(name: &str, content: &str) -> bool {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/performance.md");
    let Ok(page) = std::fs::read_to_string(&path) else { return false };
    let Some(page) = with_section(&page, name, content) else { return false };
    must(std::fs::write(&path, page), &path);
    println!("written: {}", path.display());
    true
}

/// A section with its markers. It is empty if the page does not have it.
pub fn section(page: &str, name: &str) -> String {
    let (begin, end) = markers(name);
    let after = page.split_once(&begin).map_or("", |(_, after)| after);
    let content = after.split_once(&end).map_or("", |(content, _)| content);
    format!("{begin}{content}{end}")
}

/// The page with another content of a section; `None` if it does not have the section.
fn with_section(page: &str, name: &str, content: &str) -> Option<String> {
    let (begin, end) = markers(name);
    let (before, rest) = page.split_once(&begin)?;
    let (_, after) = rest.split_once(&end)?;
    Some(format!("{before}{begin}{content}{end}{after}"))
}

fn markers(name: &str) -> (String, String) {
    (format!("<!-- {name} -->\n"), format!("<!-- /{name} -->"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_section_is_replaced_and_the_rest_stays() {
        let page = "# Page\n<!-- one -->\nold\n<!-- /one -->\n<!-- two -->\nkept\n<!-- /two -->\nend\n";
        let new = with_section(page, "one", "new\n").unwrap();
        assert_eq!(new, page.replace("old", "new"));
        assert_eq!(section(&new, "two"), "<!-- two -->\nkept\n<!-- /two -->");
        assert_eq!(with_section(page, "three", "new\n"), None);
        assert_eq!(section(page, "three"), "<!-- three -->\n<!-- /three -->");
    }
}
