// SPDX-License-Identifier: Apache-2.0
//! Spin's runtime configuration, which names an application's stores and services. Without one, all stores are local.
mod node;
mod parse;
mod shim;

use crate::databases::{self, Kind};
use crate::ffi::{Application, Config};
use crate::keyvalue::backend::Bucket;
use crate::keyvalue::{StoreResult, sqlite::SqliteStore};
use crate::outbound::policy;
use crate::remote::{self, libsql, llm};
use crate::{sql, variables};
use parse::{Database, Settings, Store};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::mem::take;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use wasmtime::{Result, ensure, format_err};

const PATH: &str = "/runtime-config.toml";
const FILE_BYTES: u64 = 1 << 20;
const DEFAULT_LABEL: &str = "default";
pub const NO_LOCAL_MODELS: &str =
    "local language models are not supported: set [llm_compute] with type = 'remote_http' in /runtime-config.toml";

struct Loaded {
    settings: Settings,
    buckets: BTreeMap<String, Bucket>,
    servers: BTreeMap<String, Box<dyn libsql::Server>>,
    llm: Option<Box<dyn llm::Engine>>,
}

static LOADED: OnceLock<Loaded> = OnceLock::new();

/// Returns the store of a label, unless it is a local one. `load` has checked all labels that a component may open.
pub fn store(label: &str) -> Option<Bucket> {
    LOADED.get()?.buckets.get(label).cloned()
}

pub fn remote_database(label: &str) -> Option<sql::Database> {
    Some(LOADED.get()?.servers.get(label)?.open())
}

pub fn database(label: &str) -> sql::Options {
    match LOADED.get().and_then(|loaded| loaded.settings.databases.get(label)) {
        Some(Database::File(options)) => options.clone(),
        _ => sql::Options::default(),
    }
}

pub fn llm() -> Option<&'static dyn llm::Engine> {
    LOADED.get()?.llm.as_deref()
}

pub fn max_connections(kind: Kind) -> Option<usize> {
    LOADED.get()?.settings.max_connections[kind as usize]
}

pub fn mqtt_payload_bytes() -> Option<usize> {
    LOADED.get()?.settings.mqtt_payload_bytes
}

pub fn read_file(path: &Path) -> Result<String> {
    let metadata = std::fs::metadata(path)?;
    // A subPath that its volume lacks is mounted as an empty directory.
    let key = path.file_name().unwrap_or_default().display();
    ensure!(metadata.is_file(), "it is not a file; check that its Secret exists and has the key {key}");
    ensure!(metadata.len() <= FILE_BYTES, "it has more than {FILE_BYTES} bytes");
    String::from_utf8(std::fs::read(path)?).map_err(|_| format_err!("it is not UTF-8 text"))
}

fn check_labels<T>(section: &str, defined: &BTreeMap<String, T>, used: &[String]) -> Result<()> {
    for label in used {
        ensure!(
            label == DEFAULT_LABEL || defined.contains_key(label),
            "a component uses the label {label:?}, but [{section}.{label}] is missing"
        );
    }
    Ok(())
}

fn open_store(label: &str, store: &Store, cwd: &Path) -> Result<Option<Bucket>, String> {
    Ok(match store {
        Store::Local => None,
        Store::File(path) => Some(Arc::new(in_file(path, SqliteStore::create(label, shim::locate(path, cwd)))?)),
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

fn lacks_default<T>(defined: &BTreeMap<String, T>, used: &[String]) -> bool {
    used.iter().any(|label| label == DEFAULT_LABEL) && !defined.contains_key(DEFAULT_LABEL)
}

fn open_stores(stores: &mut BTreeMap<String, Store>, used: &[String], cwd: &Path) -> Result<BTreeMap<String, Bucket>> {
    if lacks_default(stores, used) {
        stores.extend(shim::store().map(|path| (DEFAULT_LABEL.into(), Store::File(path))));
    }
    let mut buckets = BTreeMap::new();
    for (label, store) in stores {
        if matches!(store, Store::File(_)) && !used.contains(label) {
            continue;
        }
        let bucket = open_store(label, store, cwd).map_err(|e| format_err!("key_value_store.{label}: {e}"))?;
        buckets.extend(bucket.map(|bucket| (label.clone(), bucket)));
    }
    Ok(buckets)
}

fn open_databases(
    databases: &mut BTreeMap<String, Database>, used: &[String], cwd: &Path,
) -> Result<BTreeMap<String, Box<dyn libsql::Server>>> {
    if lacks_default(databases, used) {
        databases.insert(DEFAULT_LABEL.into(), Database::at(shim::database()));
    }
    let mut servers = BTreeMap::new();
    for (label, database) in databases.iter_mut().filter(|(label, _)| used.contains(label)) {
        match database {
            Database::Remote(address) => {
                servers.insert(label.clone(), (remote::clients()?.libsql)(address.clone()));
            }
            Database::File(sql::Options { path: Some(path), .. }) => {
                *path = shim::locate(path, cwd);
                in_file(path, check_database(path)).map_err(|e| format_err!("sqlite_database.{label}: {e}"))?;
            }
            Database::File(_) => (),
        }
    }
    Ok(servers)
}

fn open_llm(settings: &mut Settings, configs: &[Config]) -> Result<Option<Box<dyn llm::Engine>>> {
    if let Some((address, protocol)) = settings.llm.take() {
        return Ok(Some((remote::clients()?.llm)(address, protocol)));
    }
    if let Some(config) = configs.iter().find(|config| !config.models().is_empty()) {
        eprintln!("warning: component {} has ai_models, but {NO_LOCAL_MODELS}", config.id());
    }
    Ok(None)
}

fn read_settings(stores: &[String], databases: &[String]) -> Result<Settings> {
    if std::fs::symlink_metadata(PATH).is_err_and(|e| e.kind() == ErrorKind::NotFound) {
        return Ok(Settings::default());
    }
    let mut settings = parse::parse(&read_file(Path::new(PATH))?)?;
    check_labels("key_value_store", &settings.stores, stores)?;
    check_labels("sqlite_database", &settings.databases, databases)?;
    policy::configure(take(&mut settings.outbound))?;
    settings.warnings.iter().for_each(|warning| eprintln!("warning: {PATH}: {warning}"));
    Ok(settings)
}

/// Reads the file if it exists. The stores that components use are opened, so that a bad path stops the container
/// instead of failing each request. No descriptor or thread remains, so the caller may fork afterwards.
pub fn load(application: &Application, configs: &mut [Config]) -> Result<()> {
    let stores: Vec<String> = configs.iter().flat_map(Config::stores).collect();
    let databases: Vec<String> = configs.iter().flat_map(Config::databases).collect();
    let mut settings = read_settings(&stores, &databases).map_err(|e| e.context(PATH))?;
    variables::configure(take(&mut settings.providers), application)?;
    if let Some(bytes) = settings.max_instance_memory
        && !application.env().contains_key("SPIN_MAX_INSTANCE_MEMORY")
    {
        let larger = configs.iter_mut().filter(|config| config.memory_bytes == 0 || config.memory_bytes > bytes);
        larger.for_each(|config| config.memory_bytes = bytes);
    }
    let buckets = open_stores(&mut settings.stores, &stores, &application.cwd())?;
    let servers = open_databases(&mut settings.databases, &databases, &application.cwd())?;
    let llm = open_llm(&mut settings, configs)?;
    LOADED.get_or_init(|| Loaded { settings, buckets, servers, llm });
    Ok(())
}
