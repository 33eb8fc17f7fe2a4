//! The integration tests of this crate, linked as one program.

mod cases;
mod checkers;
mod counters_and_ids;
mod coverage;
mod findings;
mod formats;
mod independent;
mod jepsen_checkers;
mod kafka;
mod layouts;
mod linear;
mod linear_crashes;
mod linear_nondeterministic;
mod linear_oracle;
mod linear_pruning;
mod linear_texts;
mod linear_verdicts;
mod maelstrom;
mod mutated_files;
mod recorders;
mod set_full;
mod strictness;
mod support;
mod transactions_conformance;
mod transactions_lattice;
mod transactions_properties;
mod transactions_shapes;
mod transactions_write_order;
mod values;
mod weak_levels;
mod witnesses;

#[expect(dead_code, reason = "each crate uses a part of it")]
#[path = "../../../tests/requirements.rs"]
mod requirements;
