//! Writes the node's reports to a file, one per line, if an environment variable names one.

use std::cell::OnceCell;
use std::env;
use std::fs::File;
use std::io::{self, Write};

use crate::assertions::report::Report;

/// The variable that names the file. Antithesis's SDKs use the same one.
const VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";

/// Opened at the first report. Holds `None` if no file is named or it can't be opened.
#[derive(Debug, Default)]
pub(super) struct AssertionFile(OnceCell<Option<File>>);

impl AssertionFile {
    pub(super) fn write(&self, reports: &[Report]) {
        if reports.is_empty() {
            return;
        }
        let Some(mut file) = self.0.get_or_init(open).as_ref() else { return };
        let written = lines(reports).and_then(|lines| file.write_all(&lines));
        if let Err(error) = written {
            tracing::warn!(
                "cannot write to the file in {VARIABLE}, so some reports are lost: \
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

fn lines(reports: &[Report]) -> io::Result<Vec<u8>> {
    let mut lines = Vec::new();
    for report in reports {
        serde_json::to_writer(&mut lines, report)?;
        lines.push(b'\n');
    }
    Ok(lines)
}
