//! The layers of `engine/src`: a file imports only from its own folder and from folders below it, and never in a circle.

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The modules of the crate, the lowest first. The empty name is `lib.rs`.
const ORDER: &str = "values sync metrics contents files recover lane log snapshot control scram settings bootstrap node \
                     format loader offline tools deprecated fuzzing loom_models ";
const LOOSE_FILES_MAX: usize = 8;

/// A path from the root of the crate, such as `["log", "append"]`.
type Module = Vec<String>;

#[test]
fn each_layer_imports_only_from_those_below_it() {
    let layer = |module: &Module| {
        let name = module.first().map_or("", String::as_str);
        ORDER
            .split(' ')
            .position(|layer| layer == name)
            .unwrap_or_else(|| panic!("give `{name}` a place in ORDER"))
    };
    let mut upwards = Vec::new();
    for (from, imported) in imports("engine") {
        let above = imported.iter().filter(|to| layer(to) > layer(&from));
        upwards.extend(above.map(|to| format!("{} imports crate::{}", from.join("::"), to.join("::"))));
    }
    assert!(upwards.is_empty(), "{upwards:#?}");
}

/// `restore` is in every build, and the others are not.
#[test]
fn no_tool_imports_another_one() {
    for (from, imported) in imports("engine").iter().filter(|(from, _)| from.len() > 1 && from[0] == "tools")
    {
        let other = imported.iter().find(|to| to.len() > 1 && to[0] == "tools" && to[1] != from[1]);
        assert_eq!(other, None, "{from:?}");
    }
}

#[test]
fn no_files_import_each_other_in_a_circle() {
    ["engine", "replica"].into_iter().for_each(has_no_circle);
}

fn has_no_circle(folder: &str) {
    let (imports, mut visited, mut circles) = (imports(folder), BTreeSet::new(), Vec::new());
    // Each entry is a chain of imports. The stack makes the search depth-first.
    let mut chains: Vec<Vec<&Module>> = imports.keys().map(|module| vec![module]).collect();
    while let Some(chain) = chains.pop() {
        let (last, before) = chain.split_last().expect("a chain has a file");
        if let Some(first) = before.iter().position(|module| module == last) {
            circles
                .push(chain[first..].iter().map(|module| module.join("::")).collect::<Vec<_>>().join(" -> "));
        } else if visited.insert(*last) {
            chains.extend(imports[*last].iter().map(|next| [&chain[..], &[next]].concat()));
        }
    }
    assert!(circles.is_empty(), "{circles:#?}");
}

#[test]
fn the_path_of_a_file_tells_what_runs_it() {
    let sources = sources();
    for (module, _) in sources.iter().filter(|(_, text)| text.contains("impl LogLane")) {
        assert!(module.join("/").starts_with("lane/log_lane/"), "{module:?} has functions of the log lane");
    }
    let is_folder = |module: &Module| sources.keys().any(|other| other.len() > 1 && other[..1] == module[..]);
    let loose: Vec<_> = sources.keys().filter(|module| module.len() <= 1 && !is_folder(module)).collect();
    assert!(loose.len() <= LOOSE_FILES_MAX, "{loose:?} are in no folder");
}

#[test]
fn offline_writes_nothing_and_the_tools_read_no_log_by_themselves() {
    for (module, text) in sources() {
        let banned: &[&str] = match module.first().map(String::as_str) {
            Some("offline") => &[
                "OpenHow::Create",
                "OpenHow::Write",
                "disk.rename(",
                "disk.remove",
                "create_dir",
                "atomic::",
                "lock_dir",
            ],
            Some("tools") => &["BatchReader", "BatchScan"],
            _ => &[],
        };
        assert_eq!(banned.iter().find(|name| text.contains(**name)), None, "{module:?}");
    }
}

#[test]
fn of_the_commands_only_dump_reads_batches() {
    for (module, text) in sources_of("cli") {
        let path = module.join("/");
        let reads = [
            "Batch::check",
            "Batch::parse",
            "BatchHeader::parse",
            "Batches::new",
            "SnapshotLoader",
            "Replayer",
        ];
        let reader = reads.iter().find(|name| text.contains(**name));
        // The demo checks what it reads from its open log.
        let is_allowed = ["dump", "commands/dump", "demo"].iter().any(|start| path.starts_with(start));
        assert!(reader.is_none() || is_allowed, "{path} uses {reader:?}; kraftlog::offline has the reader");
    }
}

fn sources() -> BTreeMap<Module, String> {
    sources_of("engine")
}

/// The text of each file, except files that have only tests.
fn sources_of(folder: &str) -> BTreeMap<Module, String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../{folder}/src"));
    let (mut sources, mut folders) = (BTreeMap::new(), vec![(root, Module::new())]);
    while let Some((folder, parent)) = folders.pop() {
        for entry in std::fs::read_dir(folder).expect("a folder") {
            let path = entry.expect("an entry").path();
            let name = path.file_stem().expect("a name").to_string_lossy().into_owned();
            let is_code =
                path.extension().is_some_and(|extension| extension == "rs") && !name.ends_with("tests");
            let mut module = parent.clone();
            module.extend((name != "mod" && name != "lib").then_some(name));
            if path.is_dir() {
                folders.push((path, module));
            } else if is_code {
                sources.insert(module, std::fs::read_to_string(path).expect("text"));
            }
        }
    }
    sources
}

/// For each file, the other files that its code names.
fn imports(folder: &str) -> BTreeMap<Module, BTreeSet<Module>> {
    let sources = sources_of(folder);
    let file_of = |mut path: Module| {
        while !sources.contains_key(&path) {
            path.pop();
        }
        path
    };
    let imports_of = |(module, text): (&Module, &String)| {
        let mut paths = Vec::new();
        collect_paths(text.parse().expect("Rust code"), module, false, &mut paths);
        (module.clone(), paths.into_iter().map(file_of).filter(|file| file != module).collect())
    };
    sources.iter().map(imports_of).collect()
}

/// Finds each `a::b`, as a path that begins at `base`. In the braces of `a::{b, c}`, a single name is a path, too.
fn collect_paths(code: TokenStream, base: &Module, is_list: bool, paths: &mut Vec<Module>) {
    let tokens: Vec<TokenTree> = code.into_iter().collect();
    let is_colon =
        |at: usize| matches!(tokens.get(at), Some(TokenTree::Punct(sign)) if sign.as_char() == ':');
    let mut begun: Option<Module> = None;
    for (at, token) in tokens.iter().enumerate().filter(|(at, _)| !is_colon(*at)) {
        let continues = is_colon(at + 1) && is_colon(at + 2);
        match (token, begun.take()) {
            (TokenTree::Ident(name), path) if path.is_some() || continues || is_list => {
                let mut path = path.unwrap_or_else(|| base.clone());
                match name.to_string().as_str() {
                    "crate" => path.clear(),
                    "super" => drop(path.pop()),
                    "self" => {}
                    name => path.push(name.to_owned()),
                }
                if continues { begun = Some(path) } else { paths.push(path) }
            }
            (TokenTree::Group(list), Some(path)) => collect_paths(list.stream(), &path, true, paths),
            (TokenTree::Group(block), None) => {
                let mut inner = base.clone();
                if let [.., TokenTree::Ident(keyword), TokenTree::Ident(name)] = &tokens[..at]
                    && keyword == "mod"
                    && block.delimiter() == Delimiter::Brace
                {
                    inner.push(name.to_string());
                }
                collect_paths(block.stream(), &inner, false, paths);
            }
            (_, path) => paths.extend(path),
        }
    }
}
