//! Recognizes runs in which a certificate was rejected because of the simulated date.

use std::fs;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use glomers_plan::Date;
use glomers_verdict::Conclusion;
use glomers_world::open_node_log;

/// How much of the end of each log is searched. A rejected certificate is rejected again and again.
const SEARCHED_BYTES: u64 = 256 << 10;

/// A hint that names the date, if a log in `logs` or an error reply rejects a certificate's dates.
pub(super) fn hint(logs: &Path, conclusion: &Conclusion, date: Date) -> Option<String> {
    let logs = fs::read_dir(logs).into_iter().flatten().flatten();
    let logs = logs.filter_map(|log| read_end(&log.path()).ok());
    let errors = conclusion.headline.iter().flat_map(|headline| headline.errors.clone());
    errors.chain(logs).any(|text| text.lines().any(rejects_dates)).then(|| {
        format!(
            "a certificate was not yet valid or had expired, and the simulated date is {date}. Set \
             another one with `--date today` or `--date YYYY-MM-DD`."
        )
    })
}

fn read_end(path: &Path) -> io::Result<String> {
    let (mut file, mut end) = (open_node_log(path)?, Vec::new());
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(SEARCHED_BYTES)))?;
    file.take(SEARCHED_BYTES).read_to_end(&mut end)?;
    Ok(String::from_utf8_lossy(&end).into_owned())
}

fn rejects_dates(line: &str) -> bool {
    let letters = line.chars().filter(char::is_ascii_alphabetic);
    let letters: String = letters.map(|letter| letter.to_ascii_lowercase()).collect();
    letters.contains("cert")
        && ["notyetvalid", "notvalidyet", "expired"].iter().any(|words| letters.contains(words))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_errors_of_common_tls_libraries_are_recognized() {
        for line in [
            "error 9 at 0 depth lookup: certificate is not yet valid",
            "x509: certificate has expired or is not yet valid: current time",
            "java.security.cert.CertificateNotYetValidException: NotBefore: Sat Dec 26",
            "code: 'CERT_HAS_EXPIRED'",
            "invalid peer certificate: NotValidYet",
        ] {
            assert!(rejects_dates(line), "{line}");
        }
        assert!(!rejects_dates("lease expired") && !rejects_dates("loaded certificate.pem"));
    }
}
