// SPDX-License-Identifier: Apache-2.0
//! SQLite databases. Each is a file in the guest's root file system, next to the key-value stores.
use crate::keyvalue::{Fault, StoreResult, store_path};
use crate::offers::{ResultSize, blocking};
use rusqlite::fallible_iterator::FallibleIterator;
use rusqlite::types::Value;
use rusqlite::{Batch, Connection, ErrorCode, InterruptHandle, ffi, params_from_iter};
use std::cell::Cell;
use std::ffi::{CStr, c_char, c_int, c_void};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, Once};
use std::time::Duration;
use wasmtime_wasi::async_trait;

pub const DATABASES: &str = "/.spin/sqlite";
/// A statement waits this long while another container that shares the volume is writing.
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);
/// These would affect all databases and key-value stores of the process.
const GLOBAL_PRAGMAS: [&[u8]; 3] = [b"hard_heap_limit", b"soft_heap_limit", b"temp_store_directory"];

thread_local! {
    /// The authorizer denies each PRAGMA while this is set, because preparing one is enough to apply it.
    static ONLY_PARSING: Cell<bool> = const { Cell::new(false) };
}

/// A guest's connection to a file or to a libSQL server.
pub type Database = Arc<dyn Backend>;

#[derive(Clone, Copy, Default)]
pub struct Counters {
    pub last_insert_rowid: i64,
    pub changes: u64,
}

#[async_trait]
pub trait Backend: Send + Sync {
    async fn execute(self: Arc<Self>, statement: String, parameters: Vec<Value>) -> StoreResult<Rows>;
    async fn counters(self: Arc<Self>) -> Counters;
}

pub struct DatabaseFile {
    connection: Mutex<Connection>,
    interrupt: Arc<InterruptHandle>,
}

/// The settings of a database in the runtime configuration.
#[derive(Clone, Default)]
pub struct Options {
    pub path: Option<PathBuf>,
    pub allow_attach_file: bool,
}

#[derive(Default)]
pub struct Rows {
    pub columns: Vec<String>,
    pub rows: Vec<Vec<Value>>,
}

impl From<rusqlite::Error> for Fault {
    fn from(e: rusqlite::Error) -> Fault {
        match e.sqlite_error_code() {
            Some(ErrorCode::DiskFull) => Fault::Full,
            _ => Fault::Other(e.to_string()),
        }
    }
}

fn size_of(value: &Value) -> usize {
    match value {
        Value::Text(text) => 8 + text.len(),
        Value::Blob(bytes) => 8 + bytes.len(),
        _ => 8,
    }
}

/// Interrupts the running statement when its request is cancelled.
struct Interrupt(Option<Arc<InterruptHandle>>);

impl Drop for Interrupt {
    fn drop(&mut self) {
        if let Some(handle) = &self.0 {
            handle.interrupt();
        }
    }
}

/// Keeps statements away from other files, because the stores of other components are files, too. VACUUM attaches "".
/// The wrapper of rusqlite would abort the process on a name that is not UTF-8.
unsafe extern "C" fn authorize(
    may_attach: *mut c_void, action: c_int, name: *const c_char, _: *const c_char, _: *const c_char, _: *const c_char,
) -> c_int {
    // SQLite passes no file name if the name is an expression or a parameter.
    let name = (!name.is_null()).then(|| unsafe { CStr::from_ptr(name) }.to_bytes());
    match (action, name) {
        (ffi::SQLITE_PRAGMA, _) if ONLY_PARSING.get() => ffi::SQLITE_DENY,
        (ffi::SQLITE_ATTACH, Some(b"" | b":memory:")) => ffi::SQLITE_OK,
        (ffi::SQLITE_ATTACH, _) if may_attach.is_null() => ffi::SQLITE_DENY,
        (ffi::SQLITE_PRAGMA, Some(name)) if GLOBAL_PRAGMAS.iter().any(|global| name.eq_ignore_ascii_case(global)) => {
            ffi::SQLITE_DENY
        }
        _ => ffi::SQLITE_OK,
    }
}

/// Opens a database file, and creates it and its directory if necessary.
pub fn connect(path: &Path) -> StoreResult<Connection> {
    if let Some(directory) = path.parent() {
        std::fs::create_dir_all(directory)?;
    }
    let connection = Connection::open(path)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    Ok(connection)
}

impl DatabaseFile {
    pub fn open(name: &str, options: Options) -> StoreResult<Database> {
        let connection = connect(&options.path.map_or_else(|| store_path(DATABASES, name), Ok)?)?;
        let may_attach = std::ptr::without_provenance_mut(options.allow_attach_file.into());
        unsafe { ffi::sqlite3_set_authorizer(connection.handle(), Some(authorize), may_attach) };
        let interrupt = Arc::new(connection.get_interrupt_handle());
        Ok(Arc::new(DatabaseFile { connection: Mutex::new(connection), interrupt }))
    }

    fn with<T>(&self, work: impl FnOnce(&Connection) -> T) -> T {
        work(&self.connection.lock().unwrap())
    }

    fn run(connection: &Connection, statement: &str, parameters: Vec<Value>) -> StoreResult<Rows> {
        static WARNING: Once = Once::new();
        let mut statements = Batch::new(connection, statement);
        let mut statement = statements.next()?.ok_or(rusqlite::Error::Empty)?;
        ONLY_PARSING.set(true);
        let has_more = !matches!(statements.next(), Ok(None));
        ONLY_PARSING.set(false);
        if has_more {
            WARNING.call_once(|| eprintln!("SQLite: a call has several statements; as in Spin, only the first runs"));
        }
        let mut all = Rows { columns: statement.column_names().map(str::to_owned).collect(), rows: vec![] };
        let (width, mut size) = (all.columns.len(), ResultSize::default());
        let mut rows = statement.query(params_from_iter(parameters))?;
        while let Some(row) = rows.next()? {
            let row = (0..width).map(|i| row.get(i)).collect::<rusqlite::Result<Vec<Value>>>()?;
            size.add(row.iter().map(size_of).sum()).map_err(Fault::Other)?;
            all.rows.push(row);
        }
        Ok(all)
    }
}

#[async_trait]
impl Backend for DatabaseFile {
    async fn execute(self: Arc<Self>, statement: String, parameters: Vec<Value>) -> StoreResult<Rows> {
        let mut interrupt = Interrupt(Some(self.interrupt.clone()));
        let result = blocking(move || self.with(|c| Self::run(c, &statement, parameters))).await;
        interrupt.0 = None;
        result
    }

    /// A running statement may have locked the connection.
    async fn counters(self: Arc<Self>) -> Counters {
        let read = |c: &Connection| Counters { last_insert_rowid: c.last_insert_rowid(), changes: c.changes() };
        blocking(move || Ok(self.with(read))).await.unwrap_or_default()
    }
}
