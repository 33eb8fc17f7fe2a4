//! The integration tests of this crate, linked as one program.

mod beginners;
mod book;
mod browser;
mod check_command;
mod check_databases;
mod check_traces;
mod cluster;
mod command_line;
mod conformance;
mod exports;
mod faults;
mod findings;
mod histories;
mod hostile;
mod make_test;
mod node_replay;
mod other_languages;
mod own_workloads;
mod projects;
mod protocol_page;
mod released;
mod run_page;
mod support;
mod terminal;
mod tidy;
mod virtual_time;
