//! Takes texts from the XML of S3. It also reads documents that a parser refuses, such as one with a control character.

/// The content of the first element with this name, still escaped.
pub(super) fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = xml.split_once(&format!("<{name}>"))?;
    rest.split_once(&format!("</{name}>")).map(|(content, _)| content)
}

/// Replaces references such as `&amp;` and `&#x9;`. An `&` that begins none becomes U+FFFD.
pub(super) fn unescape(content: &str) -> String {
    let mut parts = content.split('&');
    let mut text = parts.next().unwrap_or_default().to_owned();

    for part in parts {
        let known = part.split_once(';').and_then(|(name, rest)| Some((character(name)?, rest)));
        let (first, rest) = known.unwrap_or((char::REPLACEMENT_CHARACTER, part));
        text.push(first);
        text.push_str(rest);
    }
    text
}

fn character(name: &str) -> Option<char> {
    match name {
        "amp" => Some('&'),
        "lt" => Some('<'),
        "gt" => Some('>'),
        "quot" => Some('"'),
        "apos" => Some('\''),
        _ => {
            let number = name.strip_prefix('#').filter(|number| !number.contains('+'))?;
            let (digits, radix) = number.strip_prefix('x').map_or((number, 10), |digits| (digits, 16));
            char::from_u32(u32::from_str_radix(digits, radix).ok()?)
        }
    }
}
