//! The color palette of all reports.
//!
//! Each meaning has the same color everywhere: in the plots, the timeline, the message diagram and
//! the pages. The three outcomes differ in lightness as well as in hue, so they stay distinct in
//! print and for readers with red-green color blindness. The quantiles follow viridis, whose
//! lightness decreases evenly.

use glomers_check::OperationKind;

/// A semantic color, with a light and a dark variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ink {
    /// The main text.
    Text,
    /// Secondary text: axis labels, captions.
    Muted,
    /// Grid lines.
    Grid,
    /// The background.
    Paper,
    /// A successful operation.
    Ok,
    /// An operation whose outcome is unknown.
    Info,
    /// A failed operation.
    Fail,
    /// A fault and its duration.
    Fault,
    /// The median.
    Median,
    /// The 0.95 quantile.
    P95,
    /// The 0.99 quantile.
    P99,
    /// The largest value.
    Max,
    /// Traffic between nodes.
    Server,
    /// Traffic with a client.
    Client,
    /// A message that did not arrive.
    Lost,
}

impl Ink {
    /// The colors that the pages' style sheets use.
    pub const OF_PAGES: &[Ink] =
        &[Ink::Text, Ink::Muted, Ink::Grid, Ink::Paper, Ink::Ok, Ink::Info, Ink::Fail, Ink::Fault];

    /// The color of an outcome; an operation that is still running is muted.
    pub fn of(kind: OperationKind) -> Ink {
        match kind {
            OperationKind::Invoke => Ink::Muted,
            OperationKind::Ok => Ink::Ok,
            OperationKind::Fail => Ink::Fail,
            OperationKind::Info => Ink::Info,
        }
    }

    /// The color on a light background, as `#rrggbb`.
    pub fn light(self) -> &'static str {
        self.definition().1
    }

    /// The color on a dark background, as `#rrggbb`.
    pub fn dark(self) -> &'static str {
        self.definition().2
    }

    /// The CSS class of this color in an SVG.
    pub fn class(self) -> &'static str {
        self.definition().0
    }

    /// The class, the light color and the dark color.
    fn definition(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Ink::Text => ("text", "#1c2330", "#e8eaf0"),
            Ink::Muted => ("muted", "#667085", "#98a2b3"),
            Ink::Grid => ("grid", "#e4e7ec", "#2c3340"),
            Ink::Paper => ("paper", "#ffffff", "#14181f"),
            Ink::Ok => ("ok", "#2a78b8", "#5aa9e6"),
            Ink::Info => ("info", "#e39a00", "#ffbf3f"),
            Ink::Fail => ("fail", "#c81d5f", "#ff5c93"),
            Ink::Fault => ("fault", "#8a5a2b", "#d6a06b"),
            Ink::Median => ("median", "#4fb35c", "#b8de29"),
            Ink::P95 => ("p95", "#21908c", "#3dbc74"),
            Ink::P99 => ("p99", "#3b528b", "#46a5c9"),
            Ink::Max => ("max", "#440154", "#b79cf0"),
            Ink::Server => ("server", "#2a78b8", "#5aa9e6"),
            Ink::Client => ("client", "#8f9bb0", "#7b879b"),
            Ink::Lost => ("lost", "#c81d5f", "#ff5c93"),
        }
    }
}
