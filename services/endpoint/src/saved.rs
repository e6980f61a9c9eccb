//! Keeps the table on disk, so that an endpoint can start while no host answers.
//!
//! `routes.json` is a whole table. `routes.journal` has the edits since, one a line, after a line with the hash of that table. The table is
//! rewritten when the journal would outgrow it, so on average an edit costs twice its size.

use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use parking_lot::{Mutex, RwLock};
use wheelhouse_base::fnv;
use wheelhouse_runtime::files;

use crate::table::{Edit, Outcome, Table};

pub(crate) const FILE: &str = "routes.json";
const JOURNAL: &str = "routes.journal";

/// A table below this size is cheap to rewrite. It has about 300 clusters.
const SMALL_TABLE_BYTES: usize = 64 << 10;

/// Applies the journal to `table`, which was read from `text`. A crash may have cut the journal short; the table is then only older.
pub(crate) fn replay(data_dir: &Path, text: &[u8], table: &mut Table) {
    let journal = std::fs::read(data_dir.join(JOURNAL)).unwrap_or_default();
    let Some(lines) = journal.strip_prefix(header(text).as_bytes()) else { return };
    for edit in serde_json::Deserializer::from_slice(lines).into_iter::<Edit>().map_while(Result::ok) {
        table.apply(edit, &mut Outcome::default());
    }
}

fn header(table: &[u8]) -> String {
    format!("{:016x}\n", fnv::hash64(table.iter().copied()))
}

pub(crate) struct Saver {
    data_dir: PathBuf,
    unsaved: Mutex<Unsaved>,
}

#[derive(Default)]
struct Unsaved {
    lines: Vec<u8>,
    /// The bytes that the journal may take after `lines`. `None` if the whole table is due, as after a start or a failed write.
    room: Option<usize>,
    /// The size of `routes.json`.
    table_bytes: usize,
}

impl Unsaved {
    /// Also bounds the memory while the disk hangs.
    fn set_room(&mut self, room: Option<usize>) {
        self.room = room;
        if room.is_none() {
            self.lines = Vec::new();
        }
    }
}

impl Saver {
    pub fn new(data_dir: PathBuf) -> Self {
        Self { data_dir, unsaved: Mutex::default() }
    }

    /// The caller still holds the table's write lock, so that edits are saved in their order.
    pub fn note(&self, edits: &[Edit]) {
        let mut unsaved = self.unsaved.lock();
        for edit in edits {
            let Some(room) = unsaved.room else { return };
            let before = unsaved.lines.len();
            let encoded = serde_json::to_writer(&mut unsaved.lines, edit);
            unsaved.lines.push(b'\n');
            let room = encoded.ok().and(room.checked_sub(unsaved.lines.len() - before));
            unsaved.set_room(room);
        }
    }

    /// Makes the next save write the whole table.
    fn end_journal(&self) {
        self.unsaved.lock().set_room(None);
    }

    /// Removes the IDs of deleted clusters from the files with the next save, if that is cheap. Otherwise they go with the journal.
    pub fn drop_deleted(&self) {
        let mut unsaved = self.unsaved.lock();
        if unsaved.table_bytes < SMALL_TABLE_BYTES {
            unsaved.set_room(None);
        }
    }

    /// Writes what is unsaved, and returns the number of bytes. It blocks, and calls must not overlap.
    pub fn save(&self, table: &RwLock<Table>) -> io::Result<usize> {
        let lines = {
            let mut unsaved = self.unsaved.lock();
            unsaved.room.map(|_| std::mem::take(&mut unsaved.lines))
        };
        lines.map_or_else(|| self.rewrite(table), |lines| self.append(&lines)).inspect_err(|_| self.end_journal())
    }

    fn append(&self, lines: &[u8]) -> io::Result<usize> {
        File::options().append(true).open(self.data_dir.join(JOURNAL))?.write_all(lines)?;
        Ok(lines.len())
    }

    fn rewrite(&self, table: &RwLock<Table>) -> io::Result<usize> {
        let stored = {
            let table = table.read();
            // Edits from here on belong to the new journal, whose room is not known yet.
            self.unsaved.lock().set_room(Some(usize::MAX));
            table.stored()
        };
        let text = serde_json::to_vec(&stored)?;
        {
            let mut unsaved = self.unsaved.lock();
            let room = text.len().checked_sub(unsaved.lines.len());
            // A whole table may have become due meanwhile.
            let room = unsaved.room.and(room);
            unsaved.set_room(room);
            unsaved.table_bytes = text.len();
        }
        files::replace(&self.data_dir.join(FILE), &text, files::PUBLIC)?;
        let header = header(&text);
        std::fs::write(self.data_dir.join(JOURNAL), &header)?;
        Ok(text.len() + header.len())
    }
}
