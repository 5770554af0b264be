//! The messages that earlier releases have encoded are understood, and get the same bytes again.
//!
//! `tests/fixtures/earlier-versions/ORIGIN.md` describes the files.

use crate::samples::{Message, requests, responses};
use kraftlog_tests::fixtures;

/// The releases that have the feature `serde`.
const COMMITS: [&str; 1] = ["22257f0"];

#[test]
fn each_request_of_an_earlier_release_is_understood() {
    check("requests", &requests());
}

#[test]
fn each_response_of_an_earlier_release_is_understood() {
    check("responses", &responses());
}

/// Each stored message must be one of the samples. A later release may have more of them.
fn check<M: Message>(name: &str, samples: &[M]) {
    for commit in COMMITS {
        let path = fixtures::root().join(format!("earlier-versions/{commit}-{name}.txt"));
        let text = std::fs::read_to_string(&path).unwrap();
        let lines = Vec::from_iter(text.lines());
        assert!(!lines.is_empty(), "{path:?} is empty");

        for pair in lines.chunks(2) {
            let (json, compact) = (pair[0], from_hex(pair[1]));

            let message: M = serde_json::from_str(json).unwrap();
            assert!(samples.contains(&message), "{commit}: {json} now means {message:?}");
            assert_eq!(postcard::from_bytes::<M>(&compact).unwrap(), message, "{commit}");

            // A node of that release must understand this one, too.
            assert_eq!(serde_json::to_string(&message).unwrap(), json, "{commit}");
            assert_eq!(postcard::to_allocvec(&message).unwrap(), compact, "{commit}: {json}");
        }
    }
}

fn from_hex(text: &str) -> Vec<u8> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
}
