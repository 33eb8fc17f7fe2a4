//! What the machines of one run know about each other's files.

use std::any::Any;
use std::sync::{Arc, OnceLock};

/// A handle that the machines of one run share. Its content depends on the platform.
#[derive(Debug, Clone, Default)]
pub struct Neighbors(Arc<OnceLock<Arc<dyn Any + Send + Sync>>>);

impl Neighbors {
    /// The shared state, which the first machine creates.
    ///
    /// # Panics
    /// If that was of another type.
    pub fn state<T: Any + Default + Send + Sync>(&self) -> Arc<T> {
        let state = self.0.get_or_init(|| Arc::new(T::default()));
        Arc::clone(state).downcast().expect("all machines are of one kind")
    }
}

impl PartialEq for Neighbors {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for Neighbors {}

/// The state is only changed under a lock.
impl std::panic::UnwindSafe for Neighbors {}
impl std::panic::RefUnwindSafe for Neighbors {}
