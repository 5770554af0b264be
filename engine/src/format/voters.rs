//! The argument of `--initial-controllers`, and the order in which Kafka writes voters.
//!
//! The argument is a comma-separated list of `id@host:port:directory-id`. An IPv6 address needs brackets.
//! Blanks around entries and empty entries are ignored.
//! Kafka accepts some values that its server later refuses or that other nodes cannot use. This file refuses
//! them: port 0, an empty host, an IPv6 address without brackets, a reserved directory id, and the same
//! directory id for two nodes.

use super::error::{FormatError, VoterProblem};
use crate::values::ids::{Endpoint, NodeId};
use kraftlog_codecs::uuid::Uuid;
use std::fmt;

const FORM: &str = "an entry is id@host:port:directory-id, with an IPv6 host in brackets";

/// One entry of the list: a controller that is in the first voter set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InitialController {
    /// Node id, not negative.
    pub id: NodeId,
    /// Host name or address. An IPv6 address has no brackets here.
    pub host: String,
    /// Port, 1 to 65535.
    pub port: u16,
    /// The id of its metadata directory.
    pub directory_id: Uuid,
}

/// The invalid part of an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum EntryPart {
    NodeId,
    Host,
    Port,
    DirectoryId,
    Form,
}

impl fmt::Display for EntryPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            EntryPart::NodeId => "node id",
            EntryPart::Host => "host",
            EntryPart::Port => "port",
            EntryPart::DirectoryId => "directory id",
            EntryPart::Form => "form",
        })
    }
}

/// Parses the list. The order does not change.
///
/// # Errors
/// The first invalid entry.
pub(crate) fn parse_initial_controllers(list: &str) -> Result<Vec<InitialController>, FormatError> {
    let mut controllers: Vec<InitialController> = Vec::new();
    let entries = list.split(',').map(str::trim).filter(|text| !text.is_empty());
    for (index, text) in entries.enumerate() {
        let fail = |(part, problem): (EntryPart, _)| {
            let location = format!(
                "entry {} of --initial-controllers, {part}: \"{}\"; {FORM}",
                index + 1,
                text.escape_debug()
            );
            FormatError::InitialControllers { problem, location }
        };
        let controller = entry(text).map_err(fail)?;
        for other in &controllers {
            if other.id == controller.id {
                return Err(fail((EntryPart::NodeId, VoterProblem::RepeatedNodeId { id: controller.id })));
            }
            if other.directory_id == controller.directory_id {
                let problem = VoterProblem::RepeatedDirectoryId {
                    id: controller.directory_id,
                    first: other.id,
                    second: controller.id,
                };
                return Err(fail((EntryPart::DirectoryId, problem)));
            }
        }
        controllers.push(controller);
    }
    if controllers.is_empty() {
        return Err(FormatError::InitialControllers {
            problem: VoterProblem::Empty,
            location: FORM.to_owned(),
        });
    }
    Ok(controllers)
}

/// The list with these entries. A host with a comma gives a list that is refused.
pub(super) fn list_of(controllers: &[InitialController]) -> String {
    let entry = |InitialController { id, host, port, directory_id }: &InitialController| {
        let address =
            Endpoint { host: host.replace(',', "\\,"), port: *port, ..Endpoint::default() }.address();
        format!("{id}@{address}:{directory_id}")
    };
    controllers.iter().map(entry).collect::<Vec<_>>().join(",")
}

fn entry(text: &str) -> Result<InitialController, (EntryPart, VoterProblem)> {
    let (id, rest) = text.split_once('@').ok_or((EntryPart::Form, VoterProblem::NoAt))?;
    let id = NodeId(id.parse().map_err(|_| (EntryPart::NodeId, VoterProblem::NodeId))?);
    if id.0 < 0 {
        return Err((EntryPart::NodeId, VoterProblem::NegativeNodeId { id }));
    }
    let (host, rest, bracketed) = match rest.strip_prefix('[') {
        Some(rest) => {
            let (host, rest) = rest.split_once(']').ok_or((EntryPart::Host, VoterProblem::OpenBracket))?;
            let rest = rest.strip_prefix(':').ok_or((EntryPart::Port, VoterProblem::NoColonAfterBracket))?;
            (host, rest, true)
        }
        None => {
            let (host, rest) =
                rest.split_once(':').ok_or((EntryPart::Host, VoterProblem::NoColonAfterHost))?;
            (host, rest, false)
        }
    };
    if host.is_empty() {
        return Err((EntryPart::Host, VoterProblem::EmptyHost));
    }
    let (port, directory_id) =
        rest.split_once(':').ok_or((EntryPart::Port, VoterProblem::NoColonAfterPort))?;
    let port: i32 = port.parse().map_err(|_| (EntryPart::Port, VoterProblem::Port))?;
    let port = u16::try_from(port)
        .ok()
        .filter(|&port| port != 0)
        .ok_or((EntryPart::Port, VoterProblem::PortRange { port }))?;
    if !host_is_plausible(host, bracketed) {
        return Err((EntryPart::Host, VoterProblem::BadHost));
    }
    let directory_id: Uuid =
        directory_id.parse().map_err(|_| (EntryPart::DirectoryId, VoterProblem::DirectoryId))?;
    if directory_id.is_reserved_directory() {
        return Err((EntryPart::DirectoryId, VoterProblem::ReservedDirectoryId { id: directory_id }));
    }
    Ok(InitialController { id, host: host.to_owned(), port, directory_id })
}

/// Accepts the characters of host names, including the underscores in names of containers. A host in brackets
/// must be an IPv6 address, with or without a zone.
fn host_is_plausible(host: &str, bracketed: bool) -> bool {
    if bracketed {
        let address = host.split('%').next().unwrap_or_default();
        return address.parse::<std::net::Ipv6Addr>().is_ok();
    }
    host.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.'))
}

/// Sorts voters in the order in which Kafka writes them: that of a Java `HashMap` with the node id as key,
/// which is copied once (`VoterSet.fromMap`). No reader needs this order. It makes the bytes equal to those
/// of Kafka.
pub(crate) fn kafka_order<T>(items: Vec<T>, id: impl Fn(&T) -> i32) -> Vec<T> {
    let count = items.len();
    // The first map starts with 16 buckets. It doubles them when it is more than three quarters full.
    let mut grown = 16usize;
    while count * 4 > grown * 3 {
        grown *= 2;
    }
    // The copy has count / 0.75 + 1 buckets, rounded up to a power of two.
    let copied = (count * 4 / 3 + 1).next_power_of_two();
    let hash = |item: &T| {
        let id = id(item).cast_unsigned();
        (id ^ (id >> 16)) as usize
    };
    let mut items = items;
    items.sort_by_key(|item| hash(item) & (grown - 1));
    items.sort_by_key(|item| hash(item) & (copied - 1));
    items
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: &str = "Y0_TxaqAQb2tTuW2MXphaA";
    const B: &str = "FNu1jmuxSF2vc8q95hCkCQ";

    fn parse(list: &str) -> Result<Vec<InitialController>, FormatError> {
        parse_initial_controllers(&list.replace("$a", A).replace("$b", B))
    }

    #[test]
    fn names_addresses_blanks_and_a_trailing_comma_are_accepted() {
        for (list, host, count) in [
            ("1@ctrl-1.example:9093:$a", "ctrl-1.example", 1),
            ("1@[2001:db8::1]:9093:$a", "2001:db8::1", 1),
            ("1@10.0.0.1:9093:$a,2@ctrl_2.ns.svc:9093:$b", "10.0.0.1", 2),
            ("1@xn--bcher-kva.example:9093:$a", "xn--bcher-kva.example", 1),
            (" 1@ctrl-1.example:9093:$a , 2@ctrl-2.example:9093:$b ,", "ctrl-1.example", 2),
        ] {
            let controllers = parse(list).unwrap_or_else(|e| panic!("{list}: {e}"));
            assert_eq!(controllers.len(), count, "{list}");
            assert_eq!(controllers[0].host, host, "{list}");
            assert_eq!((controllers[0].id, controllers[0].port), (NodeId(1), 9093), "{list}");
            assert_eq!(controllers[0].directory_id.to_string(), A, "{list}");
        }
    }

    #[test]
    fn an_error_has_the_number_and_the_part_of_the_invalid_entry() {
        for (list, entry, part, text) in [
            ("1@2001:db8::1:9093:$a", 1, EntryPart::Port, "Failed to parse port in dynamic voter string."),
            (
                "1@[2001:db8::1:9093:$a",
                1,
                EntryPart::Host,
                "Hostname began with left bracket, but no right bracket was found.",
            ),
            ("1@ctrl-1.example:9093", 1, EntryPart::Port, "No colon following port could be found."),
            (
                "1@ctrl-1.example:9093:$a@,2@ctrl-2.example:9093:$b",
                1,
                EntryPart::DirectoryId,
                "Failed to parse directory ID in dynamic voter string.",
            ),
            (
                "1@ctrl-1.example:9093:$a,1@ctrl-2.example:9093:$b",
                2,
                EntryPart::NodeId,
                "Node id 1 was specified more than once.",
            ),
            (
                "1@ctrl-1.example:9093:$a,2@ctrl-2.example:9093:$a",
                2,
                EntryPart::DirectoryId,
                "Directory ID Y0_TxaqAQb2tTuW2MXphaA was specified for node 1 and node 2.",
            ),
            (
                "-1@ctrl-1.example:9093:$a",
                1,
                EntryPart::NodeId,
                "Invalid negative node id -1 in dynamic voter string.",
            ),
            ("1@:9093:$a", 1, EntryPart::Host, "Empty hostname in dynamic voter string."),
            ("1@ctrl-1.example:0:$a", 1, EntryPart::Port, "Invalid port 0 in dynamic voter string."),
            ("1@ctrl-1.example:65536:$a", 1, EntryPart::Port, "Invalid port 65536 in dynamic voter string."),
            (
                "1@ctrl-1.example:9093:AAAAAAAAAAAAAAAAAAAAAA",
                1,
                EntryPart::DirectoryId,
                "Reserved directory ID AAAAAAAAAAAAAAAAAAAAAA in dynamic voter string.",
            ),
            ("x@h:1:$a", 1, EntryPart::NodeId, "Failed to parse node id in dynamic voter string."),
            ("1@h:1:$a,2", 2, EntryPart::Form, "No @ found in dynamic voter string."),
        ] {
            let error = parse(list).err().unwrap_or_else(|| panic!("{list} was accepted"));
            assert_eq!(error.to_string(), text, "{list}");
            assert!(
                error.details()[0].starts_with(&format!("entry {entry} of --initial-controllers, {part}:")),
                "{list}"
            );
        }
        assert_eq!(parse(",").unwrap_err().to_string(), "No voters given.");
    }

    #[test]
    fn voters_have_the_order_of_a_java_hash_map() {
        assert_eq!(kafka_order(vec![3, 1, 2], |&id| id), [1, 2, 3]);
        assert_eq!(kafka_order(vec![3001, 3000, 3002], |&id| id), [3000, 3001, 3002]);
        // Three voters have eight buckets. 8 is in bucket 0, before 5.
        assert_eq!(kafka_order(vec![5, 8, 6], |&id| id), [8, 5, 6]);
    }

    #[test]
    fn initial_controllers_keep_their_values_or_are_refused() {
        let directory_id = Uuid::from_halves(7, 7);
        let two_entries = format!("::1]:1:{},2@[::2", Uuid::from_halves(8, 8));

        for (host, is_valid) in [("one", true), ("::1", true), (&two_entries, false)] {
            let given =
                vec![InitialController { id: NodeId(1), host: host.to_owned(), port: 9093, directory_id }];
            assert_eq!(parse_initial_controllers(&list_of(&given)).ok(), is_valid.then_some(given));
        }
    }
}
