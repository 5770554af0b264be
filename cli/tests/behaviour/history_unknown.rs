//! `history` on a log with records that this build does not know.

use super::check_start_table::prepared;
use super::support::Place;

/// The value of a record of type 516.
const VENDOR: &str = "0184040000";

/// The records begin at offset 195.
fn with_records(values: &str) -> Place {
    prepared(&format!("three_runs; append {values}"))
}

fn lines(place: &Place, more: &[&str]) -> Vec<String> {
    let ran = place.run(&[&["history", "d", "--since", "195"], more].concat());
    assert_eq!(ran.code, 0, "{}", ran.err);
    ran.out.lines().map(|line| line.split_once("   ").unwrap().1.to_owned()).collect()
}

/// 200 such records gave 200 lines, also if one topic was selected.
#[test]
fn unknown_records_between_two_lines_share_one_line() {
    let place = with_records(&format!("{VENDOR} $NOOP 01780000 {VENDOR} $TOPIC {VENDOR} {VENDOR}"));
    let missing = "changes are missing, because this build does not know";

    let all = lines(&place, &[]);
    let first = "2 records of type 516 (offsets 195 to 198), 1 record of type 120 (offset 197)";
    assert_eq!(all.len(), 3, "{all:#?}");
    assert_eq!(all[0], format!("offset 195   {missing} {first}"));
    assert!(all[1].starts_with("offset 199   topic t created"), "{all:#?}");
    assert_eq!(all[2], format!("offset 200   {missing} 2 records of type 516 (offsets 200 to 201)"));

    let sum = "4 records of type 516 (offsets 195 to 201), 1 record of type 120 (offset 197)";
    assert_eq!(lines(&place, &["--topic", "orders"]), [format!("offset 195   {missing} {sum}")]);

    let objects = place.run(&["history", "d", "--topic", "orders", "--output", "json"]).lines("unknown");
    let types = Vec::from_iter(objects.iter().map(|object| object["apiKey"].as_i64().unwrap()));
    assert_eq!(types, [516, 120, 516, 516, 516]);
}

#[test]
fn a_line_names_only_some_of_many_types() {
    let place = with_records(&String::from_iter((100..112).map(|api_key| format!("01{api_key:02x}0000 "))));

    let all = lines(&place, &[]);
    let end = "1 record of type 107 (offset 202), 4 records of other types (offsets 203 to 206)";
    assert!(all.len() == 1 && all[0].ends_with(end), "{all:#?}");
}
