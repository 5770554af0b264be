//! Runs the commands of the shell.

use super::line::Line;
use super::place::{Place, join};
use crate::base::exit::{Exit, Failure};
use crate::base::output::{Output, report};
use crate::base::quoting::printable;
use crate::options::wildcards::has_wildcards;
use crate::views::state::tree::Node;
use clap::CommandFactory;
use serde::Serialize;
use serde_json::Value;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

type Done = Result<(), Failure>;

/// A line of the JSON output. The keys of each are in the order of the alphabet.
#[derive(Serialize)]
#[serde(untagged)]
enum LineView<'a> {
    Path { directory: bool, path: String },
    File { path: String, value: Value },
    History { command: &'a str, number: usize },
    Help { help: &'a str },
}

/// What lasts from one command to the next.
pub(crate) struct Session<'a> {
    out: &'a mut Output,
    pub(super) current: Rc<Place<'a>>,
    history: Vec<String>,
    /// Columns of the terminal; 0 without one.
    pub(super) width: usize,
    /// Set by Ctrl-C, to end the output of a command.
    pub(super) interrupted: Arc<AtomicBool>,
    pub(super) has_ended: bool,
    /// The status of the last command that failed.
    pub(crate) exit: Exit,
}

impl<'a> Session<'a> {
    pub(crate) fn new(root: Node<'a>, out: &'a mut Output) -> Session<'a> {
        let current = Place::root(root);
        let interrupted = Arc::default();
        Session {
            out,
            current,
            history: Vec::new(),
            width: 0,
            interrupted,
            has_ended: false,
            exit: Exit::SOUND,
        }
    }

    /// Runs a line of the input. Fails only if the output cannot be written.
    pub(super) fn run_typed(&mut self, text: &str) -> Done {
        let Some(line) = Line::typed(text).transpose() else { return Ok(()) };
        self.history.push(text.to_owned());
        self.interrupted.store(false, Ordering::Relaxed);
        match line.and_then(|line| self.run(line)) {
            Err(failure) if [Exit::USAGE, Exit::FINDINGS].contains(&failure.exit) => self.complain(&failure),
            result => result.and_then(|()| self.out.flush()),
        }
    }

    pub(crate) fn run(&mut self, line: Line) -> Done {
        match line {
            Line::Cat { paths } => self.each("cat", &paths, |session, path, place| {
                if place.node.is_directory() {
                    session.bad_path("cat", path, "Is a directory")
                } else {
                    session.tree(&place, 0)
                }
            }),
            Line::Cd { path } => self.each("cd", &[path], |session, path, place| {
                if !place.node.is_directory() {
                    return session.bad_path("cd", path, "not a directory.");
                }
                session.current = place;
                Ok(())
            }),
            Line::Exit => {
                self.has_ended = true;
                Ok(())
            }
            Line::Find { paths } => self.each("find", &paths, |session, path, place| {
                session.find(&place, &if has_wildcards(path) { place.path() } else { path.to_owned() })
            }),
            Line::Help => self.help(&Line::command().render_help().to_string()),
            Line::History { count } => {
                let first = self.history.len().saturating_sub(count.unwrap_or(usize::MAX));
                (1..).zip(self.history.clone()).skip(first).try_for_each(|(number, text)| {
                    self.line(&format!("{number:5}  {text}"))?;
                    self.object(|| LineView::History { command: &text, number })
                })
            }
            Line::Ls { paths } => self.ls(&paths),
            Line::Man { command } => self.help(&Line::manual(&command)?),
            Line::Pwd => {
                self.line(&self.current.path()).and_then(|()| self.path_object(&Rc::clone(&self.current)))
            }
            Line::Tree { paths } => self.each("tree", &paths, |session, _, place| session.tree(&place, 0)),
        }
    }

    /// Visits what the paths name. Reports those that name nothing, with Kafka's texts.
    fn each(
        &mut self,
        command: &str,
        paths: &[String],
        mut visit: impl FnMut(&mut Self, &str, Rc<Place<'a>>) -> Done,
    ) -> Done {
        let missing = match command {
            "cat" | "tree" => "No such file or directory.",
            "cd" => "no such directory.",
            _ => "no such file or directory.",
        };
        for path in paths {
            let places = self.current.resolve(path);
            if places.is_empty() {
                self.bad_path(command, path, missing)?;
            }
            places.into_iter().try_for_each(|place| visit(self, path, place))?;
        }
        Ok(())
    }

    fn tree(&mut self, place: &Rc<Place<'a>>, indent: usize) -> Done {
        if let Node::File(content) = &place.node {
            let entry = content();
            self.line(&format!("{:indent$}{}", "", entry.text))?;
            self.object(|| LineView::File { path: place.path(), value: entry.json })?;
        }
        place.children().iter().try_for_each(|child| {
            self.line(&format!("{:indent$}{}:", "", child.name))?;
            self.tree(child, indent + 2)
        })
    }

    fn find(&mut self, place: &Rc<Place<'a>>, path: &str) -> Done {
        self.line(path)?;
        self.path_object(place)?;
        place.children().iter().try_for_each(|child| self.find(child, &join(path, &child.name)))
    }

    fn ls(&mut self, paths: &[String]) -> Done {
        let mut files = Vec::new();
        let mut directories = Vec::new();
        self.each("ls", paths, |_, _, place| {
            if place.node.is_directory() { &mut directories } else { &mut files }.push(place);
            Ok(())
        })?;

        self.columns(&files)?;
        for (index, directory) in directories.iter().enumerate() {
            let children = directory.children();
            if files.len() + directories.len() > 1 && !children.is_empty() {
                if files.len() + index > 0 {
                    self.line("")?;
                }
                self.line(&format!("{}:", directory.name))?;
            }
            self.columns(&children)?;
        }
        Ok(())
    }

    fn columns(&mut self, places: &[Rc<Place<'a>>]) -> Done {
        let names: Vec<_> = places.iter().map(|place| printable(&place.name)).collect();
        let width = names.iter().map(|name| name.chars().count()).max().unwrap_or(0) + 2;
        let rows = names.len().div_ceil((self.width / width).max(1));
        for row in 0..rows {
            let cells = (row..names.len()).step_by(rows).map(|index| {
                let width = if index + rows < names.len() { width } else { 0 };
                format!("{:width$}", names[index])
            });
            self.line(&String::from_iter(cells))?;
        }
        places.iter().try_for_each(|place| self.path_object(place))
    }

    fn help(&mut self, text: &str) -> Done {
        self.out.line(text.trim_end())?;
        self.object(|| LineView::Help { help: text })
    }

    fn path_object(&mut self, place: &Place<'a>) -> Done {
        self.object(|| LineView::Path { directory: place.node.is_directory(), path: place.path() })
    }

    fn line(&mut self, text: &str) -> Done {
        self.check_interrupt()?;
        if self.out.is_json() { Ok(()) } else { self.out.line(printable(text)) }
    }

    fn object<'v>(&mut self, object: impl FnOnce() -> LineView<'v>) -> Done {
        self.check_interrupt()?;
        if self.out.is_json() { self.out.object_as_it_is(&object()) } else { Ok(()) }
    }

    fn check_interrupt(&self) -> Done {
        if self.interrupted.load(Ordering::Relaxed) {
            return Err(Failure::new(Exit::FINDINGS, "Interrupted", "interrupted"));
        }
        Ok(())
    }

    fn bad_path(&mut self, command: &str, path: &str, text: &str) -> Done {
        self.check_interrupt()?;
        self.complain(&Failure::new(
            Exit::FINDINGS,
            "BadPath",
            format!("{command}: {}: {text}", printable(path)),
        ))
    }

    fn complain(&mut self, failure: &Failure) -> Done {
        self.out.flush()?;
        report(failure, self.out.is_json());
        self.exit = failure.exit;
        Ok(())
    }
}
