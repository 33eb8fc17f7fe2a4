//! Handlers that are missing or crash.

use glomers_check::text;
use glomers_protocol::ErrorCode;

use super::replies::failed_request;
use crate::case::Case;
use crate::evidence::{Evidence, EvidenceKind};
use crate::recording::Transfer;
use crate::wording::{all, error, kind, name, tally};

/// The errors that a correct handler does not return.
const DEFECTS: [ErrorCode; 3] =
    [ErrorCode::NOT_SUPPORTED, ErrorCode::MALFORMED_REQUEST, ErrorCode::CRASH];

/// Every reply to one type of request reports a missing or broken handler.
pub(super) fn failing_handler(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    let exchanges = || {
        let requests = run.transfers.iter().filter(|sent| sent.is_between_nodes());
        requests.filter_map(|request| Some((request, run.reply_to(request)?)))
    };
    let is_defect =
        |reply: &Transfer| reply.error_code().is_some_and(|code| DEFECTS.contains(&code));
    let failing = exchanges().filter(|(_, reply)| is_defect(reply));
    let (request, reply, total) = tally(&mut failing.map(|(request, _)| kind(request)))
        .into_iter()
        .find_map(|(failing, total)| {
            let mut others = exchanges().filter(|(request, _)| kind(request) == failing);
            let (request, reply) = others.next()?;
            (1 + others.count() as u64 == total).then_some((request, reply, total))
        })?;
    let (kind, node) = (kind(request), name(&request.dest));
    let is_missing = reply.error_code() == Some(ErrorCode::NOT_SUPPORTED);
    let others = match total {
        1 => String::new(),
        _ => format!(" {} replies to `{kind}` were errors.", all(total as usize)),
    };
    let error = error(reply);
    let sentence = match is_missing {
        true => text!("{} has no handler for `{kind}`: it replied with error 10.{others}", node),
        false => text!("{} answered {}'s `{kind}` with {error}.{others}", node, name(&request.src)),
    };
    // The defect explains missing data and missing replies, but not every other failure.
    let is_relevant = !case.gaps.is_empty()
        || case.ledger.is_some()
        || failed_request(case).is_some()
        || case.question.node.as_ref() == Some(&request.src);
    let evidence = Evidence::cause(EvidenceKind::FailingHandler, sentence).only_if(is_relevant);
    let hint = format!("register a handler for `{kind}`, as for the clients' requests.");
    Some(evidence.hint_if(is_missing, &hint).steps(run.show(&[request])))
}

/// The handler of a client's request is missing or crashed, without involving another host.
pub(super) fn failing_client_handler(case: &Case<'_>) -> Option<Evidence> {
    let (run, request) = (case.run, failed_request(case)?);
    let (node, kind) = (name(&request.dest), kind(request));
    let (sentence, hint) =
        match run.reply_to(request).filter(|_| run.is_local(request))?.error_code()? {
            ErrorCode::NOT_SUPPORTED => (
                text!("{} reported that it does not support `{kind}` (error 10).", node),
                format!("register a handler for `{kind}`."),
            ),
            ErrorCode::CRASH => (
                text!("{} reported that its `{kind}` handler crashed (error 13).", node),
                "the node's stderr may have the stack trace.".to_owned(),
            ),
            _ => return None,
        };
    Some(
        Evidence::cause(EvidenceKind::FailingHandler, sentence)
            .hint(&hint)
            .steps(run.show(&[request])),
    )
}
