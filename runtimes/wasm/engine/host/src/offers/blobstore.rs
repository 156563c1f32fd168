// SPDX-License-Identifier: Apache-2.0
//! wasi:blobstore.
use super::{Offers, ResultSize, blocking};
use crate::blobstore::{Container, Download, Upload, created_at};
use crate::guest::Guest;
use crate::keyvalue::{Fault, StoreResult};
use bytes::Bytes;
use std::io::{Read, Seek};
use std::sync::{Arc, Mutex};
use wasmtime::component::{Linker, Resource, ResourceTable};
use wasmtime_wasi::async_trait;
use wasmtime_wasi::p2::{
    DynInputStream, DynOutputStream, InputStream, OutputStream, Pollable, StreamError, StreamResult,
};

#[allow(missing_docs)]
mod bindings {
    wasmtime::component::bindgen!({
        path: "wit/blobstore.wit",
        world: "imports",
        imports: {
            "wasi:blobstore/types@0.2.0-draft.[static]outgoing-value.new-outgoing-value": async | trappable,
            default: async,
        },
        with: {
            "wasi:io/streams.input-stream": wasmtime_wasi::p2::DynInputStream,
            "wasi:io/streams.output-stream": wasmtime_wasi::p2::DynOutputStream,
            "wasi:blobstore/types.outgoing-value": super::Outgoing,
            "wasi:blobstore/types.incoming-value": crate::blobstore::Download,
            "wasi:blobstore/container.container": crate::blobstore::Container,
            "wasi:blobstore/container.stream-object-names": super::Names,
        },
    });
}
pub use bindings::wasi::blobstore as wit;
use wit::blobstore::ObjectId;
use wit::container::{ContainerMetadata, ObjectMetadata};

/// Streams access the page cache on the serving thread, so each call transfers little.
const CHUNK_BYTES: usize = 64 << 10;
const DESTINATIONS: usize = 64;

pub type Names = std::vec::IntoIter<String>;

/// A guest may name the destinations before or after it writes the data. The objects appear when it calls finish.
///
/// The specification discards a value that is dropped before that, but wasmCloud stores it, and its examples rely on
/// that. Such a value is therefore stored if the guest cannot have meant to abort it.
struct Value {
    upload: Upload,
    destinations: Vec<(Container, String)>,
    needs_finish: bool,
}

/// The value's resource and its stream share this.
type SharedValue = Arc<Mutex<Value>>;

pub struct Outgoing {
    value: SharedValue,
    has_stream: bool,
}

impl Value {
    /// Ends the upload, and returns the function that stores it.
    fn finish(&mut self) -> impl FnOnce() -> StoreResult<()> + use<> {
        let (data, destinations) = (self.upload.finish(), std::mem::take(&mut self.destinations));
        move || {
            let mut data = data.map_err(Fault::Other)?;
            for (container, name) in destinations {
                data.rewind()?;
                container.objects.set_from(&name, &mut data)?;
            }
            Ok(())
        }
    }

    fn is_stored_without_finish(&self) -> bool {
        !self.needs_finish && !self.destinations.is_empty()
    }
}

impl Drop for Value {
    fn drop(&mut self) {
        for (_, name) in &self.destinations {
            eprintln!("the blob {name:?} was not stored, because the guest did not call outgoing-value.finish");
        }
    }
}

fn report_loss(result: StoreResult<()>) {
    if let Err(fault) = result {
        eprintln!("cannot store a blob that the guest did not finish: {}", String::from(fault));
    }
}

/// The guest has dropped a value or its stream. The caller still has that reference.
async fn release(value: &SharedValue) {
    if Arc::strong_count(value) == 1 && value.lock().unwrap().is_stored_without_finish() {
        let store = value.lock().unwrap().finish();
        report_loss(blocking(store).await);
    }
}

/// Handles the values that a guest still has when it returns.
pub fn store_unfinished(table: &mut ResourceTable) {
    for outgoing in table.iter_mut().filter_map(|entry| entry.downcast_mut::<Outgoing>()) {
        let mut value = outgoing.value.lock().unwrap();
        if value.is_stored_without_finish() {
            report_loss(value.finish()());
        }
    }
}

/// If the import is the blob store's types without the function finish, no value of the component needs that call.
pub fn waive_finish(
    linker: &mut Linker<Guest>, import: &str, mut functions: impl Iterator<Item = impl AsRef<str>>,
) -> wasmtime::Result<()> {
    if import != "wasi:blobstore/types@0.2.0-draft"
        || functions.any(|name| name.as_ref() == "[static]outgoing-value.finish")
    {
        return Ok(());
    }
    linker.allow_shadowing(true);
    linker.instance(import)?.func_wrap_async("[static]outgoing-value.new-outgoing-value", |mut store, ()| {
        Box::new(async move { Ok((store.data_mut().offers().begin_value(false).await?,)) })
    })?;
    linker.allow_shadowing(false);
    Ok(())
}

struct FileStream<F>(F);

#[async_trait]
impl<F: Send + 'static> Pollable for FileStream<F> {
    async fn ready(&mut self) {}
}

#[async_trait]
impl OutputStream for FileStream<SharedValue> {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        let result = self.0.lock().unwrap().upload.write(&bytes);
        result.map_err(|e| StreamError::LastOperationFailed(wasmtime::Error::msg(e)))
    }
    /// The engine calls this when the guest drops the stream.
    async fn cancel(&mut self) {
        release(&self.0).await;
    }
    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }
    fn check_write(&mut self) -> StreamResult<usize> {
        Ok(CHUNK_BYTES)
    }
}

impl InputStream for FileStream<Download> {
    fn read(&mut self, size: usize) -> StreamResult<Bytes> {
        if self.0.limit() == 0 {
            return Err(StreamError::Closed);
        }
        let mut chunk = vec![0; self.0.limit().min(size.min(CHUNK_BYTES) as u64) as usize];
        self.0.read_exact(&mut chunk).map_err(|e| StreamError::LastOperationFailed(e.into()))?;
        Ok(chunk.into())
    }
}

impl wit::types::Host for Offers<'_> {}
impl wit::types::HostOutgoingValue for Offers<'_> {
    async fn new_outgoing_value(&mut self) -> wasmtime::Result<Resource<Outgoing>> {
        self.begin_value(true).await
    }
    async fn outgoing_value_write_body(&mut self, v: Resource<Outgoing>) -> Result<Resource<DynOutputStream>, ()> {
        let value = self.table.get_mut(&v).ok().filter(|value| !value.has_stream).ok_or(())?;
        value.has_stream = true;
        let stream: DynOutputStream = Box::new(FileStream(value.value.clone()));
        self.push(stream).map_err(drop)
    }
    async fn finish(&mut self, v: Resource<Outgoing>) -> Result<(), String> {
        let outgoing = self.table.delete(v).map_err(Fault::from)?;
        let store = outgoing.value.lock().unwrap().finish();
        Ok(blocking(store).await?)
    }
    async fn drop(&mut self, v: Resource<Outgoing>) -> wasmtime::Result<()> {
        let outgoing = self.table.delete(v)?;
        release(&outgoing.value).await;
        Ok(())
    }
}

impl wit::types::HostIncomingValue for Offers<'_> {
    async fn incoming_value_consume_sync(&mut self, v: Resource<Download>) -> Result<Vec<u8>, String> {
        let mut download = self.table.delete(v).map_err(Fault::from)?;
        ResultSize::default().add(download.limit() as usize)?;
        let mut bytes = vec![0; download.limit() as usize];
        Ok(blocking(move || Ok(download.read_exact(&mut bytes).map(|()| bytes)?)).await?)
    }
    async fn incoming_value_consume_async(
        &mut self, v: Resource<Download>,
    ) -> Result<Resource<DynInputStream>, String> {
        let stream: DynInputStream = Box::new(FileStream(self.table.delete(v).map_err(Fault::from)?));
        Ok(self.push(stream)?)
    }
    async fn size(&mut self, v: Resource<Download>) -> u64 {
        self.table.get(&v).map_or(0, Download::limit)
    }
    destructor!(Download);
}

impl Offers<'_> {
    async fn begin_value(&mut self, needs_finish: bool) -> wasmtime::Result<Resource<Outgoing>> {
        let upload = blocking(|| Ok(Upload::begin())).await.map_err(|e| wasmtime::Error::msg(String::from(e)))?;
        let value = Value { upload, destinations: Vec::new(), needs_finish };
        Ok(self.table.push(Outgoing { value: Arc::new(value.into()), has_stream: false })?)
    }

    async fn in_container<T: Send + 'static>(
        &mut self, c: Resource<Container>, work: impl FnOnce(Container) -> StoreResult<T> + Send + 'static,
    ) -> Result<T, String> {
        let container = self.cloned(&c)?;
        Ok(blocking(move || work(container)).await?)
    }
}

impl wit::container::Host for Offers<'_> {}
impl wit::container::HostContainer for Offers<'_> {
    async fn name(&mut self, c: Resource<Container>) -> Result<String, String> {
        Ok(self.cloned(&c)?.name)
    }
    async fn info(&mut self, c: Resource<Container>) -> Result<ContainerMetadata, String> {
        let (metadata, name) = self.in_container(c, |c| Ok((c.objects.directory().metadata()?, c.name))).await?;
        Ok(ContainerMetadata { name, created_at: created_at(&metadata) })
    }
    async fn get_data(
        &mut self, c: Resource<Container>, name: String, first: u64, last: u64,
    ) -> Result<Resource<Download>, String> {
        let download = self.in_container(c, move |c| c.download(&name, first, last)).await?;
        Ok(self.push(download)?)
    }
    async fn write_data(&mut self, c: Resource<Container>, name: String, v: Resource<Outgoing>) -> Result<(), String> {
        let container = self.cloned(&c)?;
        container.objects.path(&name)?;
        let outgoing = self.table.get(&v).map_err(Fault::from)?;
        let mut value = outgoing.value.lock().unwrap();
        if value.destinations.len() == DESTINATIONS {
            return Err(format!("a value can be written to at most {DESTINATIONS} objects"));
        }
        value.destinations.push((container, name));
        // A guest that names the object after it has closed the stream has written all of its data.
        let is_complete = outgoing.has_stream && Arc::strong_count(&outgoing.value) == 1;
        value.needs_finish &= !is_complete;
        Ok(())
    }
    async fn list_objects(&mut self, c: Resource<Container>) -> Result<Resource<Names>, String> {
        let names = self.in_container(c, |c| c.objects.keys()).await?;
        Ok(self.push(names.into_iter())?)
    }
    async fn delete_object(&mut self, c: Resource<Container>, name: String) -> Result<(), String> {
        self.delete_objects(c, vec![name]).await
    }
    async fn delete_objects(&mut self, c: Resource<Container>, names: Vec<String>) -> Result<(), String> {
        self.in_container(c, move |c| c.delete(&names)).await
    }
    async fn has_object(&mut self, c: Resource<Container>, name: String) -> Result<bool, String> {
        self.in_container(c, move |c| c.objects.exists(&name)).await
    }
    async fn object_info(&mut self, c: Resource<Container>, name: String) -> Result<ObjectMetadata, String> {
        let describe = move |c: Container| {
            let metadata = c.object(&name)?.metadata()?;
            Ok(ObjectMetadata { name, container: c.name, created_at: created_at(&metadata), size: metadata.len() })
        };
        self.in_container(c, describe).await
    }
    async fn clear(&mut self, c: Resource<Container>) -> Result<(), String> {
        self.in_container(c, |c| c.delete(&c.objects.keys()?)).await
    }
    destructor!(Container);
}

impl wit::container::HostStreamObjectNames for Offers<'_> {
    async fn read_stream_object_names(
        &mut self, n: Resource<Names>, count: u64,
    ) -> Result<(Vec<String>, bool), String> {
        let names = self.table.get_mut(&n).map_err(Fault::from)?;
        Ok((names.by_ref().take(count as usize).collect(), names.as_slice().is_empty()))
    }
    async fn skip_stream_object_names(&mut self, n: Resource<Names>, count: u64) -> Result<(u64, bool), String> {
        self.read_stream_object_names(n, count).await.map(|(names, end)| (names.len() as u64, end))
    }
    destructor!(Names);
}

fn transfer(from: ObjectId, to: ObjectId, keep_source: bool) -> StoreResult<()> {
    let (source, destination) = (Container::open(from.container)?, Container::open(to.container)?);
    destination.objects.set_from(&to.object, &mut source.object(&from.object)?)?;
    if keep_source || (source.name == destination.name && from.object == to.object) {
        return Ok(());
    }
    source.objects.delete(&from.object)
}

impl wit::blobstore::Host for Offers<'_> {
    async fn create_container(&mut self, name: String) -> Result<Resource<Container>, String> {
        Ok(self.push(blocking(|| Container::create(name)).await?)?)
    }
    async fn get_container(&mut self, name: String) -> Result<Resource<Container>, String> {
        Ok(self.push(blocking(|| Container::open(name)).await?)?)
    }
    async fn delete_container(&mut self, name: String) -> Result<(), String> {
        Ok(blocking(|| Container::named(name)?.remove()).await?)
    }
    async fn container_exists(&mut self, name: String) -> Result<bool, String> {
        Ok(blocking(|| Container::named(name)?.exists()).await?)
    }
    async fn copy_object(&mut self, from: ObjectId, to: ObjectId) -> Result<(), String> {
        Ok(blocking(|| transfer(from, to, true)).await?)
    }
    async fn move_object(&mut self, from: ObjectId, to: ObjectId) -> Result<(), String> {
        Ok(blocking(|| transfer(from, to, false)).await?)
    }
}
