//! Writes assertion reports to a file, one per line, if an environment variable names one.

use std::cell::OnceCell;
use std::env;
use std::fs::File;
use std::io::{self, Write};

use serde::Serialize;

use crate::assertions::Assertion;

/// The variable that names the file. Antithesis's SDKs use the same one.
const VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";

/// Opened at the first report. Holds `None` if no file is named or it can't be opened.
#[derive(Debug, Default)]
pub(super) struct AssertionFile(OnceCell<Option<File>>);

impl AssertionFile {
    pub(super) fn write(&self, assertions: &[Assertion]) {
        if assertions.is_empty() {
            return;
        }
        let Some(mut file) = self.0.get_or_init(open).as_ref() else { return };
        let written = lines(assertions).and_then(|lines| file.write_all(&lines));
        if let Err(error) = written {
            tracing::warn!(
                "cannot write to the file in {VARIABLE}, so some assertion reports are lost: \
                 {error}"
            );
        }
    }
}

fn open() -> Option<File> {
    let path = env::var_os(VARIABLE).filter(|path| !path.is_empty())?;
    let opened = File::create(&path);
    opened
        .inspect_err(|error| {
            tracing::warn!("cannot open {}, the file in {VARIABLE}: {error}", path.display());
        })
        .ok()
}

fn lines(assertions: &[Assertion]) -> io::Result<Vec<u8>> {
    #[derive(Serialize)]
    struct Line<'a> {
        antithesis_assert: &'a Assertion,
    }
    let mut lines = Vec::new();
    for assertion in assertions {
        serde_json::to_writer(&mut lines, &Line { antithesis_assert: assertion })?;
        lines.push(b'\n');
    }
    Ok(lines)
}
