// SPDX-License-Identifier: Apache-2.0
//! Spin's runtime configuration, which says where the stores of an application are. Without one, all stores are local.
mod parse;

use crate::databases::{self, Kind};
use crate::ffi::Config;
use crate::keyvalue::backend::Bucket;
use crate::keyvalue::{StoreResult, sqlite::SqliteStore};
use crate::sql;
use parse::{Settings, Store};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use wasmtime::{Result, ensure, format_err};

const PATH: &str = "/runtime-config.toml";
const FILE_BYTES: u64 = 1 << 20;

struct Loaded {
    settings: Settings,
    buckets: BTreeMap<String, Bucket>,
}

static LOADED: OnceLock<Loaded> = OnceLock::new();

/// Returns the store of a label, unless it is a local one. `load` has checked all labels that a component may open.
pub fn store(label: &str) -> Option<Bucket> {
    LOADED.get()?.buckets.get(label).cloned()
}

pub fn database(label: &str) -> sql::Options {
    LOADED.get().and_then(|loaded| loaded.settings.databases.get(label).cloned()).unwrap_or_default()
}

pub fn max_connections(kind: Kind) -> Option<usize> {
    LOADED.get()?.settings.max_connections[kind as usize]
}

pub fn mqtt_payload_bytes() -> Option<usize> {
    LOADED.get()?.settings.mqtt_payload_bytes
}

fn read() -> Result<String> {
    let metadata = std::fs::metadata(PATH)?;
    // A subPath that its volume lacks is mounted as an empty directory.
    ensure!(metadata.is_file(), "it is not a file; check that its Secret exists and has the key runtime-config.toml");
    ensure!(metadata.len() <= FILE_BYTES, "it has more than {FILE_BYTES} bytes");
    String::from_utf8(std::fs::read(PATH)?).map_err(|_| format_err!("it is not UTF-8 text"))
}

fn check_labels<T>(section: &str, defined: &BTreeMap<String, T>, used: &[String]) -> Result<()> {
    for label in used {
        ensure!(
            defined.contains_key(label),
            "a component uses the label {label:?}, but [{section}.{label}] is missing"
        );
    }
    Ok(())
}

fn open_store(label: &str, store: &Store) -> Result<Option<Bucket>, String> {
    Ok(match store {
        Store::Local => None,
        Store::File(path) => Some(Arc::new(in_file(path, SqliteStore::create(label, path.clone()))?)),
        Store::Redis(url) => {
            Some(databases::drivers().map_err(|_| "this program has no Redis driver")?.redis_store(url)?)
        }
    })
}

fn check_database(path: &Path) -> StoreResult<()> {
    match sql::connect(path)?.query_row("PRAGMA schema_version", [], |_| Ok(())) {
        Err(e) if e.sqlite_error_code() == Some(rusqlite::ErrorCode::DatabaseBusy) => Ok(()), // Another replica writes.
        result => Ok(result?),
    }
}

fn in_file<T>(path: &Path, result: StoreResult<T>) -> Result<T, String> {
    result.map_err(|fault| format!("cannot open {path:?}: {}", String::from(fault)))
}

/// Opens the files that components use, so that a bad path stops the container instead of failing each request.
fn resolve(configs: &[Config]) -> Result<Loaded> {
    let cwd = configs.first().and_then(Config::cwd).unwrap_or_else(|| "/".into());
    let settings = parse::parse(&read()?, Path::new(&cwd))?;
    let stores: Vec<String> = configs.iter().flat_map(Config::stores).collect();
    let databases: Vec<String> = configs.iter().flat_map(Config::databases).collect();
    check_labels("key_value_store", &settings.stores, &stores)?;
    check_labels("sqlite_database", &settings.databases, &databases)?;
    let mut buckets = BTreeMap::new();
    for (label, store) in &settings.stores {
        if matches!(store, Store::File(_)) && !stores.contains(label) {
            continue;
        }
        let bucket = open_store(label, store).map_err(|e| format_err!("key_value_store.{label}: {e}"))?;
        buckets.extend(bucket.map(|bucket| (label.clone(), bucket)));
    }
    for (label, options) in settings.databases.iter().filter(|(label, _)| databases.contains(label)) {
        let Some(path) = &options.path else { continue };
        in_file(path, check_database(path)).map_err(|e| format_err!("sqlite_database.{label}: {e}"))?;
    }
    Ok(Loaded { settings, buckets })
}

/// Reads the file if it exists. No descriptor or thread remains, so the caller may fork afterwards.
pub fn load(configs: &[Config]) -> Result<()> {
    if std::fs::symlink_metadata(PATH).is_err_and(|e| e.kind() == ErrorKind::NotFound) {
        return Ok(());
    }
    let loaded = resolve(configs).map_err(|e| e.context(PATH))?;
    LOADED.get_or_init(|| loaded);
    Ok(())
}
