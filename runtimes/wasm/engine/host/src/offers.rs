// SPDX-License-Identifier: Apache-2.0
//! What a node offers beside WASI, to components made for Spin and for wasmCloud: stores, variables, a log.
//!
//! One store stands behind all interfaces for keys and values. Work on files is done on threads that may wait.
use crate::ffi::Config;
use crate::keyvalue::{Answer, Fault, Store};
use crate::sql::Database;
use rusqlite::types::Value;
use wasmtime::Result;
use wasmtime::component::{Accessor, FutureReader, HasData, Linker, Resource, ResourceTable, StreamReader};

#[allow(missing_docs)]
mod bindings {
    wasmtime::component::bindgen!({
        path: "wit",
        world: "oarsman:offers/offers",
        imports: { default: async | trappable },
        with: {
            "fermyon:spin/key-value@2.0.0.store": crate::keyvalue::Store,
            "spin:key-value/key-value@3.0.0.store": crate::keyvalue::Store,
            "wasi:keyvalue/store@0.2.0-draft.bucket": crate::keyvalue::Store,
            "wasi:keyvalue/store@0.2.0-draft2.bucket": crate::keyvalue::Store,
            "wasi:keyvalue/atomics@0.2.0-draft2.cas": super::Swap,
            "fermyon:spin/sqlite@2.0.0.connection": crate::sql::Database,
            "spin:sqlite/sqlite@3.1.0.connection": crate::sql::Database,
        },
        trappable_error_type: {
            "fermyon:spin/key-value@2.0.0.error" => crate::keyvalue::Fault,
            "fermyon:spin/sqlite@2.0.0.error" => crate::keyvalue::Fault,
            "spin:key-value/key-value@3.0.0.error" => crate::keyvalue::Fault,
            "spin:sqlite/sqlite@3.1.0.error" => crate::keyvalue::Fault,
            "wasi:keyvalue/store@0.2.0-draft.error" => crate::keyvalue::Fault,
            "wasi:keyvalue/store@0.2.0-draft2.error" => crate::keyvalue::Fault,
        },
    });
}
use bindings::fermyon::spin::{key_value as spin2, sqlite as sqlite2, variables as variables2};
use bindings::spin::{key_value::key_value as spin3, sqlite::sqlite as sqlite3, variables::variables as variables3};
use bindings::wasi::{
    config0_2_0_draft_2024_09_27::store as config1, config0_2_0_rc_1::store as config2, keyvalue0_2_0_draft as draft1,
    keyvalue0_2_0_draft2 as draft2, logging::logging,
};

/// A value that somebody wants to replace, as it was.
pub struct Swap {
    store: Store,
    key: String,
    old: Option<Vec<u8>>,
}

/// The state of one instance.
#[derive(Default)]
pub struct State {
    /// The unversioned interfaces identify stores by plain numbers, which must not name any other resource.
    handles: ResourceTable,
}

pub struct Offers<'a> {
    pub table: &'a mut ResourceTable,
    pub config: &'static Config,
    pub state: &'a mut State,
}

struct HasOffers;
impl HasData for HasOffers {
    type Data<'a> = Offers<'a>;
}

impl From<wasmtime::component::ResourceTableError> for Fault {
    fn from(e: wasmtime::component::ResourceTableError) -> Fault {
        Fault::Other(e.to_string())
    }
}

pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Answer<T> + Send + 'static) -> Answer<T> {
    tokio::task::spawn_blocking(work).await.unwrap_or_else(|e| Err(Fault::Other(e.to_string())))
}

async fn open_store(config: &'static Config, label: String) -> Answer<Store> {
    config.may_open(&label).then_some(()).ok_or(Fault::Denied)?;
    blocking(move || Store::open(&label)).await
}

async fn open_database(config: &'static Config, name: String) -> Answer<Database> {
    config.may_query(&name).then_some(()).ok_or(Fault::Denied)?;
    blocking(move || Database::open(&name)).await
}

impl Offers<'_> {
    fn store(&self, s: &Resource<Store>) -> Answer<Store> {
        Ok(self.table.get(s)?.clone())
    }
    fn database(&self, d: &Resource<Database>) -> Answer<Database> {
        Ok(self.table.get(d)?.clone())
    }
    async fn open_any(&mut self, label: String) -> Answer<Resource<Store>> {
        let store = open_store(self.config, label).await?;
        Ok(self.table.push(store)?)
    }
}

// ---- keys and values ----

macro_rules! convert {
    ($error:ty) => {
        fn convert_error(&mut self, fault: Fault) -> Result<$error> {
            type Error = $error;
            Ok(match fault {
                Fault::Missing => Error::NoSuchStore,
                Fault::Denied => Error::AccessDenied,
                Fault::Full => Error::Other("the disk is full".into()),
                Fault::Other(text) => Error::Other(text),
            })
        }
    };
}

/// What all interfaces of WASI 0.2 for a store have in common.
macro_rules! methods {
    () => {
        async fn get(&mut self, s: Resource<Store>, key: String) -> Answer<Option<Vec<u8>>> {
            let store = self.store(&s)?;
            blocking(move || store.get(&key)).await
        }
        async fn set(&mut self, s: Resource<Store>, key: String, value: Vec<u8>) -> Answer<()> {
            let store = self.store(&s)?;
            blocking(move || store.set(&key, &value)).await
        }
        async fn delete(&mut self, s: Resource<Store>, key: String) -> Answer<()> {
            let store = self.store(&s)?;
            blocking(move || store.delete(&key)).await
        }
        async fn exists(&mut self, s: Resource<Store>, key: String) -> Answer<bool> {
            let store = self.store(&s)?;
            blocking(move || store.exists(&key)).await
        }
        async fn drop(&mut self, s: Resource<Store>) -> Result<()> {
            self.table.delete(s)?;
            Ok(())
        }
    };
}

impl spin2::Host for Offers<'_> {
    convert!(spin2::Error);
}
impl spin2::HostStore for Offers<'_> {
    async fn open(&mut self, label: String) -> Answer<Resource<Store>> {
        self.open_any(label).await
    }
    async fn get_keys(&mut self, s: Resource<Store>) -> Answer<Vec<String>> {
        let store = self.store(&s)?;
        blocking(move || store.keys()).await
    }
    methods!();
}

impl spin3::Host for Offers<'_> {
    convert!(spin3::Error);
}
impl spin3::HostStore for Offers<'_> {
    async fn drop(&mut self, s: Resource<Store>) -> Result<()> {
        self.table.delete(s)?;
        Ok(())
    }
}
type Keys = (StreamReader<String>, FutureReader<Result<(), spin3::Error>>);
impl<T: Send> spin3::HostStoreWithStore<T> for HasOffers {
    async fn open(a: &Accessor<T, Self>, label: String) -> Answer<Resource<Store>> {
        let store = open_store(a.with(|mut a| a.get().config), label).await?;
        a.with(|mut a| Ok(a.get().table.push(store)?))
    }
    async fn get(a: &Accessor<T, Self>, s: Resource<Store>, key: String) -> Answer<Option<Vec<u8>>> {
        let store = a.with(|mut a| a.get().store(&s))?;
        blocking(move || store.get(&key)).await
    }
    async fn set(a: &Accessor<T, Self>, s: Resource<Store>, key: String, value: Vec<u8>) -> Answer<()> {
        let store = a.with(|mut a| a.get().store(&s))?;
        blocking(move || store.set(&key, &value)).await
    }
    async fn delete(a: &Accessor<T, Self>, s: Resource<Store>, key: String) -> Answer<()> {
        let store = a.with(|mut a| a.get().store(&s))?;
        blocking(move || store.delete(&key)).await
    }
    async fn exists(a: &Accessor<T, Self>, s: Resource<Store>, key: String) -> Answer<bool> {
        let store = a.with(|mut a| a.get().store(&s))?;
        blocking(move || store.exists(&key)).await
    }
    async fn get_keys(a: &Accessor<T, Self>, s: Resource<Store>) -> Result<Keys> {
        let listed = match a.with(|mut a| a.get().store(&s)) {
            Ok(store) => blocking(move || store.keys()).await,
            Err(fault) => Err(fault),
        };
        a.with(|mut a| {
            let (keys, end) = match listed {
                Ok(keys) => (keys, Ok(())),
                Err(fault) => (vec![], Err(spin3::Host::convert_error(&mut a.get(), fault)?)),
            };
            let keys = StreamReader::new(&mut a, keys)?;
            Ok((keys, FutureReader::new(&mut a, async move { Ok::<_, wasmtime::Error>(end) })?))
        })
    }
}

/// The two drafts of wasi:keyvalue differ in the type of a cursor, and in how they list what was found.
macro_rules! keyvalue {
    ($draft:ident, $cursor:ty, $found:ty, $pair:expr) => {
        impl $draft::store::Host for Offers<'_> {
            async fn open(&mut self, label: String) -> Answer<Resource<Store>> {
                self.open_any(label).await
            }
            convert!($draft::store::Error);
        }
        impl $draft::store::HostBucket for Offers<'_> {
            async fn list_keys(
                &mut self, s: Resource<Store>, _: Option<$cursor>,
            ) -> Answer<$draft::store::KeyResponse> {
                let store = self.store(&s)?;
                Ok($draft::store::KeyResponse { keys: blocking(move || store.keys()).await?, cursor: None })
            }
            methods!();
        }
        impl $draft::batch::Host for Offers<'_> {
            async fn get_many(&mut self, s: Resource<Store>, keys: Vec<String>) -> Answer<Vec<$found>> {
                let store = self.store(&s)?;
                let get = move |key: String| store.get(&key).map(|value| $pair(key, value));
                blocking(move || keys.into_iter().map(get).collect()).await
            }
            async fn set_many(&mut self, s: Resource<Store>, pairs: Vec<(String, Vec<u8>)>) -> Answer<()> {
                let store = self.store(&s)?;
                blocking(move || pairs.iter().try_for_each(|(key, value)| store.set(key, value))).await
            }
            async fn delete_many(&mut self, s: Resource<Store>, keys: Vec<String>) -> Answer<()> {
                let store = self.store(&s)?;
                blocking(move || keys.iter().try_for_each(|key| store.delete(key))).await
            }
        }
    };
}
keyvalue!(draft1, u64, Option<(String, Vec<u8>)>, |key, value: Option<Vec<u8>>| value.map(|value| (key, value)));
keyvalue!(draft2, String, (String, Option<Vec<u8>>), |key, value| (key, value));

/// A number is kept as text. One that does not fit into the interface's type is a fault of whoever wrote it.
macro_rules! increment {
    ($number:ty) => {
        async fn increment(&mut self, s: Resource<Store>, key: String, delta: $number) -> Answer<$number> {
            let store = self.store(&s)?;
            let sum = blocking(move || store.add(&key, delta.into())).await?;
            <$number>::try_from(sum).map_err(|_| Fault::Other(format!("{sum} does not fit")))
        }
    };
}
impl draft1::atomics::Host for Offers<'_> {
    increment!(u64);
}
impl draft2::atomics::Host for Offers<'_> {
    increment!(i64);

    async fn swap(&mut self, s: Resource<Swap>, value: Vec<u8>) -> Result<Result<(), draft2::atomics::CasError>> {
        use draft2::atomics::CasError;
        let Swap { store, key, old } = self.table.delete(s)?;
        let (again, same) = (store.clone(), key.clone());
        Ok(match blocking(move || store.swap(&key, &old, &value)).await {
            Ok(true) => Ok(()),
            Ok(false) => match self.swap_of(again, same).await {
                Ok(next) => Err(CasError::CasFailed(next)),
                Err(fault) => Err(CasError::StoreError(draft2::store::Host::convert_error(self, fault)?)),
            },
            Err(fault) => Err(CasError::StoreError(draft2::store::Host::convert_error(self, fault)?)),
        })
    }
}
impl Offers<'_> {
    async fn swap_of(&mut self, store: Store, key: String) -> Answer<Resource<Swap>> {
        let (from, of) = (store.clone(), key.clone());
        let old = blocking(move || from.get(&of)).await?;
        Ok(self.table.push(Swap { store, key, old })?)
    }
}
impl draft2::atomics::HostCas for Offers<'_> {
    async fn new(&mut self, s: Resource<Store>, key: String) -> Answer<Resource<Swap>> {
        let store = self.store(&s)?;
        self.swap_of(store, key).await
    }
    async fn current(&mut self, s: Resource<Swap>) -> Answer<Option<Vec<u8>>> {
        Ok(self.table.get(&s)?.old.clone())
    }
    async fn drop(&mut self, s: Resource<Swap>) -> Result<()> {
        self.table.delete(s)?;
        Ok(())
    }
}

// ---- SQLite ----

macro_rules! sqlite {
    ($sqlite:ident) => {
        impl $sqlite::Host for Offers<'_> {
            fn convert_error(&mut self, fault: Fault) -> Result<$sqlite::Error> {
                Ok(match fault {
                    Fault::Missing => $sqlite::Error::NoSuchDatabase,
                    Fault::Denied => $sqlite::Error::AccessDenied,
                    Fault::Full => $sqlite::Error::DatabaseFull,
                    Fault::Other(text) => $sqlite::Error::Io(text),
                })
            }
        }
        impl From<$sqlite::Value> for Value {
            fn from(value: $sqlite::Value) -> Value {
                match value {
                    $sqlite::Value::Integer(n) => Value::Integer(n),
                    $sqlite::Value::Real(n) => Value::Real(n),
                    $sqlite::Value::Text(text) => Value::Text(text),
                    $sqlite::Value::Blob(bytes) => Value::Blob(bytes),
                    $sqlite::Value::Null => Value::Null,
                }
            }
        }
        impl From<Vec<Value>> for $sqlite::RowResult {
            fn from(row: Vec<Value>) -> $sqlite::RowResult {
                let value = |value| match value {
                    Value::Integer(n) => $sqlite::Value::Integer(n),
                    Value::Real(n) => $sqlite::Value::Real(n),
                    Value::Text(text) => $sqlite::Value::Text(text),
                    Value::Blob(bytes) => $sqlite::Value::Blob(bytes),
                    Value::Null => $sqlite::Value::Null,
                };
                $sqlite::RowResult { values: row.into_iter().map(value).collect() }
            }
        }
    };
}
/// What both versions of a connection have.
macro_rules! connection {
    ($sqlite:ident) => {
        async fn open(&mut self, name: String) -> Answer<Resource<Database>> {
            let database = open_database(self.config, name).await?;
            Ok(self.table.push(database)?)
        }
        async fn execute(
            &mut self, d: Resource<Database>, statement: String, parameters: Vec<$sqlite::Value>,
        ) -> Answer<$sqlite::QueryResult> {
            let all = self.database(&d)?.execute(statement, parameters.into_iter().map(Value::from).collect()).await?;
            Ok($sqlite::QueryResult { columns: all.columns, rows: all.rows.into_iter().map(Into::into).collect() })
        }
        async fn drop(&mut self, d: Resource<Database>) -> Result<()> {
            self.table.delete(d)?;
            Ok(())
        }
    };
}
sqlite!(sqlite2);
sqlite!(sqlite3);
impl sqlite2::HostConnection for Offers<'_> {
    connection!(sqlite2);
}
impl sqlite3::HostConnection for Offers<'_> {
    connection!(sqlite3);

    async fn last_insert_rowid(&mut self, d: Resource<Database>) -> Result<i64> {
        Ok(self.table.get(&d)?.last_insert_rowid())
    }
    async fn changes(&mut self, d: Resource<Database>) -> Result<u64> {
        Ok(self.table.get(&d)?.changes())
    }
}
type Executed = (Vec<String>, StreamReader<sqlite3::RowResult>, FutureReader<Result<(), sqlite3::Error>>);
impl<T: Send> sqlite3::HostConnectionWithStore<T> for HasOffers {
    async fn open_async(a: &Accessor<T, Self>, name: String) -> Answer<Resource<Database>> {
        let database = open_database(a.with(|mut a| a.get().config), name).await?;
        a.with(|mut a| Ok(a.get().table.push(database)?))
    }
    async fn execute_async(
        a: &Accessor<T, Self>, d: Resource<Database>, statement: String, parameters: Vec<sqlite3::Value>,
    ) -> Answer<Executed> {
        let database = a.with(|mut a| a.get().database(&d))?;
        let all = database.execute(statement, parameters.into_iter().map(Value::from).collect()).await?;
        let rows: Vec<sqlite3::RowResult> = all.rows.into_iter().map(Into::into).collect();
        a.with(|mut a| {
            let rows = StreamReader::new(&mut a, rows)?;
            let end = FutureReader::new(&mut a, async { Ok::<_, wasmtime::Error>(Ok(())) })?;
            Ok((all.columns, rows, end))
        })
        .map_err(|e: wasmtime::Error| Fault::Other(e.to_string()))
    }
    async fn last_insert_rowid_async(a: &Accessor<T, Self>, d: Resource<Database>) -> Result<i64> {
        a.with(|mut a| Ok(a.get().table.get(&d)?.last_insert_rowid()))
    }
    async fn changes_async(a: &Accessor<T, Self>, d: Resource<Database>) -> Result<u64> {
        a.with(|mut a| Ok(a.get().table.get(&d)?.changes()))
    }
}

// ---- variables, configuration, log ----

impl variables2::Host for Offers<'_> {
    async fn get(&mut self, name: String) -> Result<Result<String, variables2::Error>> {
        Ok(self.config.variable(&name).ok_or(variables2::Error::Undefined(name)))
    }
}
impl variables3::Host for Offers<'_> {}
impl<T: Send> variables3::HostWithStore<T> for HasOffers {
    async fn get(a: &Accessor<T, Self>, name: String) -> Result<Result<String, variables3::Error>> {
        Ok(a.with(|mut a| a.get().config.variable(&name)).ok_or(variables3::Error::Undefined(name)))
    }
}

macro_rules! config {
    ($config:ident) => {
        impl $config::Host for Offers<'_> {
            async fn get(&mut self, name: String) -> Result<Result<Option<String>, $config::Error>> {
                Ok(Ok(self.config.variable(&name)))
            }
            async fn get_all(&mut self) -> Result<Result<Vec<(String, String)>, $config::Error>> {
                Ok(Ok(self.config.env()))
            }
        }
    };
}
config!(config1);
config!(config2);

impl logging::Host for Offers<'_> {
    async fn log(&mut self, level: logging::Level, context: String, message: String) -> Result<()> {
        let gap = if context.is_empty() { "" } else { " " };
        eprintln!("{}{gap}{context}: {message}", format!("{level:?}").trim_start_matches("Level::").to_lowercase());
        Ok(())
    }
}

/// Links an interface of offers.wit. False: it is none of these.
pub fn add_to_linker<T: Send + 'static>(l: &mut Linker<T>, name: &str, get: fn(&mut T) -> Offers<'_>) -> Result<bool> {
    match name {
        "fermyon:spin/key-value@2.0.0" => spin2::add_to_linker::<_, HasOffers>(l, get)?,
        "fermyon:spin/sqlite@2.0.0" => sqlite2::add_to_linker::<_, HasOffers>(l, get)?,
        "fermyon:spin/variables@2.0.0" => variables2::add_to_linker::<_, HasOffers>(l, get)?,
        "spin:key-value/key-value@3.0.0" => spin3::add_to_linker::<_, HasOffers>(l, get)?,
        "spin:sqlite/sqlite@3.1.0" | "spin:sqlite/sqlite@3.0.0" => sqlite3::add_to_linker::<_, HasOffers>(l, get)?,
        "spin:variables/variables@3.0.0" => variables3::add_to_linker::<_, HasOffers>(l, get)?,
        "wasi:keyvalue/store@0.2.0-draft" => draft1::store::add_to_linker::<_, HasOffers>(l, get)?,
        "wasi:keyvalue/atomics@0.2.0-draft" => draft1::atomics::add_to_linker::<_, HasOffers>(l, get)?,
        "wasi:keyvalue/batch@0.2.0-draft" => draft1::batch::add_to_linker::<_, HasOffers>(l, get)?,
        "wasi:keyvalue/store@0.2.0-draft2" => draft2::store::add_to_linker::<_, HasOffers>(l, get)?,
        "wasi:keyvalue/atomics@0.2.0-draft2" => draft2::atomics::add_to_linker::<_, HasOffers>(l, get)?,
        "wasi:keyvalue/batch@0.2.0-draft2" => draft2::batch::add_to_linker::<_, HasOffers>(l, get)?,
        "wasi:config/store@0.2.0-draft-2024-09-27" => config1::add_to_linker::<_, HasOffers>(l, get)?,
        "wasi:config/store@0.2.0-rc.1" => config2::add_to_linker::<_, HasOffers>(l, get)?,
        "wasi:logging/logging@0.1.0-draft" => logging::add_to_linker::<_, HasOffers>(l, get)?,
        _ => return Ok(false),
    }
    Ok(true)
}
