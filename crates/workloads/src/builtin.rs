//! The workloads that Maelstrom has too, one per file.
//!
//! `adds_and_reads` and `counters` have the shared code.

mod adds_and_reads;
mod broadcast;
mod counters;
mod echo;
mod g_counter;
mod g_set;
mod kafka;
mod lin_kv;
mod pn_counter;
mod txn_list_append;
mod txn_rw_register;
mod unique_ids;

use crate::Definition;

/// The workloads whose clients in Maelstrom do not catch errors.
pub(crate) const UNCAUGHT_ERRORS: [&str; 3] = ["g-counter", "g-set", "pn-counter"];

/// The workloads that Maelstrom has too, in alphabetical order.
pub(crate) const MAELSTROMS: &[Definition] = &[
    broadcast::DEFINITION,
    echo::DEFINITION,
    g_counter::DEFINITION,
    g_set::DEFINITION,
    kafka::DEFINITION,
    lin_kv::DEFINITION,
    pn_counter::DEFINITION,
    txn_list_append::DEFINITION,
    txn_rw_register::DEFINITION,
    unique_ids::DEFINITION,
];
