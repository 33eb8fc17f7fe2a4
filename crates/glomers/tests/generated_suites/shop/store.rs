//! The stores that a shop can use, and what each of them supports.

use super::design::Design;
use super::variation::Variation;
use crate::support::requirements::is_installed;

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
            // These need the suite's own driver, or a change of the built-in `state`.
            Library | Loopback | Fixture | Flush | StateFromFile => self == Self::Builtin,
            LargeNumbers | OrderedLists | ShortLives | ScheduledJob => self == Self::Builtin,
            Savepoints | Notice | UnloggedTables | SequenceIds => self != Self::Redis,
            UnixTime => self != Self::PostgreSql,
            Tls => self == Self::PostgreSql,
            _ => true,
        }
    }
}

/// The table for PostgreSQL. With TLS, the server also has a self-signed certificate.
pub(super) fn postgresql_host(has_tls: bool) -> String {
    let init = if has_tls { "init = 'python/enable_tls.sh'\n" } else { "" };
    format!("[host.db]\nbuiltin = 'postgres'\nenv.POSTGRES_USER = 'app'\n{init}")
}

pub(super) fn redis_host(syncs: bool) -> String {
    let arguments = if syncs { "" } else { "args = '--appendfsync no'\n" };
    format!("[host.redis]\nbuiltin = 'redis'\n{arguments}")
}
