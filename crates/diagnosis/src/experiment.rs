//! Proposes a dropped message, and reads the journal of a replay that delivered it.

use glomers_check::{Text, Validity, text};
use glomers_world::journal::JournalReader;

use crate::case::Case;
use crate::evidence::Suspect;
use crate::question::Question;
use crate::reach::Reach;
use crate::recording::Recording;
use crate::wording::{kind, name};

/// The first dropped message that could have carried a missing value toward its reader. This is a
/// guess, so a report mentions it only if the replay confirms it.
pub(crate) fn suspect(case: &Case<'_>) -> Option<Suspect> {
    let gap = case.gaps.iter().find(|gap| gap.is_of_set() && gap.origin() != gap.reader())?;
    let mut dropped = Reach::new(case.run, gap.origin(), gap.period.clone()).sent;
    dropped.retain(|sent| sent.in_reply_to().is_none() && sent.is_dropped_by_fault());
    let first = dropped.iter().find(|sent| sent.dest == *gap.reader()).or(dropped.first())?;
    Suspect::new(first, Some((gap.value.clone(), gap.reader().clone())))
}

/// `None` unless delivering the message made a difference.
pub(crate) fn describe_delivery(
    suspect: &Suspect,
    journal: &[u8],
    validity: Validity,
) -> Option<Text> {
    let records = JournalReader::new(journal);
    let mut records = records.map(|record| record.expect("a journal in memory is complete"));
    let run = Recording::read(&mut records, &Question::default());
    // Nodes that are not deterministic may have diverged before the message.
    let [message] = run.sent_in(suspect.sequence..suspect.sequence + 1) else { return None };
    if message.number != suspect.number
        || message.body != suspect.body
        || message.arrival().is_none()
    {
        return None;
    }
    let result = match &suspect.missing {
        Some((value, node)) => {
            let read = run
                .client_requests()
                .rfind(|read| read.dest == *node && read.kind() == Some("read"))?;
            run.returned(read).contains(value).then(|| text!("{} returns {value}", name(node)))?
        }
        None => (validity == Validity::Valid).then(|| "the test passes".into())?,
    };
    Some(text!("In a replay that delivers the dropped `{}`, {}.", kind(message), result))
}
