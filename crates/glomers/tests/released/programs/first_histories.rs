//! Checkers and histories as 46833b5 had them.

mod own_checker {
    use glomers_check::{Checker, Finding, History, Operation, Validity, Verdict, check};

    /// No read may return more than the one before it.
    #[derive(Default)]
    struct NeverGrows {
        last: Option<i128>,
        wrong: Vec<u64>,
    }

    impl Checker for NeverGrows {
        fn observe(&mut self, operation: &Operation) {
            let Some(value) = operation.value.as_int().filter(|_| operation.is_ok()) else {
                return;
            };
            if self.last.is_some_and(|last| last < value) {
                self.wrong.push(operation.index);
            }
            self.last = Some(value);
        }

        fn finish(self: Box<Self>) -> Verdict {
            let verdict = Verdict::bare(Validity::from(self.wrong.is_empty()));
            if self.wrong.is_empty() {
                return verdict;
            }
            verdict.with_finding(Finding::new("A value grew.", self.wrong))
        }
    }

    #[test]
    fn a_checker_needs_two_methods() {
        let read = |process: u64, value: u64| {
            format!(
                "{{:type :invoke, :process {process}, :f :read, :value nil}} \
                 {{:type :ok, :process {process}, :f :read, :value {value}}}"
            )
        };
        let judge = |values: [u64; 2]| {
            let text = format!("{} {}", read(0, values[0]), read(1, values[1]));
            check(&History::from_edn(&text).unwrap(), NeverGrows::default())
        };
        assert_eq!(judge([3, 2]).validity, Validity::Valid);
        assert_eq!(judge([2, 3]).findings[0].operations, [3]);
    }
}

mod several_checkers {
    use glomers_check::{Checker, Composition, HistoryReader, Mode, Stats, UniqueIds, Validity};

    const HISTORY: &str = "{:type :invoke, :process 0, :f :generate, :value nil}
        {:type :ok, :process 0, :f :generate, :value 7}
        {:type :invoke, :process 0, :f :generate, :value nil}
        {:type :ok, :process 0, :f :generate, :value 7}";

    #[test]
    fn one_reader_feeds_them_all() {
        let mut checker = Composition::new()
            .with("stats", Stats::default())
            .with("ids", UniqueIds::new(Mode::Strict));
        for operation in HistoryReader::new(HISTORY.as_bytes()) {
            checker.observe(&operation.unwrap());
        }
        let verdict = Box::new(checker).finish();
        assert_eq!(verdict.validity, Validity::Invalid);
        let results = verdict.results.to_string();
        assert!(
            results.starts_with("{:stats {:valid? true") && results.ends_with(":valid? false}"),
            "{results}"
        );
    }

    #[test]
    fn a_line_that_is_no_operation_is_named() {
        let mut reader = HistoryReader::new(
            "{:type :invoke, :process 0, :f :read}\n{:type :ok, :f :read}".as_bytes(),
        );
        assert_eq!(reader.next().unwrap().unwrap().f, "read");
        assert!(reader.next().unwrap().unwrap_err().to_string().contains("line 2"));
        assert!(reader.next().is_none());
    }
}

mod workloads {
    use glomers_check::{
        Availability, AvailabilityGoal, Checker, Compared, Echo, Exceptions, Guarded, History,
        Kafka, Mode, PnCounter, SetFull, Stats, UniqueIds, Validity, check,
    };

    #[test]
    fn each_checker_is_there_by_its_type() {
        let checkers: [Box<dyn Checker>; 9] = [
            Box::new(Availability::new(AvailabilityGoal::Total)),
            Box::new(Compared::new(Echo::new(Mode::Strict), Echo::new(Mode::Compat))),
            Box::new(Exceptions::default()),
            Box::new(Guarded::new(Box::new(Echo::new(Mode::Strict)))),
            Box::new(Kafka::new(Mode::Strict).with_write_order()),
            Box::new(PnCounter::new(Mode::Strict)),
            Box::new(SetFull::new(Mode::Strict).adding_with("broadcast")),
            Box::new(Stats::default()),
            Box::new(UniqueIds::new(Mode::Strict)),
        ];
        for checker in checkers {
            assert_ne!(checker.finish().validity, Validity::Invalid);
        }
    }

    #[test]
    fn a_linearizable_set_may_not_be_stale() {
        let history = History::from_edn(
            "{:time 0, :type :invoke, :process 0, :f :add, :value 7} {:time 10, :type :ok, :process 0, :f :add, :value 7}
             {:time 20, :type :invoke, :process 0, :f :read} {:time 30, :type :ok, :process 0, :f :read, :value []}
             {:time 40, :type :invoke, :process 0, :f :read} {:time 50, :type :ok, :process 0, :f :read, :value [7]}",
        )
        .unwrap();
        assert_eq!(check(&history, SetFull::new(Mode::Strict)).validity, Validity::Valid);
        let verdict = check(&history, SetFull::new(Mode::Strict).linearizable());
        assert_eq!(verdict.validity, Validity::Invalid);
        assert!(verdict.findings[0].sentence.starts_with("Value 7 "), "{:?}", verdict.findings);
        // Maelstrom counts whole milliseconds.
        assert_eq!(
            check(&history, SetFull::new(Mode::Compat).linearizable()).validity,
            Validity::Valid
        );
    }
}

mod own_models {
    use glomers_check::linear::{Call, Linearizability, Model, RegisterAction, Unsuitable};
    use glomers_check::{History, Validity, check};

    /// Tickets with consecutive numbers, from 1.
    #[derive(Clone, Debug)]
    struct Tickets;

    impl Model for Tickets {
        type State = u64;
        type Action = Option<i128>;

        fn initial(&self) -> u64 {
            0
        }

        fn action(&self, call: &Call<'_>) -> Result<Option<Option<i128>>, Unsuitable> {
            match call {
                Call::Ok { end, .. } => Ok(Some(end.value.as_int())),
                Call::Fail { .. } => Ok(None),
                Call::Unknown { .. } => Ok(Some(None)),
            }
        }

        fn step(&self, state: &u64, action: &Option<i128>) -> Option<u64> {
            action.is_none_or(|number| number == i128::from(*state) + 1).then_some(state + 1)
        }

        fn describe_action(&self, action: &Option<i128>) -> String {
            format!("draw {action:?}")
        }
    }

    /// A switch that is set and read, with all the hints that a model could give.
    #[derive(Clone, Debug)]
    struct Switch;

    #[derive(Clone, Debug, PartialEq, Eq, Hash)]
    enum Touch {
        Set(bool),
        See(bool),
    }

    impl Model for Switch {
        type State = bool;
        type Action = Touch;

        fn initial(&self) -> bool {
            false
        }

        fn action(&self, call: &Call<'_>) -> Result<Option<Touch>, Unsuitable> {
            let begin = call.begin();
            let on = |value: &glomers_check::Value| value.as_int() == Some(1);
            match (begin.f.as_str(), call) {
                ("set", Call::Ok { .. } | Call::Unknown { .. }) => {
                    Ok(Some(Touch::Set(on(&begin.value))))
                }
                ("see", Call::Ok { end, .. }) => Ok(Some(Touch::See(on(&end.value)))),
                ("set" | "see", _) => Ok(None),
                _ => Err(Unsuitable::new(begin, "a switch is set and seen")),
            }
        }

        fn step(&self, state: &bool, action: &Touch) -> Option<bool> {
            match action {
                Touch::Set(on) => Some(*on),
                Touch::See(on) => (on == state).then_some(*state),
            }
        }

        fn describe_action(&self, action: &Touch) -> String {
            format!("{action:?}")
        }

        fn is_pure(&self, action: &Touch) -> bool {
            matches!(action, Touch::See(_))
        }

        fn overwrites(&self, action: &Touch) -> bool {
            matches!(action, Touch::Set(_))
        }

        fn looks_ahead(&self) -> bool {
            true
        }

        fn rules_out(&self, _state: &bool, _action: &Touch) -> bool {
            false
        }

        fn part(&self, _action: &Touch) -> Option<u64> {
            Some(0)
        }

        fn is_split(&self) -> bool {
            true
        }

        fn initial_register(&self) -> Option<glomers_check::Value> {
            None
        }

        fn as_register<'a>(&self, _action: &'a Touch) -> Option<&'a RegisterAction> {
            None
        }
    }

    fn one_after_the_other(operations: &[(&str, u64)]) -> History {
        let entry = |(f, value): &(&str, u64)| {
            format!(
                "{{:type :invoke, :process 0, :f :{f}, :value {value}}} {{:type :ok, :process 0, \
                 :f :{f}, :value {value}}}"
            )
        };
        History::from_edn(&operations.iter().map(entry).collect::<String>()).unwrap()
    }

    #[test]
    fn a_model_needs_no_hints() {
        let judge = |numbers: [(&str, u64); 2]| {
            check(&one_after_the_other(&numbers), Linearizability::new(Tickets)).validity
        };
        assert_eq!(judge([("draw", 1), ("draw", 2)]), Validity::Valid);
        assert_eq!(judge([("draw", 1), ("draw", 3)]), Validity::Invalid);
    }

    #[test]
    fn a_model_may_give_the_former_hints() {
        let judge = |touches: [(&str, u64); 3]| {
            check(&one_after_the_other(&touches), Linearizability::new(Switch)).validity
        };
        assert_eq!(judge([("set", 1), ("see", 1), ("set", 0)]), Validity::Valid);
        assert_eq!(judge([("set", 1), ("set", 0), ("see", 1)]), Validity::Invalid);
    }
}

mod models {
    use glomers_check::linear::models::{Keyed, Log, MultiRegister, Mutex, Queue, Register, Set};
    use glomers_check::linear::{Linearizability, RegisterAction};
    use glomers_check::{History, Mode, Validity, Value, check};

    #[test]
    fn each_object_is_there() {
        let log = History::from_edn(
            "{:type :invoke, :process 0, :f :append, :value 1} {:type :ok, :process 0, :f :append, :value 1}
             {:type :invoke, :process 0, :f :read, :value nil} {:type :ok, :process 0, :f :read, :value [2]}",
        )
        .unwrap();
        for model in [Log::new(), Log::append_only()] {
            assert_eq!(check(&log, Linearizability::new(model)).validity, Validity::Invalid);
        }
        let registers = History::from_edn(
            "{:type :invoke, :process 0, :f :txn, :value [[:w :x 1]]} {:type :ok, :process 0, :f :txn, :value [[:w :x 1]]}
             {:type :invoke, :process 0, :f :txn, :value [[:r :x nil]]} {:type :ok, :process 0, :f :txn, :value [[:r :x nil]]}",
        )
        .unwrap();
        assert_eq!(
            check(&registers, Linearizability::new(MultiRegister)).validity,
            Validity::Invalid
        );
        let nothing = History::new(Vec::new());
        let verdicts = [
            check(
                &nothing,
                Linearizability::new(Keyed::new(Register::new(Value::Nil, Mode::Strict))),
            ),
            check(&nothing, Linearizability::new(Mutex)),
            check(&nothing, Linearizability::new(Queue)),
            check(&nothing, Linearizability::new(Set)),
        ];
        assert!(verdicts.iter().all(|verdict| verdict.validity != Validity::Invalid));
        assert!(RegisterAction::Read(Value::from(1)).is_pure());
        assert_eq!(RegisterAction::Write(Value::from(1)).step(&Value::Nil), Some(Value::from(1)));
    }
}

mod transactions {
    use std::collections::BTreeSet;

    use glomers_check::txn::weak::{Level, Sessions, Step};
    use glomers_check::txn::{
        Anomaly, ListAppend, Model, Options, RwRegister, VersionOrders, draw_cycle,
    };
    use glomers_check::{History, Mode, Validity, WeakIsolation, check, edn};

    /// Two transactions that each miss the other's append.
    const WRITE_SKEW: &str =
        "{:index 0, :type :invoke, :process 0, :f :txn, :value [[:r :x nil] [:append :y 1]]}
        {:index 1, :type :invoke, :process 1, :f :txn, :value [[:r :y nil] [:append :x 1]]}
        {:index 2, :type :ok, :process 0, :f :txn, :value [[:r :x []] [:append :y 1]]}
        {:index 3, :type :ok, :process 1, :f :txn, :value [[:r :y []] [:append :x 1]]}
        {:index 4, :type :invoke, :process 0, :f :txn, :value [[:r :x nil] [:r :y nil]]}
        {:index 5, :type :ok, :process 0, :f :txn, :value [[:r :x [1]] [:r :y [1]]]}";

    #[test]
    fn a_cycle_is_found_and_drawn() {
        let history = History::from_edn(WRITE_SKEW).unwrap();
        let options =
            Options { models: vec!["serializable".parse().unwrap()], ..Options::default() };
        let verdict = check(&history, ListAppend::new(options));
        assert_eq!(verdict.validity, Validity::Invalid);
        let cycles = verdict
            .results
            .get("anomalies")
            .and_then(|anomalies| anomalies.get("G2-item"))
            .unwrap();
        let drawing = draw_cycle(&cycles.as_elements().unwrap()[0]).unwrap();
        assert!(drawing.starts_with("<svg ") && drawing.contains(">rw "), "{drawing}");
    }

    #[test]
    fn sets_of_models_and_anomalies_are_sets() {
        let serializable: Model = "serializable".parse().unwrap();
        let implied: BTreeSet<Model> = serializable.implied().into();
        assert!(implied.contains(&"read-committed".parse().unwrap()));
        let g0: Anomaly = "G0".parse().unwrap();
        let implying: BTreeSet<Anomaly> = Anomaly::implying([g0]).into();
        let implied_by: BTreeSet<Anomaly> = Anomaly::implied_by([g0]).into();
        assert!(implying.contains(&g0) && implied_by.contains(&g0));
        assert!(Model::prohibited([serializable]).contains("G2-item".parse().unwrap()));
    }

    #[test]
    fn weak_levels_are_decided() {
        let history = History::from_edn(
            "{:type :invoke, :process 0, :f :txn, :value [[:r :x nil]]} {:type :ok, :process 0, :f \
             :txn, :value [[:r :x 5]]}",
        )
        .unwrap();
        assert_eq!(
            check(&history, WeakIsolation::new(Level::ReadCommitted)).validity,
            Validity::Invalid
        );
        let options = Options { mode: Mode::Strict, ..Options::default() };
        let verdict = check(&history, RwRegister::new(options, VersionOrders::default()));
        assert_ne!(verdict.validity, Validity::Valid);
        let mut sessions = Sessions::new();
        sessions.begin();
        sessions.push([Step::Write { key: 0, value: 1 }]);
        assert!(sessions.violation(Level::Causal).is_none());
        assert!(edn::read("{:a 1}").is_ok());
    }
}
