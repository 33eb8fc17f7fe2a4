//! A copy of a program continues exactly as its original would, and a tape replies as it has.

use std::fs;
use std::net::Ipv4Addr;
use std::num::NonZero;

use glomers_lockstep::cache::{Cache, InitialFiles, Ledger, Usage};
use glomers_lockstep::folders::{Folders, SystemFolders};
use glomers_lockstep::net::Network;
use glomers_lockstep::{Machine, Process, Program, StepError};
use tempfile::TempDir;

use crate::requirements::skip;
use crate::support::{
    Run, SECOND_NS, become_ordinary_user, children, drive, enter_container, is_root, race,
    ran_in_own_process, waiting, within_limit,
};

/// Keeps a sum in a file and in a variable, and has a child that outlives each line.
const ADDER: &str = r#"
    sleep 1000 &
    read -r sum < sum
    while read -r number; do
        i=0; while [ $i -lt 20000 ]; do i=$((i + 1)); done
        sum=$((sum + number)); echo $sum >> sums
        echo "$sum $(cat sums | wc -l) $$ $! $(date +%s)"
    done
    kill $!; wait $!; echo $?"#;

/// The directories of one host, which are the same in each of its runs.
struct Place(TempDir);

impl Place {
    fn new() -> Self {
        let root = TempDir::new().unwrap();
        fs::create_dir(root.path().join("shelf")).unwrap();
        Self(root)
    }

    fn cache(&self, limit_bytes: usize) -> Cache {
        Cache::new(self.0.path().join("shelf"), limit_bytes, Ledger::default())
    }

    fn run(&self, program: &Program, inputs: &[(u64, &str)], cache: Option<&Cache>) -> Run {
        self.try_run(program, inputs, cache).unwrap()
    }

    fn try_run(
        &self,
        program: &Program,
        inputs: &[(u64, &str)],
        cache: Option<&Cache>,
    ) -> Result<Run, StepError> {
        let hosts = self.0.path().canonicalize().unwrap().join("hosts");
        fs::create_dir(&hosts).unwrap();
        let system = Some(SystemFolders { copies_all: true, ..SystemFolders::default() });
        let machine = Machine::new(hosts.join("n0.machine")).alias(&hosts, "/glomers-nodes");
        let address = Ipv4Addr::new(127, 0, 1, 1);
        let program = (program.clone().directory(hosts.join("n0")))
            .machine(machine.folders(Folders { system, ..Folders::default() }))
            .network(Network::new(address, "n0").host("n0", address));
        let files = InitialFiles::new("sum".into(), |path| fs::write(path.join("sum"), "100\n"));

        let process = Process::start_host(&program, Some(&files), cache).unwrap();
        let mut run = drive(process, inputs, 100 * SECOND_NS)?;
        cache.map(Cache::end_run);
        fs::remove_dir_all(hosts).unwrap();
        // It depends on when the kernel reuses the number of a file.
        run.counters.traps = 0;
        Ok(run)
    }
}

fn adder() -> Program {
    Program::new("/bin/sh").arguments(["-c", ADDER])
}

/// One line per second.
fn lines<'a>(texts: &[&'a str]) -> Vec<(u64, &'a str)> {
    Vec::from_iter((1..).map(|second| second * SECOND_NS).zip(texts.iter().copied()))
}

/// Replaces the program by its copy after every so many steps.
fn assert_copies_agree(program: &Program, inputs: &[(u64, &str)], steps: u64) {
    let (place, cache) =
        (Place::new(), Cache::testing(NonZero::new(steps).unwrap(), Ledger::default()));
    let expected = place.run(program, inputs, None);
    assert!(expected.status.is_some_and(|status| status.success()), "{expected:?}");

    assert_eq!(place.run(program, inputs, Some(&cache)), expected);
    let usage = cache.ledger().usage();
    assert!(usage.copies > 0 && usage.flaw.is_none(), "{usage:?}");
}

fn assert_racing_copies_agree(language: &'static str, steps: u64) {
    within_limit(move || race(language).iter().for_each(|it| assert_copies_agree(it, &[], steps)));
}

#[test]
fn a_copy_has_the_files_the_children_and_the_ids_of_its_original() {
    within_limit(|| assert_copies_agree(&adder(), &lines(&["1\n", "2\n", "3\n"]), 1));
}

#[test]
fn a_copy_has_the_event_that_its_original_has_not_taken() {
    within_limit(|| assert_copies_agree(&waiting("pending-event"), &[], 1));
}

#[test]
#[ignore = "needs root"]
fn copies_need_no_privileges() {
    if !is_root() {
        return skip("only root can change its user");
    }
    if ran_in_own_process() {
        return;
    }

    become_ordinary_user().unwrap();
    within_limit(|| assert_copies_agree(&adder(), &lines(&["1\n", "2\n"]), 1));
}

#[test]
#[ignore = "needs root"]
fn copies_work_in_a_container() {
    if !is_root() {
        return skip("the tests do not run as root");
    }
    within_limit(|| {
        enter_container(false);
        assert_copies_agree(&adder(), &lines(&["1\n", "2\n"]), 1);
    });
}

#[test]
fn the_threads_of_copies_race_as_those_of_the_original_in_c() {
    assert_racing_copies_agree("c", 1);
}

#[test]
#[ignore = "needs Go"]
fn the_threads_of_copies_race_as_those_of_the_original_in_go() {
    assert_racing_copies_agree("go", 3);
}

#[test]
#[ignore = "needs Python"]
fn the_threads_of_copies_race_as_those_of_the_original_in_python() {
    assert_racing_copies_agree("python", 5);
}

#[test]
#[ignore = "needs Node.js"]
fn the_threads_of_copies_race_as_those_of_the_original_in_node() {
    assert_racing_copies_agree("node", 3);
}

#[test]
#[ignore = "needs Java"]
fn the_threads_of_copies_race_as_those_of_the_original_in_java() {
    assert_racing_copies_agree("java", 20);
}

#[test]
fn runs_that_share_a_beginning_are_the_same_with_a_cache_of_any_size() {
    within_limit(|| {
        let place = Place::new();
        let inputs = [
            lines(&["1\n", "2\n", "3\n", "4\n"]),
            lines(&["1\n", "2\n", "3\n", "5\n"]),
            lines(&["1\n", "2\n", "7\n"]),
            lines(&["1\n", "2\n", "3\n", "6\n"]),
            lines(&["9\n"]),
            lines(&["1\n", "2\n", "3\n", "5\n", "1\n"]),
        ];
        let expected = inputs.each_ref().map(|inputs| place.run(&adder(), inputs, None));
        let usage_within = |limit_bytes: usize| -> Usage {
            let cache = place.cache(limit_bytes);
            for (inputs, expected) in inputs.iter().zip(&expected) {
                assert_eq!(place.run(&adder(), inputs, Some(&cache)), *expected);
            }
            cache.ledger().usage()
        };

        let [ample, none] = [1 << 30, 0].map(usage_within);
        assert_eq!((ample.runs, &ample.flaw), (5, &None), "{ample:?}");
        assert_eq!((none.templates, none.boots, &none.flaw), (0, 6, &None), "{none:?}");
        assert_eq!(children(), [""; 0], "the templates have ended with their cache");
    });
}

#[test]
fn a_program_that_depends_on_the_real_machine_spoils_the_cache() {
    within_limit(|| {
        let (place, outside) =
            (Place::new(), TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).unwrap());
        let path = outside.path().join("word");
        let script = r#"read -r word < "$0"; echo "$word"; cat"#;
        let program = Program::new("/bin/sh").arguments(["-c", script]).argument(&path);
        // With this little memory, it boots again at the first new input.
        let cache = place.cache(64 << 10);

        fs::write(&path, "old\n").unwrap();
        assert_eq!(place.run(&program, &lines(&["a"]), Some(&cache)).stdout, "old\na");
        fs::write(&path, "new\n").unwrap();
        place.try_run(&program, &lines(&["b"]), Some(&cache)).unwrap_err();
        let flaw = cache.ledger().usage().flaw.unwrap();
        assert!(flaw.contains("replied differently"), "{flaw}");
    });
}
