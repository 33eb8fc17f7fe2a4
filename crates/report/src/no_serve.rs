//! Replaces `serve` on platforms without a network, such as WebAssembly.

use std::net::SocketAddr;
use std::path::Path;

/// Why no pages are served.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// This platform has no network.
    #[error(
        "this platform can't run a web server. Open `report.html` in the run's directory instead."
    )]
    NoNetwork,
}

/// Serves nothing.
///
/// # Errors
/// Always fails.
pub fn serve(
    _store: &Path,
    _address: SocketAddr,
    _allowed_hosts: Vec<String>,
    _ready: impl FnOnce(SocketAddr),
) -> Result<(), ServeError> {
    Err(ServeError::NoNetwork)
}

/// Serves nothing.
///
/// # Errors
/// Always fails.
pub fn playground(
    _address: SocketAddr,
    _allowed_hosts: Vec<String>,
    _ready: impl FnOnce(SocketAddr),
) -> Result<(), ServeError> {
    Err(ServeError::NoNetwork)
}

pub fn has_playground() -> bool {
    false
}
