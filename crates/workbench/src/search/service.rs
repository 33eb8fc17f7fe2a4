//! What a search needs to know about a service and its test program, and the faults that it plans.
//!
//! - `baseline`: the test passes without faults; `profile`: how it takes errors;
//! - `rehearsal`: whether a suite is worth a sweep;
//! - `stores`: the data that it changes; `fixtures`: the requests that only prepare that data;
//! - `points`: where a fault can be aimed; `trial`: the run with one such fault;
//! - `point_faults` and `outages`: the trials of a service, the likeliest to fail first;
//! - `results`: what became of each case; `templates`: which parts of its messages vary.
//!
//! It knows nothing about seeds, strategies or reports, and leaves each verdict to the
//! [judge](super::judge).

pub(crate) mod baseline;
pub(super) mod fixtures;
pub(super) mod outages;
pub(super) mod point_faults;
pub(super) mod points;
pub(crate) mod profile;
pub(crate) mod rehearsal;
pub(super) mod results;
pub(super) mod stores;
pub(super) mod templates;
pub(super) mod trial;
