//! `verify` and `repair` get each damage of `operators/tests/start/damage`. A real Kafka has got the same directories before and after the repair.

use super::check_start_table::{TABLE, prepared};
use super::support::Place;
use super::verify::{names, node_tree, unchanged_json};

/// The end of what `verify` has found, for some rows.
const FOUND: [(&str, &str); 4] = [
    ("batch/long-length", "2 valid batches follow (offsets 184-194)"),
    ("batch/negative-length", "2 valid batches follow (offsets 184-194)"),
    ("batch/no-copy-after-snapshot", "2 valid batches follow (offsets 184-194)"),
    ("identity/cloned-disk", "m1KAr_0IT5JdsRgmQx9icA, which is also the id of d"),
];

struct Row<'a> {
    name: &'a str,
    finding: &'a str,
    repair: &'a str,
    commands: &'a str,
}

#[test]
fn each_damage_is_named_and_then_repaired_with_an_undo_or_refused() {
    let [table, verdicts] =
        ["damage", "damage-verdicts"].map(|name| std::fs::read_to_string(format!("{TABLE}/{name}")).unwrap());
    let kafka = |row: String| {
        let stored =
            verdicts.lines().find_map(|line| line.strip_prefix(&row)?.strip_prefix(" | ")?.split(' ').next());
        stored.unwrap_or_else(|| panic!("run operators/tests/start/renew for {row}"))
    };
    let lines = Vec::from_iter(table.lines().filter(|line| line.starts_with(char::is_alphabetic)));
    assert!(lines.len() >= 40);
    for (name, _) in FOUND {
        assert!(lines.iter().any(|line| line.starts_with(&format!("{name} |"))), "{name} is no row");
    }

    for line in lines {
        let [name, finding, repair, commands] = Vec::from_iter(line.splitn(4, " | "))[..] else {
            panic!("{line}")
        };
        let row = Row { name, finding, repair, commands };
        let place = prepared(&format!("three_runs; {commands}"));
        let file = row.check_finding(&place);
        if kafka(format!("damaged/{name} | three_runs; {commands}")) != "starts" {
            row.check_start_warns(&place);
        }
        if let Some(ways) = repair.strip_prefix("refused") {
            row.check_refusal(&place, ways.trim());
        } else {
            row.check_repair(&place, &file);
            assert_eq!(
                kafka(format!("repaired/{name} | three_runs; {commands}; {repair}")),
                "starts",
                "{name}"
            );
        }
    }
}

impl Row<'_> {
    /// Returns the damaged file.
    fn check_finding(&self, place: &Place) -> String {
        let (code, report) = unchanged_json(place, &["verify", "-c", "c", "--deep"]);
        let [verdict, kind, file, position] = Vec::from_iter(self.finding.split(' '))[..] else { panic!() };
        let findings = report["directories"][0]["findings"].as_array().unwrap();
        let found = findings.iter().find(|finding| {
            finding["name"] == kind
                && finding["file"].as_str().unwrap().ends_with(file)
                && finding["position"] == position.parse::<u64>().unwrap()
        });
        let found = found.unwrap_or_else(|| panic!("{}: no {} in {findings:#?}", self.name, self.finding));
        assert_eq!((code, &report["verdict"]), (1, &verdict.into()), "{}", self.name);
        for key in ["expected", "found", "nextStep"] {
            assert!(found[key].as_str().unwrap().len() > 3, "{}: {found}", self.name);
        }

        if let Some((_, text)) = FOUND.iter().find(|(name, _)| *name == self.name) {
            assert!(found["found"].as_str().unwrap().ends_with(text), "{}: {found}", self.name);
            assert_eq!(names(&report, "findings"), [kind], "{}", self.name);
        }
        found["file"].as_str().unwrap().to_owned()
    }

    fn check_start_warns(&self, place: &Place) {
        let (_, report) = unchanged_json(place, &["check-start", "-c", "c"]);
        let effect = report["kafka"].as_str().unwrap_or_default();
        assert!(
            ["stops", "unsafe"].contains(&effect),
            "{}: Kafka fails on {}; {report}",
            self.name,
            self.commands
        );
    }

    fn check_refusal(&self, place: &Place, expected_ways: &str) {
        let (code, plan) = unchanged_json(place, &["repair", "-c", "c", "--yes"]);
        let ways =
            Vec::from_iter(plan["ways"].as_array().unwrap().iter().map(|way| way["name"].as_str().unwrap()));
        assert_eq!((code, ways.join(" ").as_str()), (5, expected_ways), "{}", self.name);
    }

    fn check_repair(&self, place: &Place, damaged_file: &str) {
        let (name, damaged) = (self.name, place.tree());
        let args = Vec::from_iter(self.repair.split(' ').chain(["-c", "c"]));
        let (code, plan) = unchanged_json(place, &args);
        assert_eq!((code, &plan["applied"]), (0, &false.into()), "{name}: {plan:#}");
        let ran = place.run(&[&args[..], &["--yes"]].concat());
        assert_eq!(ran.code, 0, "{name}: {}{}", ran.out, ran.err);
        if name.starts_with("batch/") {
            let is_kept = place.tree().iter().any(|(path, (_, bytes))| {
                path.contains("/kraftlog.repair-1/") && *bytes == damaged[damaged_file].1
            });
            assert!(is_kept, "{name}: {damaged_file} is not kept");
        }

        let (code, report) = unchanged_json(place, &["verify", "-c", "c", "copy", "--deep"]);
        // Kafka's log ends at 195. Only a last batch that was never complete may be missing.
        let end = report["directories"][0]["log"]["endOffset"].as_i64().unwrap();
        assert!(end >= if name == "torn/records" { 193 } else { 195 }, "{name}: the log ends at {end}");
        // The copy shows that this batch was complete.
        let expected = if end < 195 { (1, vec!["LostRecords"]) } else { (0, Vec::new()) };
        assert_eq!((code, names(&report, "findings")), expected, "{name}: {report:#}");
        let last = (end.min(195) - 1).to_string();
        assert_eq!(place.run(&["diff", "d", "copy", "--from", &last, "--to", &last]).code, 0, "{name}");
        if self.repair.contains("--from") {
            let log = |dir| {
                Vec::from_iter(
                    node_tree(place, dir)
                        .into_iter()
                        .filter(|file| file.0.ends_with(".log"))
                        .flat_map(|file| file.1),
                )
            };
            assert!(log("copy").ends_with(&log("d")), "{name}: the bytes are not Kafka's");
        }

        assert_eq!(unchanged_json(place, &["repair", "-c", "c", "--undo"]).0, 0, "{name}");
        assert_eq!(place.run(&["repair", "-c", "c", "--undo", "--yes"]).code, 0, "{name}");
        assert!(place.tree() == damaged, "{name}: the undo has left other bytes");
    }
}
