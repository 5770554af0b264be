//! What happens to a directory before the commands run. Each event returns its description.

use super::batches::{EPOCH_BYTES, HEADER_BYTES, split};
use super::dice::Dice;
use super::files::{Content, Dir, EPOCHS, Link, META, STATE, VOTE};
use super::truth::{Origin, Role, trimmed};

/// What clean-up jobs and ignore lists select in the metadata partition.
const GLOBS: &[&str] =
    &["*.log", "*.log", "0*", "0*", "*index", "*.checkpoint", "*.snapshot", "*checkpoint", "*"];

/// A directory, and what it was before the events.
#[derive(Clone)]
pub(super) struct Subject {
    pub(super) origin: Origin,
    pub(super) dir: Dir,
}

type Event = fn(&mut Subject, &mut Dice) -> Option<String>;

impl Subject {
    pub(super) fn new(origin: &Origin) -> Subject {
        Subject { origin: origin.clone(), dir: origin.dir.clone() }
    }

    pub(super) fn trim_indexes(&mut self) {
        self.dir.log.iter_mut().for_each(|(name, content)| *content = trimmed(name, content));
    }

    /// The node is formatted with its old cluster id, and mostly leads three epochs after that.
    pub(super) fn format_again(&mut self, dice: &mut Dice) -> Option<String> {
        if self.origin.role != Role::OnlyVoter {
            return None;
        }
        let quorum = if self.origin.is_static() { "static" } else { "standalone" };
        let new = Origin::named(&format!(
            "began-again-4.4.0/{quorum}{}",
            if dice.one_in(5) { "-formatted" } else { "" }
        ));
        let meta = new.dir.others[META]
            .text()
            .replace(&new.identity("cluster.id"), &self.origin.identity("cluster.id"));
        *self = Subject::new(new);
        self.dir.others.insert(META.to_owned(), Content::new(meta.as_bytes(), meta.len()));
        Some(format!("format again: {}", new.name))
    }

    pub(super) fn suffer(&mut self, dice: &mut Dice) -> String {
        let events: &[(usize, Event)] = &[
            (3, flip_bit),
            (2, flip_header_bit),
            (5, flip_epoch_bit),
            (4, cut),
            (3, overwrite),
            (3, remove_file),
            (5, remove_last_segment),
            (4, remove_glob),
            (2, empty),
            (2, rename),
            (2, copy_backup),
            (3, link),
        ];
        // Earlier events may have left no file to which one applies.
        (0..200).find_map(|_| dice.weighted(events)(self, dice)).unwrap_or_else(|| "nothing".to_owned())
    }

    fn segments(&self) -> Vec<String> {
        self.dir.numbered("log").into_iter().map(|(_, name, _)| name.clone()).collect()
    }

    /// Prefers the files on which the newest state depends.
    fn pick_file(&self, dice: &mut Dice) -> Option<String> {
        let ending =
            |end: &str| Vec::from_iter(self.dir.log.keys().filter(|name| name.ends_with(end)).cloned());
        let (segments, snapshots) = (self.segments(), ending(".checkpoint"));
        let name = match dice.below(16) {
            0..5 => segments.last().cloned(),
            5..8 => dice.pick(&segments),
            8..10 => snapshots.last().cloned(),
            10 => dice.pick(&snapshots),
            11..14 => {
                dice.pick(&[EPOCHS, EPOCHS, VOTE, STATE, META, "partition.metadata"]).map(str::to_owned)
            }
            _ => dice.pick(&ending("")),
        };
        name.filter(|name| self.dir.log.contains_key(name) || self.dir.others.contains_key(name))
    }

    fn file(&mut self, name: &str) -> &mut Content {
        self.dir.log.get_mut(name).or(self.dir.others.get_mut(name)).unwrap()
    }

    fn take(&mut self, name: &str) -> Option<Content> {
        self.dir.links.remove(name);
        self.dir.log.remove(name).or_else(|| self.dir.others.remove(name))
    }

    /// The position of a batch; often that of one of the last ones.
    fn pick_batch(&mut self, name: &str, dice: &mut Dice) -> Option<usize> {
        let starts = Vec::from_iter(split(self.file(name)).into_iter().map(|(at, _)| at));
        let among = dice.pick(&[1, 1, 3, 30, usize::MAX])?;
        dice.pick(&starts[starts.len().saturating_sub(among)..])
    }

    fn pick_position(&mut self, name: &str, dice: &mut Dice) -> Option<usize> {
        let (from, end) = (self.pick_batch(name, dice).unwrap_or(0), self.file(name).padded(16).len());
        (from < end).then(|| from + dice.below(end - from))
    }

    fn flip(&mut self, name: &str, at: usize, dice: &mut Dice) -> String {
        let (content, bit) = (self.file(name), dice.below(8));
        let mut bytes = content.padded(HEADER_BYTES);
        bytes[at] ^= 1 << bit;
        *content = Content::new(&bytes, content.len);
        format!("flip bit {bit} of byte {at} of {name}")
    }

    fn remove_all(&mut self, glob: &str) -> Option<String> {
        let (head, tail) = glob.split_once('*')?;
        let is_kept = |name: &String| !(name.starts_with(head) && name.ends_with(tail));
        let count = self.dir.log.len();
        self.dir.log.retain(|name, _| is_kept(name));
        self.dir.links.retain(is_kept);
        (self.dir.log.len() < count).then(|| format!("remove {glob}"))
    }
}

fn flip_bit(subject: &mut Subject, dice: &mut Dice) -> Option<String> {
    let name = subject.pick_file(dice)?;
    let at = subject.pick_position(&name, dice)?;
    Some(subject.flip(&name, at, dice))
}

/// Up to the end of the CRC.
fn flip_header_bit(subject: &mut Subject, dice: &mut Dice) -> Option<String> {
    let name = subject.pick_file(dice)?;
    let at = subject.pick_batch(&name, dice)? + dice.below(21);
    Some(subject.flip(&name, at, dice))
}

/// Often in the last batch, which no later one can contradict.
fn flip_epoch_bit(subject: &mut Subject, dice: &mut Dice) -> Option<String> {
    let is_last = dice.one_in(2);
    let name = if is_last { subject.segments().pop() } else { dice.pick(&subject.segments()) }?;
    let batch =
        if is_last { split(subject.file(&name)).pop()?.0 } else { subject.pick_batch(&name, dice)? };
    let at = batch + EPOCH_BYTES.start + dice.below(EPOCH_BYTES.len());
    Some(subject.flip(&name, at, dice) + ", in an epoch")
}

fn cut(subject: &mut Subject, dice: &mut Dice) -> Option<String> {
    let name = subject.pick_file(dice)?;
    let at =
        if dice.one_in(2) { subject.pick_batch(&name, dice) } else { subject.pick_position(&name, dice) }?;
    let content = subject.file(&name);
    *content = Content::new(&content.data[..at.min(content.data.len())], at);
    Some(format!("cut {name} to {at} bytes"))
}

/// A sector, a page, everything from a sector on, or a few bytes at the border of two batches become zeros or random bytes.
fn overwrite(subject: &mut Subject, dice: &mut Dice) -> Option<String> {
    let name = subject.pick_file(dice)?;
    let (unit, count) = dice.pick(&[(512, 512), (4096, 4096), (512, usize::MAX), (1, 8)])?;
    let at = match unit {
        1 => subject.pick_batch(&name, dice)?.saturating_sub(1 + dice.below(count - 1)),
        _ => subject.pick_position(&name, dice)? / unit * unit,
    };
    let (content, is_random) = (subject.file(&name), dice.one_in(2));
    let mut bytes = content.padded(16);
    let end = at.saturating_add(count).min(bytes.len());
    bytes[at..end].fill_with(|| if is_random { dice.below(256) as u8 } else { 0 });
    *content = Content::new(&bytes, content.len);
    Some(format!("write {} to bytes {at}..{end} of {name}", if is_random { "random bytes" } else { "zeros" }))
}

fn remove_file(subject: &mut Subject, dice: &mut Dice) -> Option<String> {
    let name = subject.pick_file(dice)?;
    subject.take(&name).map(|_| format!("remove {name}"))
}

/// With its indexes and its producer snapshot.
fn remove_last_segment(subject: &mut Subject, _: &mut Dice) -> Option<String> {
    let name = subject.segments().pop()?;
    subject.remove_all(&name.replace(".log", ".*"))
}

fn remove_glob(subject: &mut Subject, dice: &mut Dice) -> Option<String> {
    subject.remove_all(dice.pick(GLOBS)?)
}

/// One file, or all segments, as `copytruncate` of a log rotation leaves them.
fn empty(subject: &mut Subject, dice: &mut Dice) -> Option<String> {
    let names = if dice.one_in(4) { subject.segments() } else { vec![subject.pick_file(dice)?] };
    names.iter().for_each(|name| *subject.file(name) = Content::default());
    (!names.is_empty()).then(|| format!("empty {}", names.join(", ")))
}

/// Adds a suffix to one file or to all segments, or gives a segment another offset.
fn rename(subject: &mut Subject, dice: &mut Dice) -> Option<String> {
    let suffix = dice.pick(&[".1", ".bak", ".deleted", ""])?;
    let pairs = if suffix.is_empty() {
        let name = dice.pick(&subject.segments())?;
        let offset = name[..20].parse::<u64>().unwrap() ^ 1 << dice.below(12);
        vec![(name, format!("{offset:020}.log"))]
    } else {
        let names = if dice.one_in(4) { subject.segments() } else { vec![subject.pick_file(dice)?] };
        names.into_iter().map(|name| (name.clone(), name + suffix)).collect()
    };
    for (old, new) in &pairs {
        let content = subject.take(old)?;
        let files = if old == META { &mut subject.dir.others } else { &mut subject.dir.log };
        files.insert(new.clone(), content);
    }
    let texts = Vec::from_iter(pairs.iter().map(|(old, new)| format!("{old} to {new}")));
    (!texts.is_empty()).then(|| format!("rename {}", texts.join(", ")))
}

/// Copies an older backup of the metadata partition over the files.
fn copy_backup(subject: &mut Subject, dice: &mut Dice) -> Option<String> {
    let own = &subject.origin;
    let mut backups = own.relatives();
    backups.retain(|old| {
        (1..own.end).contains(&old.end) && old.identity("directory.id") == own.identity("directory.id")
    });
    let backup = dice.pick(&backups).filter(|_| subject.dir.partition_link != Some(Link::Dangling))?;
    subject.dir.log.extend(backup.dir.log.clone());
    Some(format!("copy {} on top", backup.name))
}

fn link(subject: &mut Subject, dice: &mut Dice) -> Option<String> {
    let link = if dice.one_in(2) { Link::Dangling } else { Link::ToTarget };
    let text = if link == Link::Dangling { "a dangling link" } else { "a link to it" };
    if dice.one_in(3) && subject.dir.partition_link.is_none() {
        subject.dir.partition_link = Some(link);
        if link == Link::Dangling {
            subject.remove_all("*");
        }
        return Some(format!("replace the partition by {text}"));
    }
    let name = subject.pick_file(dice).filter(|name| name != META)?;
    if link == Link::Dangling {
        subject.take(&name);
    }
    subject.dir.links.insert(name.clone());
    Some(format!("replace {name} by {text}"))
}
