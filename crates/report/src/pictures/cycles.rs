//! `elle/`: the cycles of transactions that the checker found, as text and as pictures.

use std::fmt::Write as _;
use std::path::Path;

use glomers_check::txn::draw_cycle;
use glomers_check::{Name, Value};
use glomers_platform::atomic_file;

use crate::pictures::{ReportError, write_file};

/// The directory of these files, inside that of the run.
pub const DIRECTORY: &str = "elle";

/// The maximum number of cycles of one anomaly that are drawn. The results list them all.
const MAX_CYCLES: usize = 16;

/// Writes the cycles in these results into files named by anomaly. All go into one text file,
/// `elle/G1c.txt`, as in Elle, and the first few into pictures, `elle/G1c-1.svg`. Returns the
/// number of pictures.
///
/// # Errors
/// A file can't be written.
pub fn write_cycles(results: &Value, run_directory: &Path) -> Result<usize, ReportError> {
    let directory = run_directory.join(DIRECTORY);
    let anomalies = results.get("workload").and_then(|workload| workload.get("anomalies"));
    let mut count = 0;
    for (anomaly, cases) in anomalies.and_then(Value::as_map).unwrap_or_default() {
        // The name becomes a file name, and the results may come from an untrusted file.
        let Some(name) = anomaly.as_keyword().filter(|name| is_file_name(name)) else { continue };
        let cases = cases.as_elements().unwrap_or_default();
        let texts: Vec<String> = cases.iter().filter_map(written).collect();
        if texts.is_empty() {
            continue;
        }
        atomic_file::store_directory(&directory)
            .map_err(|source| ReportError::Write { path: directory.clone(), source })?;
        write_file(&directory.join(format!("{name}.txt")), texts.join("\n").as_bytes())?;
        for (index, drawing) in cases.iter().filter_map(draw_cycle).take(MAX_CYCLES).enumerate() {
            write_file(&directory.join(format!("{name}-{}.svg", index + 1)), drawing.as_bytes())?;
            count += 1;
        }
    }
    Ok(count)
}

/// A cycle as text: its transactions, and the dependency between each and the next.
fn written(cycle: &Value) -> Option<String> {
    let steps = cycle.get("steps")?.as_elements()?;
    let operations =
        cycle.get("cycle")?.as_elements()?.get(..steps.len()).filter(|all| !all.is_empty())?;
    let mut text = format!("{}\n", cycle.get("type").unwrap_or(&Value::Nil));
    for (number, operation) in (1..).zip(operations) {
        writeln!(text, "  T{number} = {operation}").ok()?;
    }
    for (number, step) in (1..).zip(steps) {
        writeln!(text, "  T{number} before T{}: {step}", number % steps.len() + 1).ok()?;
    }
    Some(text)
}

fn is_file_name(name: &str) -> bool {
    Name::is_plain(name) && !name.contains('/') && !name.starts_with('.')
}

#[cfg(test)]
mod tests {
    use glomers_check::edn;

    use super::*;

    #[test]
    fn each_cycle_is_drawn_and_nothing_else() {
        let directory = tempfile::tempdir().unwrap();
        let cycle = "{:cycle [{:index 1, :value [[:append :x 1]]} {:index 3, :value [[:append :y \
            2]]}], :steps ({:type :wr, :key :x} {:type :wr, :key :y}), :type :G1c}";
        let results = format!(
            "{{:workload {{:anomalies {{:G1c [{cycle} {cycle}], :internal [{{:op 1}}], \"../up\" \
             [{cycle}]}}}}}}"
        );
        let results = edn::read(&results).unwrap();
        assert_eq!(write_cycles(&results, directory.path()).unwrap(), 2);
        let mut files: Vec<_> = std::fs::read_dir(directory.path().join(DIRECTORY))
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        files.sort();
        assert_eq!(files, ["G1c-1.svg", "G1c-2.svg", "G1c.txt"]);
        let text = std::fs::read_to_string(directory.path().join("elle/G1c.txt")).unwrap();
        let one = ":G1c\n  \
            T1 = {:index 1, :value [[:append :x 1]]}\n  \
            T2 = {:index 3, :value [[:append :y 2]]}\n  \
            T1 before T2: {:type :wr, :key :x}\n  \
            T2 before T1: {:type :wr, :key :y}\n";
        assert_eq!(text, format!("{one}\n{one}"));
        assert_eq!(write_cycles(&Value::Nil, directory.path()).unwrap(), 0);
    }
}
