//! The picture of the ratios. Each bar begins at 1 on a logarithmic scale, so "half" and "twice" have the same length.
//!
//! The picture has its own background, because it cannot know the colours of the page that shows it.

use super::{list, ratio, shown_rows, text};
use serde_json::Value;

/// Positions and lengths in pixels.
const LABELS_LEFT: f64 = 28.0;
const PEERS_LEFT: f64 = 360.0;
const BARS_LEFT: f64 = 540.0;
const BARS_TOP: usize = 56;
const DOUBLING_WIDTH: f64 = 48.0;
const LINE_HEIGHT: usize = 22;

const AHEAD: &str = "#2f6f9f";
const BEHIND: &str = "#c2570c";

pub(super) fn svg(runs: &Value) -> String {
    let doublings = || list(runs).iter().flat_map(shown_rows).map(|row| ratio(row).0.log2());
    let (first, last) = (doublings().fold(-1.0, f64::min).floor(), doublings().fold(1.0, f64::max).ceil());
    let x = |doublings: f64| (BARS_LEFT + (doublings - first) * DOUBLING_WIDTH).round();
    let (one, mut y, mut rows) = (x(0.0), BARS_TOP, String::new());
    for run in list(runs) {
        y += LINE_HEIGHT;
        rows += &format!("<text x=\"16\" y=\"{y}\" font-weight=\"bold\">{}</text>\n", plain(run, "title"));
        for row in shown_rows(run) {
            y += LINE_HEIGHT;
            let ((value, shown), label, peer) = (ratio(row), plain(row, "label"), plain(row, "peer"));
            let end = x(value.log2());
            let (colour, anchor, at) =
                if value < 1.0 { (BEHIND, "end", end - 6.0) } else { (AHEAD, "start", end + 6.0) };
            rows += &format!(
                "<text x=\"{LABELS_LEFT}\" y=\"{y}\">{label}</text><text x=\"{PEERS_LEFT}\" y=\"{y}\">{peer}</text>\
                 <path d=\"M{one} {}H{end}\" stroke=\"{colour}\" stroke-width=\"14\"/>\
                 <text x=\"{at}\" y=\"{y}\" text-anchor=\"{anchor}\">{shown}</text>\n",
                y - 5
            );
        }
        y += 6;
    }
    let scale = String::from_iter((first as i32..=last as i32).map(|doublings| {
        let (at, value) = (x(f64::from(doublings)), 2_f64.powi(doublings));
        format!(
            "<path d=\"M{at} {BARS_TOP}V{y}\" stroke=\"#e8eaed\"/><text x=\"{at}\" y=\"{}\" text-anchor=\"middle\">{value}</text>\n",
            BARS_TOP - 6
        )
    }));
    let (width, height) = (x(last) + 40.0, y + 12);
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" font-family=\"sans-serif\" font-size=\"14\" fill=\"#1f2328\">\n\
         <rect width=\"{width}\" height=\"{height}\" rx=\"8\" fill=\"#ffffff\"/>\n\
         <text x=\"16\" y=\"26\" font-size=\"16\" font-weight=\"bold\">kraftlog relative to its peer: higher is better, 1 is equal</text>\n\
         {scale}{rows}<path d=\"M{one} {BARS_TOP}V{y}\" stroke=\"#1f2328\" stroke-width=\"1.5\"/>\n</svg>\n"
    )
}

/// A text of the table without its Markdown, as XML.
fn plain(object: &Value, key: &str) -> String {
    text(object, key).replace('`', "").replace('&', "&amp;").replace('<', "&lt;")
}
