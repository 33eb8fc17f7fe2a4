//! `independent/KEY/`: the history and the results of each key, in Jepsen's layout.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::io::BufReader;

use glomers_check::formats::Reader;
use glomers_check::{Name, Operation, Value, edn};
use glomers_platform::atomic_file;
use glomers_store::run_directory::{RunDirectory, StoreError, files};

/// The directory of the keys, inside that of the run.
const DIRECTORY: &str = "independent";

/// Writes `results.edn` and `history.edn` for each key, if the workload has independent keys. A
/// key's history has the values without the key, and the nemesis operations. It is made from the
/// run's own `history.edn`, and so has the same limit.
///
/// # Errors
/// A file can't be read or written.
pub(super) fn write(directory: &RunDirectory, results: &Value) -> Result<(), StoreError> {
    let of_keys = results.get("workload").and_then(|workload| workload.get("results"));
    let Some(of_keys) = of_keys.and_then(Value::as_map) else { return Ok(()) };
    let mut histories: BTreeMap<&Value, String> =
        of_keys.iter().map(|(key, _)| (key, String::new())).collect();
    let path = directory.file(files::HISTORY_EDN);
    let file = fs::File::open(&path).map_err(|error| StoreError::new("open", &path, error))?;
    for operation in Reader::new(BufReader::new(file)).into_iter().flatten() {
        let Ok(operation) = operation else { break };
        match key_and_value(&operation) {
            None => histories.values_mut().for_each(|history| add(history, &operation)),
            Some((key, value)) => {
                let value = value.clone();
                if let Some(history) = histories.get_mut(key) {
                    add(history, &Operation { value, ..operation.clone() });
                }
            }
        }
    }
    for (key, results) in of_keys {
        // The key becomes a file name, and clients may have learned it from a node.
        let name = key.as_str().map_or_else(|| key.to_string(), str::to_owned);
        if !Name::is_plain(&name) || name.contains('/') || name.starts_with('.') {
            continue;
        }
        let folder = format!("{DIRECTORY}/{name}");
        for path in [directory.file(DIRECTORY), directory.file(&folder)] {
            atomic_file::store_directory(&path)
                .map_err(|error| StoreError::new("create", path, error))?;
        }
        directory.write(
            &format!("{folder}/{}", files::RESULTS_EDN),
            format!("{}\n", edn::pretty(results)),
        )?;
        directory.write(&format!("{folder}/{}", files::HISTORY_EDN), &histories[key])?;
    }
    Ok(())
}

fn add(history: &mut String, operation: &Operation) {
    writeln!(history, "{operation}").expect("writing to a string can't fail");
}

/// Splits a client operation's value into its key and the value proper.
fn key_and_value(operation: &Operation) -> Option<(&Value, &Value)> {
    match operation.value.as_sequence() {
        Some([key, value]) if operation.is_client() => Some((key, value)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use glomers_platform::clock;

    use super::*;

    #[test]
    fn each_key_has_its_operations_and_those_of_the_nemesis() {
        let store = tempfile::tempdir().expect("a scratch directory");
        let directory =
            RunDirectory::create(store.path(), "lin-kv", clock::time_of_day()).expect("writable");
        let history = "{:index 0, :time 1, :type :invoke, :process 0, :f :read, :value [7 nil]}\n\
            {:index 1, :time 2, :type :info, :process :nemesis, :f :start, :value [1 2]}\n\
            {:index 2, :time 3, :type :ok, :process 0, :f :read, :value [7 nil]}\n\
            {:index 3, :time 4, :type :invoke, :process 0, :f :cas, :value [8 [1 2]]}\n";
        directory.write(files::HISTORY_EDN, history).expect("writable");
        let results = "{:workload {:results {7 {:valid? true}, 8 {:valid? :unknown}, \"../up\" \
            {:valid? true}}}}";
        write(&directory, &edn::read(results).expect("EDN")).expect("writable");
        let read = |name: &str| fs::read_to_string(directory.file(name));
        let nemesis =
            "{:index 1, :time 2, :type :info, :process :nemesis, :f :start, :value [1 2]}";
        assert_eq!(
            read("independent/7/history.edn").expect("written"),
            format!(
                "{{:index 0, :time 1, :type :invoke, :process 0, :f :read, :value nil}}\n\
                 {nemesis}\n\
                 {{:index 2, :time 3, :type :ok, :process 0, :f :read, :value nil}}\n"
            )
        );
        let other = "{:index 3, :time 4, :type :invoke, :process 0, :f :cas, :value [1 2]}";
        assert_eq!(
            read("independent/8/history.edn").expect("written"),
            format!("{nemesis}\n{other}\n")
        );
        assert_eq!(read("independent/8/results.edn").expect("written"), "{:valid? :unknown}\n");
        assert_eq!(fs::read_dir(directory.file(DIRECTORY)).expect("written").count(), 2);
    }
}
