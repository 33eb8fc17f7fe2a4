//! The terms that reports print, as in `glomers explain interrupted`.

use glomers_check::FindingKind;
use glomers_search::sweep::strategies::STRATEGIES;

use crate::course::book;
use crate::text::markdown;

/// Each meaning of a term: in the glossary, as a strategy, and as a kind of finding.
pub(crate) fn page(term: &str) -> Option<String> {
    let mut meanings = Vec::from_iter(book::definition(term).map(|it| format!("{term}: {it}")));
    if let Some(strategy) = STRATEGIES.iter().find(|strategy| strategy.name == term) {
        let does = strategy.does;
        let needs = strategy.needs;
        meanings.push(format!("The strategy `{term}` of a sweep {does}. It needs {needs}."));
    }
    if let Some(meaning) = FindingKind::from_name(term).meaning() {
        meanings.push(format!("The finding `{term}`: {meaning}"));
    }
    (!meanings.is_empty()).then(|| markdown::plain(&meanings.join("\n\n")))
}

#[cfg(test)]
mod tests {
    use glomers_verdict::cases::CaseVerdict;

    use super::*;

    #[test]
    fn the_terms_of_a_sweeps_report_are_explained() {
        let strategies = STRATEGIES.iter().map(|strategy| strategy.name);
        let results = CaseVerdict::ALL.map(CaseVerdict::name);
        let others = ["sweep", "Probe", "planned-faults", "first pass", "suspects", "node-exited"];
        for term in strategies.chain(results).chain(others) {
            assert!(page(term).is_some(), "{term}");
        }
        assert_eq!(page("paxos"), None);
    }

    #[test]
    fn a_term_has_all_its_meanings() {
        let page = page("recovery").expect("it is a term");
        for start in ["recovery: ", "The strategy `recovery`", "The finding `recovery`: Nodes"] {
            assert!(page.lines().any(|line| line.starts_with(start)), "{start}: {page}");
        }
    }
}
