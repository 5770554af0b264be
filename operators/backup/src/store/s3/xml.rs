//! Takes texts from the XML of S3. It also reads documents that a parser refuses, such as one with a control character.

/// The content of the first element with this name, still escaped.
pub(super) fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = xml.split_once(&format!("<{name}>"))?;
    rest.split_once(&format!("</{name}>")).map(|(content, _)| content)
}
