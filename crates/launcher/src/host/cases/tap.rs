//! Reads [TAP](https://testanything.org/tap-version-14-specification.html), line by line, among
//! whatever else the test prints.

use std::ops::Range;

use glomers_world::{Frame, frame_at, printed_frames};

use super::reports::Reports;
use super::text::{self, Block, indentation};
use crate::{CaseReport, CaseStatus, Message};

const SUBTEST_INDENTATION: usize = 4;
/// The keys of a YAML block that say where and when a case failed, but not how.
const INCIDENTAL_KEYS: [&str; 7] =
    ["at", "duration_ms", "failureType", "location", "source", "stack", "type"];

/// TAP allows a result such as `not ok to retry`, but a log can have that line too. The output is
/// therefore read both with and without such lines, and the plan decides.
pub(super) struct Tap {
    strict: Parser,
    lenient: Parser,
}

impl Default for Tap {
    fn default() -> Self {
        Self { strict: Parser { is_strict: true, ..Parser::default() }, lenient: Parser::default() }
    }
}

impl Tap {
    pub(super) fn read(&mut self, line: &str, now_us: u64) {
        self.strict.read(line, now_us);
        self.lenient.read(line, now_us);
    }

    /// Whether the output has a version, a plan or a subtest.
    pub(super) fn is_declared(&self) -> bool {
        self.strict.is_declared
    }

    /// Whether the output has a line such as `ok 1 name`. A runner that prints its plan last leaves
    /// no other sign of TAP if it crashes.
    pub(super) fn has_first_result(&self) -> bool {
        self.strict.has_first_result
    }

    pub(super) fn finish(self, now_us: u64) -> Reports {
        let has_strict_results = self.strict.result_count > 0;
        let (strict, lenient) = (self.strict.finish(now_us), self.lenient.finish(now_us));
        let plan_needs_all = strict.truncation.is_some() && lenient.truncation.is_none();
        if has_strict_results && !plan_needs_all { strict } else { lenient }
    }
}

#[derive(Default)]
struct Parser {
    /// Whether it ignores [ambiguous](ResultLine::is_ambiguous) results.
    is_strict: bool,
    is_declared: bool,
    has_first_result: bool,
    result_count: usize,
    /// The suite and the groups that are open in it, the innermost last.
    groups: Vec<Group>,
    /// The result that the next lines are about.
    current: Option<Case>,
    /// The two latest times at which results arrived. A buffer delivers several at once.
    arrivals_us: Range<u64>,
}

/// The lines of one indentation.
#[derive(Default)]
struct Group {
    indentation: usize,
    plan: Option<usize>,
    result_count: usize,
    /// The name in a line `# Subtest: name`, until its result arrives.
    announced: Option<String>,
    /// The highest number of a result.
    last_number: usize,
    /// A result that ends in `{`, and so precedes its subtests, as in Vitest.
    opened: Option<ResultLine>,
    reports: Reports,
}

struct Case {
    name: String,
    /// `None` if it is skipped or expected to fail.
    status: Option<CaseStatus>,
    span_us: Range<u64>,
    subtests: Option<Reports>,
    diagnostics: Block,
    /// The indentation of its YAML block, while that is open.
    yaml_indentation: Option<usize>,
}

/// `not ok 3 - name # TODO`.
struct ResultLine {
    number: Option<usize>,
    name: String,
    status: Option<CaseStatus>,
    /// It has neither a number nor a dash, or is indented like a message.
    is_ambiguous: bool,
    /// Its subtests follow, in braces.
    has_block: bool,
}

impl Parser {
    fn read(&mut self, line: &str, now_us: u64) {
        if self.current.as_mut().is_some_and(|case| case.read_yaml(line)) {
            return;
        }
        let (text, indentation) = (line.trim(), indentation(line));
        let result = ResultLine::parse(line).filter(|it| !(self.is_strict && it.is_ambiguous));
        if let Some(result) = result {
            if result.has_block {
                self.declare(indentation).opened = Some(result);
            } else {
                self.add_result(result, indentation, now_us);
            }
        } else if let Some(result) = self.close_block(text, indentation) {
            self.add_result(result, indentation, now_us);
        } else if let Some(count) = parse_plan(text) {
            self.declare(indentation).set_plan(count);
        } else if text.starts_with("TAP version") {
            let group = self.declare(indentation);
            if group.result_count > 0 {
                group.end_plan();
            }
        } else if let Some(name) = text.strip_prefix("# Subtest") {
            self.declare(indentation).announced = name.strip_prefix(':').map(unescape);
        } else if text
            .get(.."Bail out!".len())
            .is_some_and(|it| it.eq_ignore_ascii_case("Bail out!"))
        {
            let reason = format!("printed \"{}\"", text::message(&[], &[text]).summary);
            self.declare(indentation).reports.mark_truncated(reason);
        } else if let Some(case) = &mut self.current {
            case.diagnostics.push(line);
        }
    }

    /// The result whose subtests end with this line, if it is a `}`.
    fn close_block(&mut self, text: &str, indentation: usize) -> Option<ResultLine> {
        let mut groups = self.groups.iter_mut().filter(|_| text == "}");
        groups.rfind(|group| group.indentation == indentation)?.opened.take()
    }

    /// The group of a line that only TAP has, and that is not a result.
    fn declare(&mut self, indentation: usize) -> &mut Group {
        self.is_declared = true;
        self.end_case();
        let orphans = self.end_groups_below(indentation);
        let group = self.group(indentation);
        group.adopt(orphans);
        group
    }

    fn add_result(&mut self, result: ResultLine, indentation: usize, now_us: u64) {
        let ResultLine { number, name, status, .. } = result;
        self.end_case();
        let subtests = self.end_groups_below(indentation);
        self.group(indentation).count_result(number);
        self.result_count += 1;
        self.has_first_result |= number == Some(1) && !name.is_empty();
        if self.arrivals_us.end < now_us {
            self.arrivals_us = self.arrivals_us.end..now_us;
        }
        let starts = subtests.iter().flat_map(|it| &it.cases).map(|case| case.span_us.start);
        self.current = Some(Case {
            name: if name.is_empty() { format!("case {}", self.result_count) } else { name },
            status,
            span_us: starts.fold(self.arrivals_us.start, u64::min)..now_us,
            subtests,
            diagnostics: Block::default(),
            yaml_indentation: None,
        });
    }

    /// The innermost group, which is opened if it has another indentation.
    fn group(&mut self, indentation: usize) -> &mut Group {
        if self.groups.last().is_none_or(|group| group.indentation != indentation) {
            self.groups.push(Group { indentation, ..Group::default() });
        }
        self.groups.last_mut().expect("there is one now")
    }

    fn end_case(&mut self) {
        if let (Some(case), Some(group)) = (self.current.take(), self.groups.last_mut()) {
            case.report(&mut group.reports);
        }
    }

    /// Ends the groups that are indented further, and returns their cases.
    fn end_groups_below(&mut self, indentation: usize) -> Option<Reports> {
        let mut subtests = None;
        while let Some(mut group) = self.groups.pop_if(|group| group.indentation > indentation) {
            group.adopt(subtests);
            if group.plan.is_some() {
                group.end_plan();
            }
            subtests = Some(group.reports);
        }
        subtests
    }

    fn finish(mut self, now_us: u64) -> Reports {
        self.end_case();
        if let Some(group) = self.groups.last_mut()
            && let Some(name) = group.announced.take()
        {
            group.reports.push(CaseReport {
                name,
                status: CaseStatus::Unfinished,
                messages: vec![text::unfinished()],
                span_us: self.arrivals_us.end..now_us,
            });
        }
        let Some(outermost) = self.groups.first() else { return Reports::default() };
        let suite = self.declare(outermost.indentation);
        suite.end_plan();
        std::mem::take(&mut suite.reports)
    }
}

impl Group {
    /// A command may run several suites, each with its own plan and numbers.
    fn count_result(&mut self, number: Option<usize>) {
        if number == Some(1) && self.plan.is_some_and(|plan| plan <= self.result_count) {
            self.end_plan();
        }
        self.result_count += 1;
        self.last_number = self.last_number.max(number.unwrap_or(0));
        self.announced = None;
    }

    fn set_plan(&mut self, count: usize) {
        // Unnumbered results after a complete plan belong to this one.
        let surplus = self.plan.map(|plan| self.result_count.saturating_sub(plan));
        if let Some(surplus) = surplus {
            self.end_plan();
            self.result_count = surplus;
        }
        self.plan = Some(count);
    }

    /// Compares the results with the plan, and forgets both.
    fn end_plan(&mut self) {
        let count = std::mem::take(&mut self.result_count);
        let last_number = std::mem::take(&mut self.last_number);
        match self.plan.take() {
            // Mocha has more results than its plan if a hook fails, but they replace none.
            Some(plan) if plan == count && plan < last_number => self.reports.mark_truncated(
                format!("reported case {last_number}, which is outside its TAP plan 1..{plan}"),
            ),
            Some(plan) if plan <= count => {}
            Some(plan) => self.reports.mark_truncated(format!(
                "reported only {count} of the cases in its TAP plan 1..{plan}"
            )),
            None => self.reports.lacks_plan = true,
        }
    }

    /// Adds subtests whose group has no result.
    fn adopt(&mut self, subtests: Option<Reports>) {
        let Some(mut subtests) = subtests else { return };
        if let Some(name) = self.announced.take() {
            subtests.qualify(&name);
        }
        self.reports.append(subtests);
    }
}

impl Case {
    /// Returns whether the line is a part of its YAML block, which may quote anything.
    fn read_yaml(&mut self, line: &str) -> bool {
        let (text, indentation) = (line.trim(), indentation(line));
        match self.yaml_indentation {
            None if text == "---" && indentation > 0 => self.yaml_indentation = Some(indentation),
            Some(block) if text == "..." && indentation == block => self.yaml_indentation = None,
            Some(block) if text.is_empty() || indentation >= block => {}
            _ => return false,
        }
        // Concurrent cases start before the previous result.
        let duration_ms = text.strip_prefix("duration_ms: ").and_then(|it| it.parse::<f64>().ok());
        if let Some(duration_ms) = duration_ms {
            let start_us = self.span_us.end.saturating_sub((duration_ms * 1e3) as u64);
            self.span_us.start = self.span_us.start.min(start_us);
        }
        self.diagnostics.push(line);
        true
    }

    /// A group counts as a case only if it has a failure of its own, as from a hook.
    fn report(self, reports: &mut Reports) {
        let Self { name, status, span_us, subtests, diagnostics, .. } = self;
        let (is_group, mut subtests) = (subtests.is_some(), subtests.unwrap_or_default());
        let has_failed_subtest = subtests.cases.iter().any(|it| it.status != CaseStatus::Passed);
        subtests.qualify(&name);
        reports.append(subtests);
        let (status, messages) = match status {
            Some(CaseStatus::Passed) if !is_group => (CaseStatus::Passed, Vec::new()),
            Some(CaseStatus::Passed) | None => return,
            Some(failed) => {
                let parse = if has_failed_subtest { group_message } else { case_message };
                let message = diagnostics
                    .into_message(|lines| Message { frames: frames(lines), ..parse(lines) });
                if has_failed_subtest && message.text.is_empty() {
                    return;
                }
                (failed, vec![message])
            }
        };
        let case = CaseReport { name, status, messages, span_us };
        // Mocha reports a case again for each further error.
        reports.push_or_extend_failure(case);
    }
}

impl ResultLine {
    fn parse(line: &str) -> Option<Self> {
        let text = line.trim();
        let rest = text.strip_prefix("not ").unwrap_or(text).strip_prefix("ok");
        let rest = rest.filter(|rest| rest.is_empty() || rest.starts_with(' '))?.trim_start();
        let description = rest.trim_start_matches(char::is_numeric);
        let number = rest[..rest.len() - description.len()].parse().ok();
        let (name, directive) = match description.strip_prefix("# ") {
            Some(directive) => ("", directive),
            None => description.split_once(" # ").unwrap_or((description, "")),
        };
        let directive = directive.to_lowercase();
        let counts = !directive.starts_with("skip") && !directive.starts_with("todo");
        let status = if text.starts_with("ok") { CaseStatus::Passed } else { CaseStatus::Failed };
        Some(Self {
            number,
            name: unescape(name.trim().trim_start_matches("- ")),
            status: counts.then_some(status),
            has_block: directive.ends_with(" {"),
            is_ambiguous: number.is_none() && !rest.starts_with("- ")
                || !indentation(line).is_multiple_of(SUBTEST_INDENTATION),
        })
    }
}

/// `1..3 # comment`.
fn parse_plan(text: &str) -> Option<usize> {
    text.strip_prefix("1..")?.split('#').next()?.trim_end().parse().ok()
}

fn unescape(name: &str) -> String {
    let parts = name.trim().split(r"\\").map(|part| part.replace(r"\#", "#"));
    Vec::from_iter(parts).join(r"\")
}

fn case_message(lines: &[&str]) -> Message {
    yaml_message(lines).unwrap_or_else(|| comment_message(lines))
}

/// The message of a group, unless it only says that a subtest has failed, as those of node:test,
/// node-tap and Test::More do.
fn group_message(lines: &[&str]) -> Message {
    let message = if lines.iter().any(|line| line.trim() == "failureType: 'subtestsFailed'") {
        None
    } else if lines.first().is_some_and(|line| line.trim() == "---") {
        yaml_message(lines)
    } else {
        Some(comment_message(lines)).filter(|message| !message.text.starts_with("Failed test"))
    };
    message.unwrap_or_else(text::no_message)
}

/// The key `stack` of a YAML block, or else its key `at`, or else the stack within the message.
fn frames(lines: &[&str]) -> Vec<Frame> {
    // Other output may follow the diagnostics.
    let is_own = |line: &&&str| line.is_empty() || line.starts_with([' ', '#']);
    let own = &lines[..lines.iter().take_while(is_own).count()];
    let Some(start) = own.first().filter(|first| first.trim() == "---") else {
        return printed_frames(own);
    };

    // A quoted message may have lines without indentation.
    let block = &lines[..lines.iter().take_while(|line| line.trim() != "...").count()];
    let find = |key: &str| {
        let is_key =
            |line: &&str| indentation(line) == indentation(start) && line.trim().starts_with(key);
        block.iter().position(is_key).map(|index| split_entry(&block[index..]).0)
    };
    if let Some(stack) = find("stack:") {
        let calls = stack[1..].iter().map(|call| call.trim().trim_start_matches("at "));
        let calls = Vec::from_iter(calls.map(|call| format!("  at {call}")));
        printed_frames(&Vec::from_iter(calls.iter().map(String::as_str)))
    } else if let Some(at) = find("at:") {
        let position = at[0].trim().trim_start_matches("at:").trim_matches([' ', '"', '\'']);
        Vec::from_iter(frame_at(position))
    } else {
        printed_frames(block)
    }
}

/// The key `error` or `message` of a YAML block, followed by keys such as `expected`.
fn yaml_message(lines: &[&str]) -> Option<Message> {
    let (_, lines) = lines.split_first().filter(|(first, _)| first.trim() == "---")?;
    let (index, value) = lines.iter().enumerate().find_map(|(index, line)| {
        let value = ["error:", "message:"].iter().find_map(|key| line.trim().strip_prefix(key))?;
        Some((index, value.trim()))
    })?;
    let (entry, after) = split_entry(&lines[index..]);
    let start = value.trim_start_matches(['|', '>', '-']).trim_matches('\'');
    let summarized = [&[start], &entry[1..]].concat();
    let text = [summarized.clone(), yaml_details(&lines[..index]), yaml_details(after)].concat();
    Some(text::message(&text, &summarized))
}

/// The lines up to the end of a YAML block, without its incidental keys.
fn yaml_details<'a>(mut lines: &[&'a str]) -> Vec<&'a str> {
    let mut details = Vec::new();
    while let Some(first) = lines.first().map(|line| line.trim()).filter(|line| *line != "...") {
        let entry;
        (entry, lines) = split_entry(lines);
        if first.split_once(':').is_none_or(|(key, _)| !INCIDENTAL_KEYS.contains(&key)) {
            details.extend(entry);
        }
    }
    details
}

/// Splits off the first line, with those that are nested in it.
fn split_entry<'a, 'b>(lines: &'a [&'b str]) -> (&'a [&'b str], &'a [&'b str]) {
    let is_nested =
        |line: &&&str| line.trim().is_empty() || indentation(line) > indentation(lines[0]);
    lines.split_at(1 + lines[1..].iter().take_while(is_nested).count())
}

/// The comments and indented lines after a result. Other output may interrupt the comments.
fn comment_message(lines: &[&str]) -> Message {
    let is_own = |line: &&&str| line.is_empty() || line.starts_with([' ', '#']);
    let (own, later) = lines.split_at(lines.iter().take_while(is_own).count());
    let all = comments(own.iter().chain(later.iter().filter(|line| line.starts_with('#'))));
    let summarized = comments(own);
    // Mocha prints the message, and then the stack, which begins with the message again.
    let stack = (1..summarized.len()).find(|index| summarized[*index].ends_with(summarized[0]));
    let repeated = stack.filter(|stack| all[stack + 1..].starts_with(&all[1..*stack]));
    let summarized = &summarized[stack.unwrap_or(0)..];
    match own.split_first() {
        Some((first, yaml)) if first.trim() == "---" => {
            text::message(&yaml_details(yaml), summarized)
        }
        _ => text::message(&all[repeated.unwrap_or(0)..], summarized),
    }
}

/// The contents of the lines, up to the totals of the suite, such as `# tests 3`.
fn comments<'a>(lines: impl IntoIterator<Item = &'a &'a str>) -> Vec<&'a str> {
    let is_total = |line: &str| {
        line.strip_prefix("tests ").is_some_and(|rest| rest.trim().starts_with(char::is_numeric))
    };
    let lines = lines.into_iter().map(|line| line.trim_start_matches([' ', '#']));
    lines.filter(|line| !line.is_empty()).take_while(|line| !is_total(line)).collect()
}
