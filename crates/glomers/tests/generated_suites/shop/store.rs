//! The stores that a shop can use, and what each of them supports.

use super::design::Design;
use super::variation::Variation;
use crate::support::requirements::is_installed;

const GUIDE: &str = include_str!("../../../../../docs/src/own-service.md");

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Store {
    /// The store of `store.c`. With the others, the application is the one in `python`.
    Builtin,
    PostgreSql,
    Redis,
}

impl Store {
    /// The name of its host.
    pub(super) fn host(self) -> &'static str {
        match self {
            Self::Builtin => "store",
            Self::PostgreSql => "db",
            Self::Redis => "redis",
        }
    }

    /// If it is not installed, the calling test is skipped.
    pub(super) fn is_installed(self) -> bool {
        let needs: &[_] = match self {
            Self::Builtin => &[],
            Self::PostgreSql => {
                &[("initdb", "--version"), ("openssl", "version"), ("python3", "-cimport psycopg2")]
            }
            Self::Redis => &[("redis-server", "--version"), ("python3", "-cimport redis")],
        };
        needs.iter().all(|(program, argument)| is_installed(program, argument))
    }

    pub(super) fn supports_design(self, design: Design) -> bool {
        self != Self::PostgreSql || !design.has_expiring_record()
    }

    pub(super) fn supports_variation(self, variation: Variation) -> bool {
        use Variation::*;
        match variation {
            // These need the suite's own driver, or a change of the guide's `state`.
            Library | Loopback | Fixture | Flush | StateFromFile => self == Self::Builtin,
            Savepoints | Notice | UnloggedTables | SequenceIds => self != Self::Redis,
            UnixTime => self != Self::PostgreSql,
            Tls => self == Self::PostgreSql,
            _ => true,
        }
    }
}

/// The guide's table for PostgreSQL. With TLS, the server also has a self-signed certificate.
pub(super) fn postgresql_host(has_tls: bool) -> String {
    const ENABLE_TLS: &str = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=db \
        -keyout data/server.key -out data/server.crt; echo ssl=on >> data/postgresql.conf";
    let table = listing("PostgreSQL");
    if !has_tls {
        return table.to_owned();
    }
    let (before, rest) = table.split_once("prepare = \"").expect("the host has that key");
    let (initdb, after) = rest.split_once('"').expect("the string ends");
    format!("{before}prepare = \"sh -ec '{initdb}; {ENABLE_TLS}'\"{after}")
}

/// The guide's table for Redis.
pub(super) fn redis_host(syncs: bool) -> String {
    let table = listing("Redis");
    let (before, after) = table.split_once("--appendfsync always").expect("it has that option");
    format!("{before}--appendfsync {}{after}", if syncs { "always" } else { "no" })
}

/// The first listing below a heading of the guide.
fn listing(heading: &str) -> &'static str {
    let (_, section) = GUIDE.split_once(&format!("### {heading}\n")).expect("it has the heading");
    let listing = section.split("```").nth(1).expect("the section has a listing");
    listing.strip_prefix("toml\n").expect("the listing is TOML")
}
