//! Nodes of different releases exchange these bytes, so no line of the two text files may ever change.
//!
//! They have each sample as serde_json writes it, and then as postcard does, in hexadecimal.

use crate::samples::{Message, requests, responses};
use kraftlog::quorum::Refusal;

#[test]
fn each_request_keeps_its_encoding() {
    check(&requests(), include_str!("requests.txt"));
}

#[test]
fn each_response_keeps_its_encoding() {
    check(&responses(), include_str!("responses.txt"));
}

#[test]
fn a_refusal_is_its_code_and_zero_is_an_error() {
    for code in (-2..200).chain([i16::MIN, i16::MAX]) {
        let (json, compact) = (code.to_string(), postcard::to_allocvec(&code).unwrap());
        let refusal = Refusal::from_code(code);
        assert_eq!(serde_json::from_str(&json).ok(), refusal);
        assert_eq!(postcard::from_bytes(&compact).ok(), refusal);

        if let Some(refusal) = refusal {
            assert_eq!(serde_json::to_string(&refusal).unwrap(), json);
        }
    }
}

fn check<M: Message>(messages: &[M], pinned: &str) {
    let mut lines = Vec::new();
    for message in messages {
        let json = serde_json::to_string(message).unwrap();
        assert_eq!(&serde_json::from_str::<M>(&json).unwrap(), message);
        assert_eq!(&serde_json::from_reader::<_, M>(json.as_bytes()).unwrap(), message);
        lines.push(json);

        let compact = postcard::to_allocvec(message).unwrap();
        assert_eq!(&postcard::from_bytes::<M>(&compact).unwrap(), message);
        lines.push(compact.iter().map(|byte| format!("{byte:02x}")).collect());
    }
    assert!(pinned.lines().eq(&lines), "the encoding is now:\n{}", lines.join("\n"));
}
