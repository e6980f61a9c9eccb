//! File operations for which a missing file is not an error.

use std::io;

/// Turns `NotFound` into the default value: nothing to remove, an empty string or an empty list.
pub fn ignore_not_found<T: Default>(result: io::Result<T>) -> io::Result<T> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(T::default()),
        result => result,
    }
}
