//! The types of rows, and the sum of a circuit's output.

use dbsp::{DBData, IndexedZSetReader, OrdIndexedZSet, RootCircuit, Stream};
use std::{
    collections::HashMap,
    io::{self, BufWriter, Write},
    sync::{Arc, Mutex},
};

/// Declares a struct that DBSP can store. Rows lack the column by which they are indexed. Times are milliseconds, and
/// amounts are cents.
macro_rules! row {
    ($name:ident { $($field:ident: $type:ty),* $(,)? }) => {
        #[derive(Clone, Default, Debug, Eq, PartialEq, Ord, PartialOrd, Hash)]
        #[derive(size_of::SizeOf, rkyv::Archive, rkyv::Serialize, rkyv::Deserialize)]
        #[derive(feldera_macros::IsNone, feldera_macros::OrdRepr)]
        #[archive_attr(derive(Ord, Eq, PartialEq, PartialOrd))]
        struct $name { $($field: $type),* }
    };
}
pub(crate) use row;

/// The changes of a table with an index.
pub type Indexed<K, V> = Stream<RootCircuit, OrdIndexedZSet<K, V>>;

/// The weight of each row of the output, or nothing if that is discarded.
#[derive(Clone)]
pub struct Rows(Option<Arc<Mutex<HashMap<String, i64>>>>);

impl Rows {
    pub fn new(are_kept: bool) -> Rows {
        Rows(are_kept.then(Default::default))
    }

    /// Makes a stream an output. `show` returns the columns of a row, separated by `|`.
    pub fn collect<K: DBData, V: DBData>(&self, from: &Indexed<K, V>, show: fn(&K, &V) -> String) {
        let rows = self.0.clone();
        from.inspect(move |batch| {
            let Some(rows) = &rows else { return };
            let mut rows = rows.lock().unwrap();
            for (k, v, weight) in batch.iter() {
                *rows.entry(show(&k, &v)).or_default() += weight;
            }
        });
    }

    /// Prints the rows, with their weights in a last column.
    pub fn print(&self) -> io::Result<()> {
        let Some(rows) = &self.0 else { return Ok(()) };
        let mut out = BufWriter::new(io::stdout().lock());
        for (row, weight) in rows.lock().unwrap().iter().filter(|(_, weight)| **weight != 0) {
            writeln!(out, "{row}|{weight}")?;
        }
        out.flush()
    }
}
