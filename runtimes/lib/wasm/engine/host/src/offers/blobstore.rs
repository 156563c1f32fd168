// SPDX-License-Identifier: Apache-2.0
//! wasi:blobstore.
use super::{Offers, ResultSize, blocking};
use crate::blobstore::{Container, Download, Upload, created_at};
use crate::keyvalue::{Fault, StoreResult};
use bytes::Bytes;
use std::io::{Read, Seek};
use std::sync::{Arc, Mutex};
use wasmtime::component::Resource;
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
pub struct Outgoing {
    upload: Arc<Mutex<Upload>>,
    has_stream: bool,
    destinations: Vec<(Container, String)>,
}

impl Drop for Outgoing {
    fn drop(&mut self) {
        for (_, name) in &self.destinations {
            eprintln!("the blob {name:?} was not stored, because the guest did not call outgoing-value.finish");
        }
    }
}

struct FileStream<F>(F);

#[async_trait]
impl<F: Send + 'static> Pollable for FileStream<F> {
    async fn ready(&mut self) {}
}

impl OutputStream for FileStream<Arc<Mutex<Upload>>> {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        self.0.lock().unwrap().write(&bytes).map_err(|e| StreamError::LastOperationFailed(wasmtime::Error::msg(e)))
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
        let upload = blocking(|| Ok(Upload::begin())).await.map_err(|e| wasmtime::Error::msg(String::from(e)))?;
        Ok(self.table.push(Outgoing { upload: Arc::new(upload.into()), has_stream: false, destinations: vec![] })?)
    }
    async fn outgoing_value_write_body(&mut self, v: Resource<Outgoing>) -> Result<Resource<DynOutputStream>, ()> {
        let value = self.table.get_mut(&v).ok().filter(|value| !value.has_stream).ok_or(())?;
        value.has_stream = true;
        let stream: DynOutputStream = Box::new(FileStream(value.upload.clone()));
        self.push(stream).map_err(drop)
    }
    async fn finish(&mut self, v: Resource<Outgoing>) -> Result<(), String> {
        let mut value = self.table.delete(v).map_err(Fault::from)?;
        let destinations = std::mem::take(&mut value.destinations);
        let mut data = value.upload.lock().unwrap().finish()?;
        let store = move |(container, name): (Container, String)| {
            data.rewind()?;
            container.objects.set_from(&name, &mut data)
        };
        Ok(blocking(move || destinations.into_iter().try_for_each(store)).await?)
    }
    destructor!(Outgoing);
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
        let destinations = &mut self.table.get_mut(&v).map_err(Fault::from)?.destinations;
        if destinations.len() == DESTINATIONS {
            return Err(format!("a value can be written to at most {DESTINATIONS} objects"));
        }
        destinations.push((container, name));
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
