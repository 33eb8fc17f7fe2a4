//! The first Gossip Glomers challenge: a node that sends each request's value back.

mod server;

pub use server::{Echo, EchoOk, EchoServer};
