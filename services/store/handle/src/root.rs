//! The newest published state, which may be unloaded and then comes back with the next reader.

use std::fmt;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use wheelhouse_mvcc::{Outline, Snapshot};

/// Reads an unloaded state back and passes it to [`WatchHub::restore`](crate::WatchHub::restore). It blocks. The error says why it failed.
pub type Reload = Arc<dyn Fn() -> Result<(), String> + Send + Sync>;

pub(crate) struct Root {
    loaded: ArcSwapOption<Snapshot>,
    /// Set before `loaded` is emptied and never cleared, so a reader that finds no state always finds this.
    unloaded: Mutex<Option<(Outline, Reload)>>,
}

impl Root {
    pub(crate) fn new(root: Snapshot) -> Self {
        Self { loaded: ArcSwapOption::from_pointee(root), unloaded: Mutex::default() }
    }

    /// The state, read back first if it is unloaded.
    ///
    /// Panics if that fails: any state returned instead would tell the caller that objects were deleted.
    pub(crate) fn load(&self) -> Arc<Snapshot> {
        loop {
            if let Some(root) = self.if_loaded() {
                return root;
            }
            let (_, reload) = self.unloaded();
            if let Err(reason) = reload() {
                panic!("{reason}");
            }
        }
    }

    pub(crate) fn if_loaded(&self) -> Option<Arc<Snapshot>> {
        self.loaded.load_full()
    }

    /// Never reads the state back.
    pub(crate) fn outline(&self) -> Outline {
        self.loaded.load().as_ref().map_or_else(|| self.unloaded().0, |root| root.outline())
    }

    pub(crate) fn store(&self, root: Arc<Snapshot>) {
        self.loaded.store(Some(root));
    }

    pub(crate) fn unload(&self, reload: Reload) {
        let outline = self.outline();
        *self.unloaded.lock() = Some((outline, reload));
        self.loaded.store(None);
    }

    fn unloaded(&self) -> (Outline, Reload) {
        self.unloaded.lock().clone().expect("`unload` sets this before it removes the state")
    }
}

impl fmt::Debug for Root {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Root").field("loaded", &self.loaded).finish_non_exhaustive()
    }
}
