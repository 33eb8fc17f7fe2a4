//! Turns a drawing into pixels, with the fonts embedded in the binary.
//!
//! Every part of a drawing, including letters, becomes polygons. The coverage of pixels at a
//! polygon's edge is computed exactly.

use std::f64::consts::TAU;
use std::io::{self, Write as _};

use flate2::write::ZlibEncoder;
use flate2::{Compression, Crc};
use ttf_parser::{Face, OutlineBuilder};

use crate::ink::Ink;
use crate::svg::{Anchor, HALO, Part, Path, Point, Step, Style, Svg, Text};

/// Pixels per unit of the drawing: enough for a high-density screen, and for print at page width.
pub const SCALE: f32 = 2.0;

/// Inter, regular: a subset, under the SIL Open Font License in `fonts`.
const REGULAR: &[u8] = include_bytes!("../fonts/Inter-Regular.otf");

/// Inter, semi-bold: a subset under the same license.
const SEMI_BOLD: &[u8] = include_bytes!("../fonts/Inter-SemiBold.otf");

/// The maximum number of pixels in an image. Such an image takes 300 MB.
const MAX_PIXELS: f64 = 1e8;

/// Why a drawing can't be rasterized. These errors don't occur for a drawing of reasonable size.
#[derive(Debug, thiserror::Error)]
pub enum RasterError {
    /// The drawing is empty or too large to hold in memory.
    #[error("an image of {width} by {height} pixels does not fit in memory")]
    Size {
        /// Its width in pixels.
        width: u32,
        /// Its height in pixels.
        height: u32,
    },
    /// The image could not be compressed.
    #[error("the image could not be encoded: {0}")]
    Encode(#[from] io::Error),
}

/// Renders the drawing as a PNG in light colors, at [`SCALE`] times its size. Dashed lines are
/// drawn solid. Takes a few milliseconds.
pub fn png(drawing: &Svg) -> Result<Vec<u8>, RasterError> {
    let [width, height] = drawing.size.map(|side| (side * f64::from(SCALE)).round());
    if !(1.0..=MAX_PIXELS).contains(&(width * height)) {
        return Err(RasterError::Size { width: width as u32, height: height as u32 });
    }
    Ok(Canvas::draw(drawing, width as usize, height as usize).encode()?)
}

/// The corners of a polygon. The last is joined to the first.
type Ring = Vec<Point>;

struct Canvas {
    width: usize,
    height: usize,
    /// Red, green and blue, row by row.
    channels: Vec<u8>,
}

impl Canvas {
    fn draw(drawing: &Svg, width: usize, height: usize) -> Canvas {
        let mut canvas = Canvas { width, height, channels: vec![0xff; 3 * width * height] };
        // The first part is the background.
        for part in &drawing.parts[1..] {
            match part {
                Part::Path(path, style) => canvas.path(path, *style),
                Part::Text(at, runs) => canvas.text(*at, runs),
                Part::Tip(_) | Part::TipEnd => {}
            }
        }
        canvas
    }

    fn path(&mut self, path: &Path, style: Style) {
        let rings = rings(path);
        match style.width {
            None => self.fill(&rings, style.ink, style.opacity),
            Some(width) => self.stroke(&rings, style.ink, width, style.opacity),
        }
    }

    fn text(&mut self, at: Point, runs: &[(String, Text)]) {
        let Some((_, first)) = runs.first() else { return };
        let mut pen = Pen::default();
        let mut words: Vec<Vec<Ring>> =
            runs.iter().map(|(content, text)| pen.write(content, *text)).collect();
        let start = match first.anchor {
            Anchor::Start => 0.0,
            Anchor::Middle => pen.x / 2.0,
            Anchor::End => pen.x,
        };
        let (sin, cos) = first.turn_degrees.to_radians().sin_cos();
        for [x, y] in words.iter_mut().flatten().flatten() {
            let along = *x - start;
            [*x, *y] = [at[0] + along * cos - *y * sin, at[1] + along * sin + *y * cos];
        }
        for (letters, (_, text)) in words.iter().zip(runs) {
            if text.halo {
                self.stroke(letters, Ink::Paper, HALO, 1.0);
            }
            self.fill(letters, text.ink, 1.0);
        }
    }

    /// Paints lines: a strip per segment, and a dot where two segments meet.
    fn stroke(&mut self, lines: &[Ring], ink: Ink, width: f64, opacity: f64) {
        let mut rings = Vec::new();
        for side in lines.iter().flat_map(|line| line.windows(2)).filter(|side| side[0] != side[1])
        {
            let ([x, y], [to_x, to_y]) = (side[0], side[1]);
            let half = width / 2.0 / (to_x - x).hypot(to_y - y);
            let (a, b) = ((to_y - y) * half, (x - to_x) * half);
            rings.push(vec![
                [x - a, y - b],
                [to_x - a, to_y - b],
                [to_x + a, to_y + b],
                [x + a, y + b],
            ]);
        }
        // A little narrower than the line, so that its edges stay even.
        let corners = lines.iter().flat_map(|line| line.iter().skip(1).rev().skip(1));
        rings.extend(corners.map(|corner| circle(*corner, width / 2.0 - 0.2)));
        self.fill(&rings, ink, opacity);
    }

    /// Fills the polygons, by the non-zero winding rule.
    fn fill(&mut self, rings: &[Ring], ink: Ink, opacity: f64) {
        let mut changes = Vec::new();
        for ring in rings {
            let before = ring.iter().cycle().skip(ring.len().saturating_sub(1));
            before.zip(ring).for_each(|(from, to)| self.add_side(*from, *to, &mut changes));
        }
        changes.sort_unstable_by_key(|(pixel, _)| *pixel);
        let color = rgb(ink);
        let mut covered = 0.0;
        for (index, (pixel, change)) in changes.iter().enumerate() {
            covered += change;
            let opacity = opacity * f64::abs(covered).min(1.0);
            let next = changes.get(index + 1).map_or(*pixel, |(next, _)| *next);
            if opacity > 0.002 && next > *pixel {
                // Adding a half rounds without a call to the C library.
                let mix = |old: u8, new: f64| {
                    (f64::from(old) * (1.0 - opacity) + new * opacity + 0.5) as u8
                };
                // A long span mostly covers one color, which is mixed only once.
                let mut last = None;
                for pixel in &mut self.channels.as_chunks_mut::<3>().0[*pixel..next] {
                    let mixed = match last {
                        Some((old, mixed)) if old == *pixel => mixed,
                        _ => [0, 1, 2].map(|channel| mix(pixel[channel], color[channel])),
                    };
                    last = Some((std::mem::replace(pixel, mixed), mixed));
                }
            }
        }
    }

    /// Records how one side of a polygon changes the coverage, as pairs of a pixel and a change
    /// that applies from that pixel on. In each row, the side covers or uncovers the area to its
    /// right, by the height that it spans there.
    fn add_side(&self, from: Point, to: Point, changes: &mut Vec<(usize, f64)>) {
        let [from, to] = [from, to].map(|point| point.map(|value| value * f64::from(SCALE)));
        if from[1] == to[1] {
            return;
        }
        let (sign, [x, top], [end_x, bottom]) =
            if from[1] < to[1] { (1.0, from, to) } else { (-1.0, to, from) };
        let x_at =
            |y: f64| (x + (y - top) * (end_x - x) / (bottom - top)).max(0.0).min(self.width as f64);
        for row in top.max(0.0) as usize..(bottom.max(0.0).ceil() as usize).min(self.height) {
            let (upper, lower) = (top.max(row as f64), bottom.min(row as f64 + 1.0));
            let (one, other) = (x_at(upper), x_at(lower));
            let (left, right) = (one.min(other), one.max(other));
            let first = left as usize;
            for column in first..(right.ceil() as usize).max(first + 1) {
                let [begin, end] =
                    [column, column + 1].map(|column| (column as f64).max(left).min(right));
                let part = if left < right { (end - begin) / (right - left) } else { 1.0 };
                let change = sign * (lower - upper) * part;
                // The pixel that the side crosses changes only to the right of the side, the next
                // one as a whole.
                let rest = change * ((begin + end) / 2.0 - column as f64);
                let pixel = row * self.width + column;
                changes.extend([(pixel, change - rest), (pixel + 1, rest)]);
            }
        }
    }

    /// Encodes the PNG with fast compression, since a run waits for this.
    fn encode(&self) -> io::Result<Vec<u8>> {
        let mut rows = ZlibEncoder::new(Vec::new(), Compression::fast());
        for row in self.channels.chunks_exact(3 * self.width) {
            // Each row begins with its filter type: 0, no filter.
            rows.write_all(&[0])?;
            rows.write_all(row)?;
        }
        let [width, height] = [self.width, self.height].map(|side| (side as u32).to_be_bytes());
        // RGB with eight bits per channel.
        let header = [&width[..], &height, &[8, 2, 0, 0, 0]].concat();
        let mut file = b"\x89PNG\r\n\x1a\n".to_vec();
        for (kind, data) in [(b"IHDR", header), (b"IDAT", rows.finish()?), (b"IEND", Vec::new())] {
            let mut check = Crc::new();
            check.update(kind);
            check.update(&data);
            file.extend((data.len() as u32).to_be_bytes());
            file.extend(kind);
            file.extend(data);
            file.extend(check.sum().to_be_bytes());
        }
        Ok(file)
    }
}

fn rgb(ink: Ink) -> [f64; 3] {
    let [_, channels @ ..] =
        u32::from_str_radix(&ink.light()[1..], 16).unwrap_or_default().to_be_bytes();
    channels.map(f64::from)
}

/// The lines of a path. A closed one ends where it begins.
fn rings(path: &Path) -> Vec<Ring> {
    let mut rings: Vec<Ring> = Vec::new();
    for step in &path.steps {
        match (*step, rings.last_mut()) {
            (Step::Move(point), _) => rings.push(vec![point]),
            (Step::Line(point), Some(ring)) => ring.push(point),
            (Step::Close, Some(ring)) => ring.push(ring[0]),
            (Step::Line(_) | Step::Close, None) => {}
            (Step::Dot(center, radius), _) => rings.push(circle(center, radius)),
            (Step::Rect([x, y], [width, height]), _) => {
                let (right, bottom) = (x + width, y + height);
                rings.push(vec![[x, y], [right, y], [right, bottom], [x, bottom], [x, y]]);
            }
        }
    }
    rings
}

/// A circle as a polygon. Few corners are enough, since the circles are small.
fn circle([x, y]: Point, radius: f64) -> Ring {
    let angles = (0..=16).map(|corner| f64::from(corner) * TAU / 16.0);
    angles.map(|angle| [x - radius * angle.cos(), y + radius * angle.sin()]).collect()
}

/// Writes letters along the x axis, as polygons.
#[derive(Default)]
struct Pen {
    x: f64,
    /// The size of the font's unit.
    unit: f64,
    rings: Vec<Ring>,
}

impl Pen {
    fn write(&mut self, content: &str, text: Text) -> Vec<Ring> {
        let font = if text.bold { SEMI_BOLD } else { REGULAR };
        let face = Face::parse(font, 0).expect("the embedded fonts are valid");
        self.unit = text.size / f64::from(face.units_per_em());
        for letter in content.chars() {
            // Glyph 0 represents characters that the font lacks.
            let glyph = face.glyph_index(letter).unwrap_or_default();
            face.outline_glyph(glyph, self);
            self.x += f64::from(face.glyph_hor_advance(glyph).unwrap_or_default()) * self.unit;
        }
        std::mem::take(&mut self.rings)
    }

    fn at(&self, x: f32, y: f32) -> Point {
        [self.x + f64::from(x) * self.unit, -f64::from(y) * self.unit]
    }

    fn draw_to(&mut self, points: impl IntoIterator<Item = Point>) {
        self.rings.last_mut().expect("an outline begins with a move").extend(points);
    }

    fn end(&self) -> Point {
        self.rings.last().and_then(|ring| ring.last()).copied().unwrap_or_default()
    }
}

impl OutlineBuilder for Pen {
    fn move_to(&mut self, x: f32, y: f32) {
        self.rings.push(vec![self.at(x, y)]);
    }

    fn line_to(&mut self, x: f32, y: f32) {
        self.draw_to([self.at(x, y)]);
    }

    fn quad_to(&mut self, x1: f32, y1: f32, x: f32, y: f32) {
        let [a, b, c] = [self.end(), self.at(x1, y1), self.at(x, y)];
        self.draw_to(CURVE.map(|t| mix(mix(a, b, t), mix(b, c, t), t)));
    }

    fn curve_to(&mut self, x1: f32, y1: f32, x2: f32, y2: f32, x: f32, y: f32) {
        let [a, b, c, d] = [self.end(), self.at(x1, y1), self.at(x2, y2), self.at(x, y)];
        self.draw_to(CURVE.map(|t| {
            let middle = mix(b, c, t);
            mix(mix(mix(a, b, t), middle, t), mix(middle, mix(c, d, t), t), t)
        }));
    }

    fn close(&mut self) {}
}

/// Where a curve is sampled. At the size of a label, four straight segments look round.
const CURVE: [f64; 4] = [0.25, 0.5, 0.75, 1.0];

/// Interpolates linearly between two points.
fn mix(from: Point, to: Point, part: f64) -> Point {
    [from[0] + (to[0] - from[0]) * part, from[1] + (to[1] - from[1]) * part]
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use flate2::read::ZlibDecoder;
    use proptest::prelude::*;

    use super::*;

    /// The painted area of a 20 by 20 drawing, in the drawing's units.
    fn inked(draw: impl FnOnce(&mut Svg)) -> f64 {
        let mut drawing = Svg::new(20.0, 20.0, "test");
        draw(&mut drawing);
        let paper_to_ink = 255.0 - rgb(Ink::Fail)[1];
        let canvas = Canvas::draw(&drawing, 40, 40);
        let greens = canvas.channels.iter().skip(1).step_by(3);
        greens.map(|green| f64::from(255 - green) / paper_to_ink).sum::<f64>() / 4.0
    }

    proptest! {
        #[test]
        fn a_triangle_covers_its_area(
            corners in prop::array::uniform3(prop::array::uniform2(0.0..20.0)),
        ) {
            let mut path = Path::new();
            path.move_to(corners[0]);
            corners[1..].iter().for_each(|corner| path.line_to(*corner));
            let [[ax, ay], [bx, by], [cx, cy]] = corners;
            let area = f64::abs((bx - ax) * (cy - ay) - (cx - ax) * (by - ay)) / 2.0;
            let inked = inked(|drawing| drawing.path(&path, Style::fill(Ink::Fail)));
            prop_assert!((inked - area).abs() < 0.3, "{inked} for {area}");
        }

        #[test]
        fn nothing_outside_the_canvas_is_drawn(
            corners in prop::collection::vec(prop::array::uniform2(-1e9..1e9), 0..5),
        ) {
            let mut path = Path::new();
            path.move_to([-5.0, 3.0]);
            corners.iter().for_each(|corner| path.line_to(*corner));
            let inked = inked(|drawing| drawing.path(&path, Style::stroke(Ink::Fail, 2.0)));
            prop_assert!((0.0..=400.1).contains(&inked));
        }
    }

    #[test]
    fn a_file_has_the_size_and_the_pixels_of_its_drawing() {
        let mut drawing = Svg::new(10.0, 5.0, "red");
        drawing.rect([0.0, 0.0], [10.0, 5.0], Style::fill(Ink::Fail));
        let file = png(&drawing).expect("a small picture");
        assert_eq!(file[16..24], [0, 0, 0, 20, 0, 0, 0, 10]);
        let mut rows = Vec::new();
        ZlibDecoder::new(&file[41..]).read_to_end(&mut rows).expect("compressed rows");
        assert_eq!(rows, [vec![0], [0xc8, 0x1d, 0x5f].repeat(20)].concat().repeat(10));
        // The last chunk and its checksum are the same in every PNG.
        assert!(file.ends_with(b"\0\0\0\0IEND\xae\x42\x60\x82"));
    }

    #[test]
    fn lines_dots_and_letters_are_as_large_as_in_the_svg() {
        let mut corner = Path::new();
        corner.move_to([2.0, 2.0]);
        [[12.0, 2.0], [12.0, 2.0], [12.0, 12.0]]
            .into_iter()
            .for_each(|point| corner.line_to(point));
        let line = inked(|drawing| drawing.path(&corner, Style::stroke(Ink::Fail, 2.0)));
        assert!((39.5..41.0).contains(&line), "{line}");
        let dot = inked(|drawing| drawing.circle([10.0, 10.0], 4.0, Style::fill(Ink::Fail)));
        assert!((48.5..50.5).contains(&dot), "{dot}");
        let square = inked(|drawing| {
            drawing.rect([3.0, 3.0], [4.0, 5.5], Style::fill(Ink::Fail).opacity(0.5));
        });
        assert!((10.9..11.1).contains(&square), "{square}");
        let letter = |text: Text| inked(|drawing| drawing.text([10.0, 15.0], "I", text));
        let (regular, bold) = (Text::new(Ink::Fail, 14.0), Text::new(Ink::Fail, 14.0).bold());
        assert!(letter(regular) > 10.0 && letter(bold) > 1.3 * letter(regular));
        assert!(
            (letter(regular) - letter(regular.turned(90.0).anchor(Anchor::Middle))).abs() < 0.3
        );
    }
}
