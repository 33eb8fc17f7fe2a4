//! The name of a run: its challenge or workload, its program and its seed.

use glomers_store::overview::Overview;
use glomers_store::related::Related;
use glomers_workloads::challenges::{self, Run};

/// `Challenge 3c · broadcast.py · seed 1`. A shrunk run is named after its original.
pub(crate) fn title(run: &Overview, related: &Related) -> String {
    if let Some(original) = &related.original_title {
        return format!("{original} · shrunk");
    }
    let seed = run.seed.as_ref().map(|seed| format!(" · seed {seed}"));
    test_name(run) + &seed.unwrap_or_default()
}

/// `Challenge 3c · broadcast.py`.
pub(crate) fn test_name(run: &Overview) -> String {
    let numbers = challenges_of(&run.workload, run.command.as_deref().unwrap_or_default());
    let test = match numbers.is_empty() {
        true => run.workload.clone(),
        false => format!("Challenge {}", numbers.join("/")),
    };
    run.program.as_ref().map_or_else(|| test.clone(), |program| format!("{test} · {program}"))
}

/// The challenges that have this command. Of several, those whose targets it checks.
fn challenges_of(workload: &str, command: &str) -> Vec<&'static str> {
    let command = format!("{command} ");
    let is_same = |run: &&Run| {
        let agrees = |option: &&str| command.contains(option) == run.options.contains(option);
        run.workload() == workload
            && run.settings().all(|(name, value)| command.contains(&format!(" --{name} {value} ")))
            && [" --nemesis ", " --latency "].iter().all(agrees)
    };
    let rank = |(index, run): (usize, &Run)| {
        let checked = run.targets.iter().filter(|target| command.contains(**target)).count();
        // A later run of a challenge may repeat an earlier challenge.
        (checked == run.targets.len(), checked, index == 0)
    };
    let ranked = challenges::course().filter_map(|challenge| {
        let runs = challenge.runs.iter().enumerate().filter(|(_, run)| is_same(run));
        Some((runs.map(rank).max()?, challenge.number))
    });
    let best = ranked.clone().map(|(rank, _)| rank).max();
    ranked.filter(|(rank, _)| Some(*rank) == best).map(|(_, number)| number).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_challenge_is_recognized_by_its_command_and_a_changed_command_is_none() {
        for challenge in challenges::course() {
            let run = &challenge.runs[0];
            let command = format!("glomers test {} {}", run.options, run.targets.join(" "));
            assert!(challenges_of(run.workload(), &command).contains(&challenge.number));
            let longer = command.replace("--time-limit ", "--time-limit 9");
            assert_eq!(challenges_of(run.workload(), &longer), [""; 0]);
        }
        let partitioned = challenges::find("3c").expect("it exists").runs[0].options;
        assert_eq!(challenges_of("broadcast", partitioned), ["3c"]);
    }
}
