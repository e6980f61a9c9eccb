//! Watches one object by name, which is all that some roles allow.

use serde_json::Value;

use crate::{Api, ClientError, ListOptions, WatchEvent, Watcher};

/// The states of one object. Dropping it closes the watch.
pub struct ObjectWatcher {
    /// The object when the watch began, if it existed.
    pub first: Option<Value>,
    watcher: Watcher,
}

impl Api<'_> {
    /// Lists the object `name`, and watches it from there.
    pub async fn watch_one(&self, name: &str) -> Result<ObjectWatcher, ClientError> {
        let mut options = ListOptions { field_selector: format!("metadata.name={name}"), ..ListOptions::default() };
        let list: Value = self.list(&options).await?;
        options.resource_version = list["metadata"]["resourceVersion"].as_str().unwrap_or_default().to_owned();
        Ok(ObjectWatcher { first: list["items"].get(0).cloned(), watcher: self.watch(&options).await? })
    }
}

impl ObjectWatcher {
    /// The object after its next change, or `Some(None)` after its deletion. `None` when the watch has ended or failed.
    pub async fn next(&mut self) -> Option<Option<Value>> {
        loop {
            match self.watcher.next().await?.ok()? {
                WatchEvent::Added(object) | WatchEvent::Modified(object) => return Some(Some(object)),
                WatchEvent::Deleted(_) => return Some(None),
                WatchEvent::Bookmark(_) => {}
            }
        }
    }
}
