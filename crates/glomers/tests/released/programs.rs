//! Programs that were written for earlier versions. Those of 46833b5 use what its pages and nodes
//! showed, those of 4ed5946 its documented API. They check behavior; `tests/api` checks that every
//! public item still exists.

mod first_histories;
mod first_nodes;
mod first_worlds;
mod later_histories;
mod later_nodes;
mod later_simulations;
mod later_types;
