// SPDX-License-Identifier: Apache-2.0
//! The host interfaces beyond WASI that Spin and wasmCloud components use: stores, databases, variables and logging.
//!
//! Each module adapts all versions of one interface to one implementation. File I/O runs on tokio's blocking threads.
use crate::databases::{Postgres, wit as db};
use crate::ffi::Config;
use crate::keyvalue::{Fault, StoreResult};
use wasmtime::Result;
use wasmtime::component::{
    Accessor, FutureReader, HasData, Lift, Linker, Lower, Resource, ResourceTable, StreamReader,
};

/// Implements the destructor of a resource.
macro_rules! destructor {
    ($resource:ty) => {
        async fn drop(&mut self, resource: Resource<$resource>) -> wasmtime::Result<()> {
            self.table.delete(resource)?;
            Ok(())
        }
    };
}

mod blobstore;
mod key_value;
pub mod llm;
mod mqtt;
mod mysql;
mod otel;
mod postgres;
mod rdbms;
mod redis;
mod sqlite;
mod variables;

pub use blobstore::{store_unfinished as store_unfinished_blobs, waive_finish};

#[allow(missing_docs)]
mod bindings {
    wasmtime::component::bindgen!({
        path: "wit/offers.wit",
        world: "oarsman:offers/offers",
        imports: {
            "spin:key-value/key-value@3.0.0.[method]store.get-keys": async | store | trappable,
            default: async,
        },
        with: {
            "fermyon:spin/key-value@2.0.0.store": crate::keyvalue::backend::Bucket,
            "spin:key-value/key-value@3.0.0.store": crate::keyvalue::backend::Bucket,
            "wasi:keyvalue/store@0.2.0-draft.bucket": crate::keyvalue::backend::Bucket,
            "wasi:keyvalue/store@0.2.0-draft2.bucket": crate::keyvalue::backend::Bucket,
            "wasi:keyvalue/atomics@0.2.0-draft2.cas": super::key_value::Swap,
            "fermyon:spin/sqlite@2.0.0.connection": crate::sql::Database,
            "spin:sqlite/sqlite@3.1.0.connection": crate::sql::Database,
        },
    });
}
use bindings::{fermyon, spin, wasi};

/// The host buffers at most this much for one call, as Spin does.
pub const RESULT_BYTES: usize = 128 << 20;

/// The size of a result that is being collected.
#[derive(Default)]
pub struct ResultSize(usize);

impl ResultSize {
    pub fn add(&mut self, bytes: usize) -> Result<(), String> {
        self.0 = self.0.saturating_add(bytes);
        if self.0 > RESULT_BYTES {
            return Err(format!("the result has more than {RESULT_BYTES} bytes: request less data per call"));
        }
        Ok(())
    }
}

/// The state of one instance.
#[derive(Default)]
pub struct State {
    /// The unversioned interfaces identify stores by plain numbers, which must not name any other resource.
    handles: ResourceTable,
    /// The unversioned interface keeps its last address and connection, so that a transaction can span calls.
    postgres: Option<(String, Postgres)>,
}

impl State {
    fn open<R: Send + 'static>(&mut self, value: R) -> StoreResult<u32> {
        Ok(self.handles.push(value)?.rep())
    }
    fn get<R: Clone + 'static>(&self, handle: u32) -> Option<R> {
        self.handles.get(&Resource::<R>::new_borrow(handle)).ok().cloned()
    }
    fn close<R: Clone + 'static>(&mut self, handle: u32) {
        if self.get::<R>(handle).is_some() {
            drop(self.handles.delete(Resource::<R>::new_own(handle)));
        }
    }
}

pub struct Offers<'a> {
    pub table: &'a mut ResourceTable,
    pub config: &'static Config,
    pub state: &'a mut State,
}

impl Offers<'_> {
    fn cloned<R: Clone + 'static>(&self, resource: &Resource<R>) -> StoreResult<R> {
        Ok(self.table.get(resource)?.clone())
    }
    fn push<R: Send + 'static>(&mut self, value: R) -> StoreResult<Resource<R>> {
        Ok(self.table.push(value)?)
    }
}

struct HasOffers;
impl HasData for HasOffers {
    type Data<'a> = Offers<'a>;
}

/// Gives a function of WASI 0.3 access to its instance.
fn with<T, R>(accessor: &Accessor<T, HasOffers>, work: impl FnOnce(&mut Offers<'_>) -> R) -> R {
    accessor.with(|mut access| work(&mut access.get()))
}

type Streamed<I, E> = (StreamReader<I>, FutureReader<Result<(), E>>);

/// Returns a complete list as a stream, and a future that reports how the stream ended.
fn streamed<T, I, E>(accessor: &Accessor<T, HasOffers>, items: Vec<I>, end: Result<(), E>) -> Result<Streamed<I, E>>
where
    I: Lift + Lower + Unpin + 'static,
    E: Lift + Lower + 'static,
{
    accessor.with(|mut access| {
        let items = StreamReader::new(&mut access, items)?;
        Ok((items, FutureReader::new(&mut access, async move { Ok::<_, wasmtime::Error>(end) })?))
    })
}

impl From<wasmtime::component::ResourceTableError> for Fault {
    fn from(e: wasmtime::component::ResourceTableError) -> Fault {
        Fault::Other(e.to_string())
    }
}

/// Runs work on a blocking thread. The work is boxed, so that all callers share one copy of tokio's task code.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> StoreResult<T> + Send + 'static) -> StoreResult<T> {
    let (sender, result) = tokio::sync::oneshot::channel();
    tokio::task::spawn_blocking(Box::new(move || drop(sender.send(work()))) as Box<dyn FnOnce() + Send>);
    result.await.unwrap_or_else(|e| Err(Fault::Other(e.to_string())))
}

/// Links the interface of that name. Returns false if this module does not implement it. wasm/scan has the same names.
pub fn add_to_linker<T: Send + 'static>(l: &mut Linker<T>, name: &str, get: fn(&mut T) -> Offers<'_>) -> Result<bool> {
    macro_rules! link {
        ($($module:ident)::+) => {
            $($module)::+::add_to_linker_instance::<_, HasOffers>(&mut l.instance(name)?, get)?
        };
    }
    match name {
        "fermyon:spin/config" => link!(fermyon::spin::config),
        "fermyon:spin/key-value" => link!(fermyon::spin::key_value),
        "fermyon:spin/llm" | "fermyon:spin/llm@2.0.0" => link!(llm::wit),
        "fermyon:spin/mysql" => link!(db::mysql1),
        "fermyon:spin/postgres" => link!(db::postgres1),
        "fermyon:spin/redis" => link!(db::redis1),
        "fermyon:spin/sqlite" => link!(fermyon::spin::sqlite),
        "fermyon:spin/key-value@2.0.0" => link!(fermyon::spin2_0_0::key_value),
        "fermyon:spin/mqtt@2.0.0" => link!(db::mqtt2),
        "fermyon:spin/mysql@2.0.0" => link!(db::mysql2),
        "fermyon:spin/postgres@2.0.0" => link!(db::postgres2),
        "fermyon:spin/redis@2.0.0" => link!(db::redis2),
        "fermyon:spin/sqlite@2.0.0" => link!(fermyon::spin2_0_0::sqlite),
        "fermyon:spin/variables@2.0.0" => link!(fermyon::spin2_0_0::variables),
        "spin:key-value/key-value@3.0.0" => link!(spin::key_value::key_value),
        "spin:mqtt/mqtt@3.0.0" => link!(db::mqtt3),
        "spin:mysql/mysql@3.0.0" => link!(db::mysql3),
        "spin:postgres/postgres@3.0.0" => link!(db::postgres3),
        "spin:postgres/postgres@4.0.0" | "spin:postgres/postgres@4.1.0" | "spin:postgres/postgres@4.2.0" => {
            link!(db::postgres4)
        }
        "spin:redis/redis@3.0.0" => link!(db::redis3),
        "spin:sqlite/sqlite@3.0.0" | "spin:sqlite/sqlite@3.1.0" => link!(spin::sqlite::sqlite),
        "spin:variables/variables@3.0.0" => link!(spin::variables::variables),
        "wasi:blobstore/blobstore@0.2.0-draft" => link!(blobstore::wit::blobstore),
        "wasi:blobstore/container@0.2.0-draft" => link!(blobstore::wit::container),
        "wasi:blobstore/types@0.2.0-draft" => link!(blobstore::wit::types),
        "wasi:keyvalue/store@0.2.0-draft" => link!(wasi::keyvalue0_2_0_draft::store),
        "wasi:keyvalue/atomics@0.2.0-draft" => link!(wasi::keyvalue0_2_0_draft::atomics),
        "wasi:keyvalue/batch@0.2.0-draft" => link!(wasi::keyvalue0_2_0_draft::batch),
        "wasi:keyvalue/store@0.2.0-draft2" => link!(wasi::keyvalue0_2_0_draft2::store),
        "wasi:keyvalue/atomics@0.2.0-draft2" => link!(wasi::keyvalue0_2_0_draft2::atomics),
        "wasi:keyvalue/batch@0.2.0-draft2" => link!(wasi::keyvalue0_2_0_draft2::batch),
        "wasi:config/runtime@0.2.0-draft"
        | "wasi:config/store@0.2.0-draft"
        | "wasi:config/store@0.2.0-draft-2024-09-27"
        | "wasi:config/store@0.2.0-rc.1" => link!(wasi::config::store),
        "wasi:logging/logging" | "wasi:logging/logging@0.1.0-draft" => link!(wasi::logging::logging),
        _ => return otel::add_to_linker(l, name),
    }
    Ok(true)
}
