//! A drawing and its SVG output, with only the shapes that the reports need. All text is escaped.
//! [`raster`](crate::raster) renders it as a PNG.
//!
//! Colors are semantic ([`Ink`]). Each shape in the file has its light color as an attribute, and a
//! class through which a browser in dark mode overrides that color.

use std::collections::BTreeSet;
use std::fmt::{self, Display, Write};

use crate::escape::Escaped;
use crate::ink::Ink;

/// The font stack of every drawing. The first font is embedded in the binary; the others are
/// fallbacks for browsers.
pub const FONT_FAMILY: &str = "Inter, system-ui, 'Segoe UI', 'Helvetica Neue', Arial, sans-serif";

/// A drawing under construction.
///
/// ```
/// use glomers_canvas::{ink::Ink, svg::{Style, Svg, Text}};
/// let mut drawing = Svg::new(100.0, 20.0, "A line");
/// drawing.line([0.0, 10.0], [100.0, 10.0], Style::stroke(Ink::Grid, 1.0));
/// drawing.text([4.0, 8.0], "a < b", Text::new(Ink::Text, 10.0));
/// assert!(drawing.finish().contains("a &lt; b"));
/// ```
#[derive(Debug)]
pub struct Svg {
    pub(crate) size: Point,
    title: String,
    pub(crate) parts: Vec<Part>,
}

/// A part of a drawing. Later parts cover earlier ones.
#[derive(Debug)]
pub(crate) enum Part {
    Path(Path, Style),
    /// Several texts on one line. The first sets the anchor and the rotation of the whole line.
    Text(Point, Vec<(String, Text)>),
    /// The parts up to the next `TipEnd` have this tooltip.
    Tip(String),
    TipEnd,
}

/// The width of the outline around letters with a halo, in pixels.
pub(crate) const HALO: f64 = 3.0;

/// A point or a size: x then y, in pixels, y downwards.
pub type Point = [f64; 2];

/// How a shape is painted.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Style {
    pub(crate) ink: Ink,
    /// The width of an outline; a filled shape has none.
    pub(crate) width: Option<f64>,
    pub(crate) opacity: f64,
    dashes: Option<(f64, f64)>,
}

impl Style {
    /// A filled shape without an outline.
    pub const fn fill(ink: Ink) -> Style {
        Style { ink, width: None, opacity: 1.0, dashes: None }
    }

    /// An outline, `width` pixels wide, of a shape that is not filled.
    pub const fn stroke(ink: Ink, width: f64) -> Style {
        Style { ink, width: Some(width), opacity: 1.0, dashes: None }
    }

    /// Sets the opacity: 0 is invisible, 1 is solid.
    pub const fn opacity(self, opacity: f64) -> Style {
        Style { opacity, ..self }
    }

    /// Breaks the outline into dashes of `on` pixels, `off` pixels apart.
    pub const fn dashed(self, on: f64, off: f64) -> Style {
        Style { dashes: Some((on, off)), ..self }
    }
}

/// The style of a line of text.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Text {
    pub(crate) ink: Ink,
    pub(crate) size: f64,
    pub(crate) anchor: Anchor,
    pub(crate) bold: bool,
    pub(crate) halo: bool,
    pub(crate) turn_degrees: f64,
}

/// Which part of a text is aligned with its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Anchor {
    /// Its left end.
    Start,
    /// Its middle.
    Middle,
    /// Its right end.
    End,
}

impl Text {
    /// Creates a style with regular weight, a height of `size` pixels, and left alignment.
    pub const fn new(ink: Ink, size: f64) -> Text {
        Text { ink, size, anchor: Anchor::Start, bold: false, halo: false, turn_degrees: 0.0 }
    }

    /// Sets the anchor.
    pub const fn anchor(self, anchor: Anchor) -> Text {
        Text { anchor, ..self }
    }

    /// Makes the text bold.
    pub const fn bold(self) -> Text {
        Text { bold: true, ..self }
    }

    /// Adds an outline in the background color, so that lines below do not cross the letters.
    pub const fn halo(self) -> Text {
        Text { halo: true, ..self }
    }

    /// Rotates the text clockwise around its position.
    pub const fn turned(self, turn_degrees: f64) -> Text {
        Text { turn_degrees, ..self }
    }

    fn attributes(self) -> String {
        let (size, color, class) = (Number(self.size), self.ink.light(), self.ink.class());
        let anchor = match self.anchor {
            Anchor::Start => "",
            Anchor::Middle => r#" text-anchor="middle""#,
            Anchor::End => r#" text-anchor="end""#,
        };
        let weight = if self.bold { r#" font-weight="600""# } else { "" };
        let (halo_class, halo) = if self.halo {
            let paper = Ink::Paper.light();
            let halo = format!(
                r#" stroke="{paper}" stroke-width="{HALO}" stroke-linejoin="round" paint-order="stroke""#
            );
            (" s-paper", halo)
        } else {
            ("", String::new())
        };
        format!(
            r#" font-size="{size}" fill="{color}"{halo} class="f-{class}{halo_class}"{anchor}{weight}"#
        )
    }
}

impl Svg {
    /// Creates an empty drawing. The title is for screen readers.
    pub fn new(width: f64, height: f64, title: &str) -> Svg {
        let mut svg = Svg { size: [width, height], title: title.to_owned(), parts: Vec::new() };
        svg.rect([0.0, 0.0], svg.size, Style::fill(Ink::Paper));
        svg
    }

    /// A rectangle from its upper left corner.
    pub fn rect(&mut self, corner: Point, size: Point, style: Style) {
        self.path(&Path { steps: vec![Step::Rect(corner, size)] }, style);
    }

    /// A straight line.
    pub fn line(&mut self, from: Point, to: Point, style: Style) {
        self.path(&Path { steps: vec![Step::Move(from), Step::Line(to)] }, style);
    }

    /// A circle.
    pub fn circle(&mut self, center: Point, radius: f64, style: Style) {
        self.path(&Path { steps: vec![Step::Dot(center, radius)] }, style);
    }

    /// A path. An empty one is ignored.
    pub fn path(&mut self, path: &Path, style: Style) {
        if !path.is_empty() {
            self.parts.push(Part::Path(path.clone(), style));
        }
    }

    /// Adds one line of text, escaped. `at` is on the baseline.
    pub fn text(&mut self, at: Point, content: &str, text: Text) {
        self.text_runs(at, &[(content, text)]);
    }

    /// Adds several texts on one line, starting at `at`. Each has its own color and weight.
    pub fn text_runs(&mut self, at: Point, runs: &[(&str, Text)]) {
        let runs = runs.iter().map(|(content, text)| ((*content).to_owned(), *text)).collect();
        self.parts.push(Part::Text(at, runs));
    }

    /// Groups what `draw` adds, with `tip`, escaped, as its tooltip.
    pub fn with_tip(&mut self, tip: &str, draw: impl FnOnce(&mut Svg)) {
        self.parts.push(Part::Tip(tip.to_owned()));
        draw(self);
        self.parts.push(Part::TipEnd);
    }

    /// Returns the SVG file for browsers, including the colors for dark mode.
    pub fn finish(&self) -> String {
        let ([width, height], title) = (self.size.map(Number), Escaped(&self.title));
        let mut file = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" \
             viewBox=\"0 0 {width} {height}\" font-family=\"{FONT_FAMILY}\" role=\"img\" \
             aria-label=\"{title}\">\n\
             <title>{title}</title>\n\
             <style>@media (prefers-color-scheme: dark) {{"
        );
        let inks: BTreeSet<Ink> = self.parts.iter().flat_map(Part::inks).collect();
        for (class, color) in inks.into_iter().map(|ink| (ink.class(), ink.dark())) {
            file += &format!(" .f-{class} {{ fill: {color} }} .s-{class} {{ stroke: {color} }}");
        }
        file += " }</style>\n";
        self.parts.iter().for_each(|part| file += &part.to_string());
        file + "</svg>\n"
    }
}

impl Part {
    fn inks(&self) -> Vec<Ink> {
        match self {
            Part::Path(_, style) => vec![style.ink],
            Part::Text(_, runs) => runs.iter().map(|(_, text)| text.ink).collect(),
            Part::Tip(_) | Part::TipEnd => Vec::new(),
        }
    }
}

/// The part as an SVG element. Each color appears twice: as an attribute, and as the class by
/// which a dark page overrides it.
impl Display for Part {
    fn fmt(&self, file: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Part::Path(path, style) => {
                let (color, class) = (style.ink.light(), style.ink.class());
                write!(file, r#"<path d="{path}""#)?;
                let kind = if let Some(width) = style.width.map(Number) {
                    write!(
                        file,
                        r#" fill="none" stroke="{color}" stroke-width="{width}" stroke-linejoin="round""#
                    )?;
                    "stroke"
                } else {
                    write!(file, r#" fill="{color}""#)?;
                    "fill"
                };
                write!(file, r#" class="{}-{class}""#, &kind[..1])?;
                if style.opacity < 1.0 {
                    // Not `opacity`, for which a browser needs a separate layer for every shape.
                    write!(file, r#" {kind}-opacity="{}""#, Number(style.opacity))?;
                }
                if let Some((on, off)) = style.dashes {
                    write!(file, r#" stroke-dasharray="{} {}""#, Number(on), Number(off))?;
                }
                file.write_str("/>\n")
            }
            Part::Text(at, runs) => {
                let [x, y] = at.map(Number);
                write!(file, r#"<text x="{x}" y="{y}""#)?;
                if let [(content, text)] = &runs[..] {
                    file.write_str(&text.attributes())?;
                    if text.turn_degrees != 0.0 {
                        write!(
                            file,
                            r#" transform="rotate({} {x} {y})""#,
                            Number(text.turn_degrees)
                        )?;
                    }
                    return writeln!(file, ">{}</text>", Escaped(content));
                }
                file.write_str(r#" xml:space="preserve">"#)?;
                for (content, text) in runs {
                    write!(file, "<tspan{}>{}</tspan>", text.attributes(), Escaped(content))?;
                }
                file.write_str("</text>\n")
            }
            Part::Tip(tip) => write!(file, "<g><title>{}</title>", Escaped(tip)),
            Part::TipEnd => file.write_str("</g>\n"),
        }
    }
}

/// A path under construction: lines, steps and dots, in absolute coordinates.
#[derive(Clone, Debug, Default)]
pub struct Path {
    pub(crate) steps: Vec<Step>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
    Move(Point),
    Line(Point),
    Close,
    /// A circle: its center and radius.
    Dot(Point, f64),
    /// A rectangle: its upper left corner and size.
    Rect(Point, Point),
}

impl Path {
    /// An empty path.
    pub fn new() -> Path {
        Path::default()
    }

    /// Starts a new subpath at a point.
    pub fn move_to(&mut self, point: Point) {
        self.steps.push(Step::Move(point));
    }

    /// Draws a straight line to a point.
    pub fn line_to(&mut self, point: Point) {
        self.steps.push(Step::Line(point));
    }

    /// Closes the current outline.
    pub fn close(&mut self) {
        self.steps.push(Step::Close);
    }

    /// A round dot around a point.
    pub fn dot(&mut self, center: Point, radius: f64) {
        self.steps.push(Step::Dot(center, radius));
    }

    /// A square dot around a point: cheaper than a round one, and when tiny it looks the same.
    pub fn speck(&mut self, center: Point, radius: f64) {
        self.steps.push(Step::Rect(center.map(|value| value - radius), [2.0 * radius; 2]));
    }

    /// Whether the path is empty.
    pub fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }
}

/// The value of the `d` attribute.
impl Display for Path {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.steps.iter().try_for_each(|step| match *step {
            Step::Move([x, y]) => write!(formatter, "M{} {}", Number(x), Number(y)),
            Step::Line([x, y]) => write!(formatter, "L{} {}", Number(x), Number(y)),
            Step::Close => formatter.write_char('Z'),
            Step::Dot([x, y], radius) => {
                let [x, y, r, d] = [x - radius, y, radius, 2.0 * radius].map(Number);
                write!(formatter, "M{x} {y}a{r} {r} 0 1 0 {d} 0a{r} {r} 0 1 0 -{d} 0")
            }
            Step::Rect([x, y], [width, height]) => {
                let [x, y, w, h] = [x, y, width, height].map(Number);
                write!(formatter, "M{x} {y}h{w}v{h}h-{w}z")
            }
        })
    }
}

/// A coordinate, rounded to a hundredth of a pixel, without trailing zeros.
struct Number(f64);

impl Display for Number {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hundredths = (self.0 * 100.0).round() as i64;
        if hundredths < 0 {
            formatter.write_char('-')?;
        }
        let (whole, rest) = (hundredths.unsigned_abs() / 100, hundredths.unsigned_abs() % 100);
        match rest {
            0 => write!(formatter, "{whole}"),
            _ if rest % 10 == 0 => write!(formatter, "{whole}.{}", rest / 10),
            _ => write!(formatter, "{whole}.{rest:02}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_drawing_has_light_and_dark_colors() {
        let mut drawing = Svg::new(40.0, 20.0, "Two marks");
        drawing.line([0.0, 10.0], [40.0, 10.005], Style::stroke(Ink::Grid, 1.0).dashed(2.0, 1.5));
        drawing.text(
            [20.0, 8.0],
            "ok",
            Text::new(Ink::Ok, 11.0).anchor(Anchor::Middle).bold().halo().turned(-12.5),
        );
        insta::assert_snapshot!(drawing.finish());
    }

    #[test]
    fn untrusted_text_never_becomes_markup() {
        let hostile = "\"/></text><script>alert(1)</script>\u{1b}]0;";
        let mut drawing = Svg::new(10.0, 10.0, hostile);
        drawing.with_tip(hostile, |drawing| {
            drawing.text([0.0, 0.0], hostile, Text::new(Ink::Text, 9.0));
        });
        let file = drawing.finish();
        assert!(!file.contains("<script") && !file.contains('\u{1b}'));
        assert_eq!(file.matches("&lt;script&gt;").count(), 4);
    }

    #[test]
    fn numbers_are_short() {
        for (value, text) in [
            (0.0, "0"),
            (-0.001, "0"),
            (1.5, "1.5"),
            (-12.345, "-12.35"),
            (3.05, "3.05"),
            (1e6, "1000000"),
        ] {
            assert_eq!(Number(value).to_string(), text);
        }
    }
}
