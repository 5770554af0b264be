//! The syntax of JAAS: what was read is written with quotes and comments, and read again with the same result.
#![no_main]

#[path = "../../replica/src/security/jaas.rs"]
mod jaas;

use libfuzzer_sys::fuzz_target;

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\""))
}

fn written(modules: &[jaas::Options]) -> String {
    let option = |(key, value): &(String, String)| format!(" {} /* ; */ = {}", quoted(key), quoted(value));
    modules
        .iter()
        .map(|options| format!("M required{}; // }}\n", String::from_iter(options.iter().map(option))))
        .collect()
}

fuzz_target!(|text: &str| {
    // The written text is longer, and must stay below the limit.
    if text.len() > 10_000 {
        return;
    }
    if let Ok(modules) = jaas::modules(text) {
        assert_eq!(jaas::modules(&written(&modules)), Ok(modules));
    }
    if let Ok(sections) = jaas::sections(text) {
        let all =
            sections.iter().map(|(name, modules)| format!("{} {{ {} }};", quoted(name), written(modules)));
        assert_eq!(jaas::sections(&String::from_iter(all)), Ok(sections));
    }
});
