//! The step that makes a `server.properties` fit a dynamic quorum.
//!
//! A properties file has more spellings than a `sed` command can know. So the command is printed only if its effect on the file of
//! this node is right; otherwise the step names the line.

use super::keep::copy_beside;
use super::situation::Situation;
use super::step::{Step, step};
use crate::base::quoting::{quote, quote_path};
use kraftlog_codecs::properties::{Properties, entries};

const VOTERS: &str = "controller.quorum.voters";
const SERVERS: &str = "controller.quorum.bootstrap.servers";

impl Situation<'_> {
    pub(crate) fn configure(&self) -> Step {
        let line = format!("{SERVERS}={}", self.expected_servers().join(","));
        let show =
            format!(r"grep '^\s*controller.quorum' {}   # expected: {line}", quote_path(&self.config_path));
        if !self.config.static_voters().is_empty() {
            return self.replace_voters(&line, show);
        }

        let is_listed = self.config.bootstrap_servers().contains(&self.address);
        step(
            format!("Check the configuration of every node: {} must be a bootstrap server.", self.address),
            &[
                if is_listed { "On this node it is." } else { "On this node it is not: add it to the line." },
                "Brokers find the controller without a restart only at an address that they know.",
                "If controller.quorum.voters is there, make it a comment: put # before it.",
            ],
            vec![show],
        )
    }

    /// This controller, and the others that will join it. If the configuration has an address that the old quorum did not have, the
    /// controllers have moved, and their old addresses are of no use.
    fn expected_servers(&self) -> Vec<String> {
        let mut known = vec![self.address.clone()];
        for address in self.old_controllers().into_values().flatten() {
            if !known.contains(&address) {
                known.push(address);
            }
        }

        // Kafka does not use the bootstrap servers beside static voters.
        let configured = self.config.bootstrap_servers();
        if !self.config.static_voters().is_empty() || configured.iter().all(|server| known.contains(server)) {
            return known;
        }

        let own = Some(&self.address).filter(|own| !configured.contains(own));
        own.into_iter().chain(configured).cloned().collect()
    }

    /// `show` is the command that prints the result.
    fn replace_voters(&self, line: &str, show: String) -> Step {
        let path = &self.config_path;
        // A pipe cannot be read again.
        let content = path.is_file().then(|| kraftlog_core::internal::read_file(path).ok()).flatten();

        let keep = copy_beside(&quote_path(path));
        let (how, commands) = if content.as_deref().is_some_and(is_fit_for_sed) {
            let sed = format!("{keep} && sed -i -E {} {}", quote(&sed_script(line)), quote_path(path));
            ("On other machines, the path of the file may differ.".to_owned(), vec![sed, show])
        } else {
            let number = content.and_then(|content| line_of_voters(&content));
            let place =
                number.map_or_else(String::new, |number| format!(" (line {number} of {})", path.display()));
            (
                format!("Run the command, and then use an editor: delete {VOTERS}{place}, and set {line}"),
                vec![keep],
            )
        };

        step(
            "Change the configuration of every node, also of the brokers.".to_owned(),
            &[
                &format!("The restored quorum is dynamic: {SERVERS} replaces {VOTERS}."),
                "The command keeps a copy of the old file beside it.",
                &how,
            ],
            commands,
        )
    }
}

/// Replaces each entry of the two keys, with the lines that continue it, by `line`.
fn sed_script(line: &str) -> String {
    let line = line.replace('\\', r"\\").replace('/', r"\/").replace('&', r"\&");
    format!(
        r"/^\s*controller\.quorum\.(voters|bootstrap\.servers)(\s|[=:]|$)/{{:a;/\\\r?$/{{N;ba}};s/.*/{line}/}}"
    )
}

/// True if [`sed_script`] replaces both keys in this file, and changes no other entry.
fn is_fit_for_sed(content: &[u8]) -> bool {
    let mut edited = Vec::new();
    let mut lines = content.split_inclusive(|byte| *byte == b'\n');

    while let Some(mut line) = lines.next() {
        let key =
            line.trim_ascii_start().split(|byte| byte.is_ascii_whitespace() || b"=:".contains(byte)).next();
        if key != Some(VOTERS.as_bytes()) && key != Some(SERVERS.as_bytes()) {
            edited.extend_from_slice(line);
            continue;
        }
        while ["\\", "\\\r", "\\\n", "\\\r\n"].iter().any(|end| line.ends_with(end.as_bytes())) {
            let Some(next) = lines.next() else { return false };
            line = next;
        }
        edited.extend_from_slice(format!("{SERVERS}=new\n").as_bytes());
    }

    let (Ok(mut before), Ok(after)) = (Properties::parse(content), Properties::parse(&edited)) else {
        return false;
    };
    before.set(SERVERS, "new");
    before.iter().filter(|(key, _)| *key != VOTERS).eq(after.iter())
}

/// The number of the line in which the voters are set.
fn line_of_voters(content: &[u8]) -> Option<usize> {
    entries(content).flatten().filter(|entry| entry.key == VOTERS).last().map(|entry| entry.line)
}
