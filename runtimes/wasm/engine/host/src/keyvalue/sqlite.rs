// SPDX-License-Identifier: Apache-2.0
//! Key-value stores in SQLite files.
//!
//! A file that the runtime configuration names has Spin's format, so a volume can move between Spin and this node.
//! The stores of a container without a volume share a private file, because a file for each key would take a page of memory.
use super::backend::{Backend, Pairs};
use super::{Fault, StoreResult, add_decimal, check_sizes};
use crate::offers::{ResultSize, blocking};
use crate::sql;
use rusqlite::TransactionBehavior::{self, Deferred, Immediate};
use rusqlite::{Connection, OptionalExtension};
use std::path::PathBuf;
use std::sync::{Arc, LazyLock, Mutex};
use wasmtime_wasi::async_trait;

const SCHEMA: &str = "CREATE TABLE IF NOT EXISTS spin_key_value \
    (store TEXT NOT NULL, key TEXT NOT NULL, value BLOB NOT NULL, PRIMARY KEY (store, key))";

const PRIVATE_PATH: &str = "/.spin/key-value.db";
/// The private file ends with the container. Without a journal file, a guest can delete keys when the file system is full.
const PRIVATE_SETTINGS: &str = "PRAGMA auto_vacuum = FULL; PRAGMA journal_mode = MEMORY; PRAGMA cache_size = 32";

struct StoreFile {
    path: PathBuf,
    private: bool,
    /// The first operation opens the connection, because a connection must not cross a fork.
    connection: Mutex<Option<Connection>>,
}

impl StoreFile {
    fn new(path: PathBuf, private: bool) -> Arc<StoreFile> {
        Arc::new(StoreFile { path, private, connection: Mutex::new(None) })
    }
    fn connect(&self) -> StoreResult<Connection> {
        let connection = sql::connect(&self.path)?;
        if self.private {
            connection.execute_batch(PRIVATE_SETTINGS)?;
        }
        connection.execute_batch(SCHEMA)?;
        Ok(connection)
    }
}

pub struct SqliteStore {
    label: String,
    file: Arc<StoreFile>,
}

/// The rows of one label, within a transaction.
struct Entries<'a> {
    connection: &'a Connection,
    label: &'a str,
    private: bool,
}

impl Entries<'_> {
    fn get(&self, key: &str) -> StoreResult<Option<Vec<u8>>> {
        let sql = "SELECT value FROM spin_key_value WHERE store = ? AND key = ?";
        Ok(self.connection.query_row(sql, (self.label, key), |row| row.get(0)).optional()?)
    }
    fn set(&self, key: &str, value: &[u8]) -> StoreResult<()> {
        if self.private {
            check_sizes(key, value)?; // The same store has these limits in a volume.
        }
        let sql = "REPLACE INTO spin_key_value (store, key, value) VALUES (?, ?, ?)";
        self.connection.execute(sql, (self.label, key, value))?;
        Ok(())
    }
    fn delete(&self, key: &str) -> StoreResult<()> {
        self.connection.execute("DELETE FROM spin_key_value WHERE store = ? AND key = ?", (self.label, key))?;
        Ok(())
    }
    fn keys(&self) -> StoreResult<Vec<String>> {
        let mut statement = self.connection.prepare("SELECT key FROM spin_key_value WHERE store = ?")?;
        let (mut keys, mut size) = (Vec::new(), ResultSize::default());
        for key in statement.query_map([self.label], |row| row.get(0))? {
            let key: String = key?;
            size.add(size_of::<String>() + key.len()).map_err(Fault::Other)?;
            keys.push(key);
        }
        Ok(keys)
    }
    /// A private store has decimal counters, as the same store has in a volume.
    fn increment_decimal(&self, key: &str, delta: i128) -> StoreResult<i128> {
        let sum = add_decimal(key, self.get(key)?, delta)?;
        self.set(key, sum.to_string().as_bytes()).map(|()| sum)
    }
    /// Spin stores a counter as eight little-endian bytes.
    fn increment_binary(&self, key: &str, delta: i128) -> StoreResult<i128> {
        let old = self.get(key)?.map_or(Ok([0; 8]), <[u8; 8]>::try_from);
        let old = old.map_err(|_| Fault::Other(format!("the value of {key:?} is not a counter")))?;
        let sum = i128::from(i64::from_le_bytes(old)) + delta;
        self.set(
            key,
            &i64::try_from(sum).map_err(|_| Fault::Other(format!("the sum {sum} is out of range")))?.to_le_bytes(),
        )?;
        Ok(sum)
    }
    fn swap(&self, key: &str, old: Option<Vec<u8>>, value: &[u8]) -> StoreResult<bool> {
        if self.get(key)? != old {
            return Ok(false);
        }
        self.set(key, value).map(|()| true)
    }
}

impl SqliteStore {
    pub fn create(label: &str, path: PathBuf) -> StoreResult<SqliteStore> {
        let file = StoreFile::new(path, false);
        file.connect()?;
        Ok(SqliteStore { label: label.into(), file })
    }

    pub fn private(label: String) -> SqliteStore {
        static FILE: LazyLock<Arc<StoreFile>> = LazyLock::new(|| StoreFile::new(PRIVATE_PATH.into(), true));
        SqliteStore { label: if label.is_empty() { "default".into() } else { label }, file: FILE.clone() }
    }

    async fn transact<T: Send + 'static>(
        self: Arc<Self>, behavior: TransactionBehavior,
        work: impl FnOnce(Entries<'_>) -> StoreResult<T> + Send + 'static,
    ) -> StoreResult<T> {
        blocking(move || {
            let mut cached = self.file.connection.lock().unwrap();
            let connection = cached.take().map_or_else(|| self.file.connect(), Ok)?;
            let transaction = cached.insert(connection).transaction_with_behavior(behavior)?;
            let result = work(Entries { connection: &transaction, label: &self.label, private: self.file.private })?;
            transaction.commit()?;
            Ok(result)
        })
        .await
    }
}

#[async_trait]
impl Backend for SqliteStore {
    async fn get(self: Arc<Self>, key: String) -> StoreResult<Option<Vec<u8>>> {
        self.transact(Deferred, move |e| e.get(&key)).await
    }
    async fn exists(self: Arc<Self>, key: String) -> StoreResult<bool> {
        Ok(self.get(key).await?.is_some())
    }
    async fn set(self: Arc<Self>, pairs: Pairs) -> StoreResult<()> {
        self.transact(Immediate, move |e| pairs.iter().try_for_each(|(key, value)| e.set(key, value))).await
    }
    async fn delete(self: Arc<Self>, keys: Vec<String>) -> StoreResult<()> {
        self.transact(Immediate, move |e| keys.iter().try_for_each(|key| e.delete(key))).await
    }
    async fn keys(self: Arc<Self>) -> StoreResult<Vec<String>> {
        self.transact(Deferred, |e| e.keys()).await
    }
    async fn increment(self: Arc<Self>, key: String, delta: i128) -> StoreResult<i128> {
        if self.file.private {
            return self.transact(Immediate, move |e| e.increment_decimal(&key, delta)).await;
        }
        self.transact(Immediate, move |e| e.increment_binary(&key, delta)).await
    }
    async fn swap(self: Arc<Self>, key: String, old: Option<Vec<u8>>, value: Vec<u8>) -> StoreResult<bool> {
        self.transact(Immediate, move |e| e.swap(&key, old, &value)).await
    }
}
