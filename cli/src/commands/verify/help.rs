//! What `verify --help` says after the options: the names of the findings, and the keys of the JSON output.

use kraftlog_tools::verify::{Kind, Verdict};
use std::collections::BTreeMap;

const VERDICTS: &str = "\
The names of the findings, by their usual verdict. A directory gets the last of these verdicts that one of its findings has. The names \
under `sound` are notes. The other files can change the verdict of a finding, and the output has the one that counts.";

const NEWEST: &str = "\
Of several logs, the newest is the one whose last batch has the highest leader epoch, and then the one with the highest end offset. So a \
log that ends at 180 in epoch 4 is newer than one that ends at 195 in epoch 3. The epoch in quorum-state does not count. A snapshot with \
the note SnapshotAhead counts as the end of its log. The newest log can itself be damaged.

No log is named as the newest if the logs have different histories, as after a new format or a restore. The output then lists the topics \
that only one of them has. Nor is one named if all logs have a damaged epoch (WrongEpoch), or if such a log ends after the newest of the others.";

const JSON: &str = "\
With --output json, the result has `verdict`, `directories`, `comparisons`, and `newest`. Each directory has its `path`, `verdict`, ids, \
`log`, `findings`, and `notes`. Each finding or note has `name`, `verdict`, `file`, `position`, `offset`, `expected`, `found`, `nextStep`, and at times `cause`. \
With -c, a stopped only voter has `confirmedBy` if the log of another node ends with the same record.";

pub(super) fn text() -> String {
    let mut names: BTreeMap<Verdict, Vec<&str>> = BTreeMap::new();
    for kind in Kind::ALL {
        names.entry(kind.verdict()).or_default().push(kind.name());
    }

    let lists = names.iter().map(|(verdict, names)| format!("  {verdict}:\n    {}\n", names.join(", ")));
    format!("{VERDICTS}\n{}\n{NEWEST}\n\n{JSON}", String::from_iter(lists))
}
