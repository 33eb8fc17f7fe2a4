//! One pass over the operations of a history.

use std::io::{self, BufReader};

use glomers_check::Operation;
use glomers_check::formats::{AnyReader, Format, Layout, LayoutOptions, Reader, read_next};

use super::Watch;
use super::functions::Names;
use super::input::Input;

/// The operations of a history, read lazily. Nothing is read after an error.
pub(super) type Operations<'a> = Box<dyn Iterator<Item = Result<Operation, String>> + 'a>;

/// Where the operations of a history come from.
pub(super) enum Origin {
    /// A text, which can be read again under another layout.
    Text(Input),
    /// A journal or a trace, which is read once.
    Operations(Option<Operations<'static>>),
}

/// The operations of one pass, up to the first error.
pub(super) struct Pass {
    reader: Option<AnyReader>,
    /// The operations if there is no reader, followed by the error of a run that did not finish.
    rest: Operations<'static>,
    names: Names,
    has_failed: bool,
}

impl Origin {
    /// Begins a pass. `unfinished` says why the history lacks its end, if it does.
    pub(super) fn pass(
        &mut self,
        options: &LayoutOptions,
        unfinished: Option<&str>,
        watch: &Watch,
    ) -> Pass {
        let mut reader = None;
        let operations: Operations<'static> = match self {
            Self::Operations(operations) => operations.take().expect("only texts are read again"),
            Self::Text(input) => {
                let text = input.rewound().map(|text| watch.counted(text, input.size()));
                let text = text.map(|text| BufReader::with_capacity(1 << 16, Box::new(text) as _));
                let opened = text
                    .map_err(io::Error::into)
                    .and_then(|text| Reader::with_layout(text, options));
                let error = opened.map(|opened| reader = Some(opened)).err();
                Box::new(error.map(|error| Err(sentence(&error))).into_iter())
            }
        };
        let rest = Box::new(operations.chain(unfinished.map(|reason| Err(reason.to_owned()))));
        Pass { reader, rest, names: Names::given(&options.functions), has_failed: false }
    }
}

impl Pass {
    /// The text format; `None` for a journal or a trace.
    pub(super) fn format(&self) -> Option<Format> {
        self.reader.as_ref().map(Reader::format)
    }

    pub(super) fn layout(&self) -> Option<&Layout> {
        self.reader.as_ref()?.layout()
    }

    /// The next operation of the text. After a damaged line an operation is missing, so no verdict
    /// would be certain.
    fn next_of_text(&mut self) -> Option<Result<Operation, String>> {
        let reader = self.reader.as_mut()?;
        let operation = read_next(reader);
        match reader.notes().first() {
            Some(note) => Some(Err(format!(
                "{note} The rest was not checked; fix the line, or remove it if it is \
                 not an operation."
            ))),
            None => operation.map(|operation| operation.map_err(|error| sentence(&error))),
        }
    }
}

impl Iterator for Pass {
    type Item = Result<Operation, String>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.has_failed {
            return None;
        }
        let mut next = self.next_of_text().or_else(|| self.rest.next())?;
        match &mut next {
            Ok(operation) => self.names.rename(operation),
            Err(_) => self.has_failed = true,
        }
        Some(next)
    }
}

/// An error as a sentence, shortened, because it may quote an entry of any length.
pub(super) fn sentence(error: &dyn std::error::Error) -> String {
    const LIMIT: usize = 500;
    let text = error.to_string();
    let mut characters = text.chars();
    let mut sentence: String = characters.next().into_iter().flat_map(char::to_uppercase).collect();
    sentence.extend(characters.by_ref().take(LIMIT));
    if characters.next().is_some() {
        sentence.push('…');
    }
    sentence
}
