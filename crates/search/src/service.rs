//! What a search needs to know about a service and its test program, and the faults that it plans.
//!
//! - `baseline`: the test passes without faults; `profile`: how it takes errors;
//! - `rehearsal`: whether a suite is worth a sweep; `survey`: what the probe has learned;
//! - `stores`: the data that it changes; `fixtures`: the requests that only prepare that data;
//! - `points`: where a fault can be aimed; `trial`: the run with one such fault;
//! - `point_faults` and `outages`: the trials of a service, the likeliest to fail first;
//! - `results`: what became of each case; `templates`: which parts of its messages vary.
//!
//! It knows nothing about seeds, strategies or reports, and leaves each verdict to the
//! [judge](crate::judge).

pub mod baseline;
pub(crate) mod fixtures;
pub(crate) mod outages;
pub(crate) mod point_faults;
pub(crate) mod points;
pub(crate) mod profile;
pub mod rehearsal;
pub(crate) mod results;
pub(crate) mod rollbacks;
pub(crate) mod stores;
pub mod survey;
pub(crate) mod templates;
pub(crate) mod trial;
