//! The layers of each crate: a file imports only from its own layer and from those below it, and never in a circle.

use crate::repository::{files, root};
use proc_macro2::{Delimiter, TokenStream, TokenTree};
use std::collections::{BTreeMap, BTreeSet};

/// The folder of each crate of the product, and its layers, the lowest first. A layer is a list of modules; `lib` is above all,
/// unless it has a place.
const LAYERS: [(&str, &[&str]); 9] = [
    (
        "codecs",
        &[
            "error varint crc encoding quoted text_lines names secrets properties",
            "uuid cursor tagged json features compress",
            "control metadata index producer_snapshot epochs offsets_file partition_metadata meta_properties quorum",
            "batch transactions",
        ],
    ),
    (
        "io",
        &[
            "error access buf heap sync runs_on executor timer ticks together refusal kept_files",
            "registry lock file_system",
            "disk rt atomic conformance",
            "uring",
            "system probe",
            "task thread_rt sim",
        ],
    ),
    (
        "image",
        &[
            "error boxed_iter prefetch jobs interner name_order tree tree_difference map trie trie_difference hash_index",
            "replica_codes partition entry page stored_page page_editor page_difference topics topic_difference settings security nodes incomplete",
            "image difference broker_partitions event loss effects",
            "new_topics new_entries new_settings topic_editor unchecked_topics waiting_changes set_packer settings_packer pack draft records undo",
            "replay load write journal editor",
        ],
    ),
    (
        "engine",
        &[
            "values",
            "sync",
            "metrics",
            "log_state",
            "files",
            "recover",
            "inspect",
            "lane",
            "log",
            "bare_log",
            "snapshot",
            "store",
            "wal raft_store",
            "scram",
            "settings",
            "bootstrap",
            "node",
            "format",
            "loader",
            "quorum",
            "conversions",
            "prelude",
            "internal",
            "fuzzing",
            "loom_models",
        ],
    ),
    ("operators/tools", &["plan_id", "offline", TOOLS]),
    ("operators/kraftlog", &[]),
    (
        "operators/replica",
        &[
            "wire",
            "error changed",
            "security config status directory",
            "protocol net images earlier checksums",
            "copy driver observer",
            "revert fuzzing",
            "lib",
            "golden oracle simulation",
        ],
    ),
    (
        "operators/backup",
        &[
            "error hash progress schedule",
            "keys name clock manifest line options source",
            "origin archive",
            "store",
            "write read",
        ],
    ),
    ("cli", &["base", "options", "views", "commands", "main"]),
];
const TOOLS: &str = "check verify repair restore";

/// A path from the root of the crate, such as `["log", "append"]`.
type Module = Vec<String>;

#[test]
fn each_crate_of_the_product_has_layers() {
    for file in files(&root(), "Cargo.toml") {
        let folder = file.parent().expect("a folder");
        let manifest = std::fs::read_to_string(&file).expect("text");
        if manifest.contains("[package]") && !manifest.contains("publish = false") {
            assert!(
                LAYERS.iter().any(|(name, _)| folder.ends_with(name)),
                "give {} a row in LAYERS",
                folder.display()
            );
        }
    }
}

#[test]
fn each_layer_imports_only_from_those_below_it() {
    let mut upwards = Vec::new();

    for (folder, layers) in LAYERS {
        let layer = |module: &Module| {
            let name = module.first().map_or("lib", String::as_str);
            let place = layers.iter().position(|layer| layer.split(' ').any(|known| known == name));
            let place = place.or(module.is_empty().then_some(layers.len()));
            place.unwrap_or_else(|| panic!("give `{name}` of {folder} a place in LAYERS"))
        };

        for (from, imported) in imports(folder) {
            let own = layer(&from);
            let above = imported.iter().filter(|to| layer(to) > own);
            upwards.extend(
                above.map(|to| format!("{folder}: {} imports crate::{}", from.join("::"), to.join("::"))),
            );
        }
    }
    assert!(upwards.is_empty(), "{upwards:#?}");
}

#[test]
fn each_part_of_recovery_imports_only_from_those_before_it() {
    let parts = ["read", "decide", "apply", "run"];
    let part = |module: &Module| match &module[..] {
        [folder, name, ..] if folder == "recover" => {
            let place = parts.iter().position(|part| part == name);
            Some(place.unwrap_or_else(|| panic!("move recover/{name} into one of {parts:?}")))
        }
        _ => None,
    };

    let mut seen = BTreeSet::new();
    for (from, imported) in imports("engine") {
        let Some(own) = part(&from) else { continue };
        let later = imported.iter().find(|to| part(to).is_some_and(|other| other > own));
        assert_eq!(later, None, "{from:?}");
        seen.insert(own);
    }
    assert_eq!(seen.len(), parts.len());
}

/// What two tools need goes below both.
#[test]
fn no_tool_imports_another_one() {
    has_no_import_of_a_sibling("operators/tools", |module| {
        module.first().filter(|name| TOOLS.split(' ').any(|tool| tool == *name))
    });
}

/// What two commands need goes below both.
#[test]
fn no_command_imports_another_one() {
    has_no_import_of_a_sibling("cli", |module| module.get(1).filter(|_| module[0] == "commands"));
}

/// `child` names the sibling to which a module belongs, if any.
fn has_no_import_of_a_sibling(folder: &str, child: fn(&Module) -> Option<&String>) {
    for (from, imported) in imports(folder) {
        let Some(own) = child(&from) else { continue };
        let sibling = imported.iter().find(|to| child(to).is_some_and(|other| other != own));
        assert_eq!(sibling, None, "{from:?}");
    }
}

#[test]
fn no_files_import_each_other_in_a_circle() {
    let circles: Vec<String> = LAYERS.iter().flat_map(|(folder, _)| circles(folder)).collect();
    assert!(circles.is_empty(), "{circles:#?}");
}

fn circles(folder: &str) -> Vec<String> {
    let (imports, mut visited, mut circles) = (imports(folder), BTreeSet::new(), Vec::new());
    // Each entry is a chain of imports. The stack makes the search depth-first.
    let mut chains: Vec<Vec<&Module>> = imports.keys().map(|module| vec![module]).collect();
    while let Some(chain) = chains.pop() {
        let (last, before) = chain.split_last().expect("a chain has a file");
        if let Some(first) = before.iter().position(|module| module == last) {
            let files: Vec<String> = chain[first..].iter().map(|module| module.join("::")).collect();
            circles.push(format!("{folder}: {}", files.join(" -> ")));
        } else if visited.insert(*last) {
            chains.extend(imports[*last].iter().map(|next| [&chain[..], &[next]].concat()));
        }
    }
    circles
}

#[test]
fn the_path_of_a_file_tells_what_runs_it() {
    let sources = sources_of("engine");
    for (module, _) in sources.iter().filter(|(_, text)| text.contains("impl LogLane")) {
        assert!(module.join("/").starts_with("lane/log_lane/"), "{module:?} has functions of the log lane");
    }
}

#[test]
fn the_quorum_uses_only_the_named_steps_of_the_log() {
    let mut sources = sources_of("engine");
    sources.retain(|module, _| module.first().is_some_and(|folder| folder == "quorum"));
    assert!(!sources.is_empty());

    for (module, text) in sources {
        assert_eq!(
            ["lane::shared", "shared()"].iter().find(|name| text.contains(**name)),
            None,
            "{module:?}"
        );
    }
}

#[test]
fn offline_writes_nothing_and_the_tools_read_no_log_by_themselves() {
    for (module, text) in sources_of("operators/tools") {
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
            _ => &["BatchReader", "read_segments", "read_batches"],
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
        let is_allowed = ["commands/dump", "commands/demo"].iter().any(|start| path.starts_with(start));
        assert!(reader.is_none() || is_allowed, "{path} uses {reader:?}; kraftlog::offline has the reader");
    }
}

#[test]
fn no_command_reads_a_store_by_itself() {
    for (module, text) in sources_of("cli") {
        let reads = [".backups_at(", ".manifest(", ".compare_hash(", "unpack("];
        let reader = reads.iter().find(|name| text.contains(**name));
        assert_eq!(reader, None, "{module:?}; kraftlog_backup::Reader has the rules");
    }
}

/// A program that copies an example has only the engine, and perhaps a later version of it.
#[test]
fn no_example_uses_a_hidden_name_or_a_tool() {
    for file in files(&root().join("engine/examples"), ".rs") {
        let text = std::fs::read_to_string(&file).expect("text");
        let hidden =
            ["internal::", ".follower(", ".campaign(", ".learn(", ".announcement(", ".append_leader_change("];
        let of_tools =
            ["offline", "check", "verify", "repair", "restore"].map(|tool| format!("kraftlog::{tool}"));

        let mut names = hidden.into_iter().chain(of_tools.iter().map(String::as_str));
        assert_eq!(names.find(|name| text.contains(name)), None, "{}", file.display());
    }
}

/// The text of each file, except files that have only tests.
fn sources_of(folder: &str) -> BTreeMap<Module, String> {
    let top = root().join(folder).join("src");
    let (mut sources, mut folders) = (BTreeMap::new(), vec![(top, Module::new())]);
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
    let tokens = only_imports(code);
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

/// Leaves out what names a file without importing it: items for tests, `pub(in path)`, and `$crate::path`, which is an import of the file
/// that uses the macro.
fn only_imports(code: TokenStream) -> Vec<TokenTree> {
    let is_sign =
        |token: &TokenTree, wanted| matches!(token, TokenTree::Punct(sign) if sign.as_char() == wanted);
    let is_for_tests =
        |attribute: &str| attribute == "cfg (test)" || attribute.starts_with("cfg (all (test ,");
    let ends_item = |token: &TokenTree| {
        is_sign(token, ';')
            || matches!(token, TokenTree::Group(block) if block.delimiter() == Delimiter::Brace)
    };

    let mut kept: Vec<TokenTree> = Vec::new();
    let mut tokens = code.into_iter().peekable();
    while let Some(token) = tokens.next() {
        match &token {
            TokenTree::Group(attribute) if is_for_tests(&attribute.stream().to_string()) => {
                tokens.find(ends_item);
            }
            TokenTree::Group(scope) if scope.stream().to_string().starts_with("in ") => {}
            TokenTree::Ident(name)
                if name == "crate" && kept.last().is_some_and(|last| is_sign(last, '$')) =>
            {
                while tokens
                    .next_if(|next| is_sign(next, ':') || matches!(next, TokenTree::Ident(_)))
                    .is_some()
                {}
            }
            _ => kept.push(token),
        }
    }
    kept
}
