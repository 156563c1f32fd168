// SPDX-License-Identifier: Apache-2.0
//! Blob storage. A container has the layout of a local key-value store, with one file for each object.
//!
//! An upload goes to an unlinked file, and is copied into its container when it is complete. So a reader never sees a part
//! of an object, and a killed process leaves no uploads behind.
use crate::keyvalue::{Fault, Store, StoreResult, if_not_found, store_path};
use std::fs::{self, File, Metadata};
use std::io::{self, Read, Seek, SeekFrom, Take, Write};
use std::path::Path;
use std::time::UNIX_EPOCH;

const CONTAINERS: &str = "/.spin/blobstore";
const OBJECT_BYTES: u64 = 5 << 30;

/// A range of an object. It stays readable if the object is replaced or deleted.
pub type Download = Take<File>;

#[derive(Clone)]
pub struct Container {
    pub name: String,
    pub objects: Store,
}

/// Returns seconds since the epoch. Some file systems record only the time of the last change.
pub fn created_at(metadata: &Metadata) -> u64 {
    let time = metadata.created().or_else(|_| metadata.modified()).unwrap_or(UNIX_EPOCH);
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

impl Container {
    /// Returns a container that may not exist.
    pub fn named(name: String) -> StoreResult<Container> {
        match store_path(CONTAINERS, &name) {
            Ok(directory) if !name.is_empty() => Ok(Container { name, objects: Store::at(directory) }),
            Ok(_) | Err(Fault::Missing) => Err(Fault::Other("the container's name is empty or too long".into())),
            Err(fault) => Err(fault),
        }
    }

    /// Succeeds for an existing container, too, because components create theirs in every request.
    pub fn create(name: String) -> StoreResult<Container> {
        let container = Container::named(name)?;
        fs::create_dir_all(container.objects.directory())?;
        Ok(container)
    }

    pub fn open(name: String) -> StoreResult<Container> {
        let container = Container::named(name)?;
        if !container.exists()? {
            return Err(Fault::Other(format!("the container {:?} does not exist", container.name)));
        }
        Ok(container)
    }

    pub fn exists(&self) -> StoreResult<bool> {
        Ok(self.objects.directory().try_exists()?)
    }

    pub fn remove(&self) -> StoreResult<()> {
        fs::remove_dir_all(self.objects.directory()).or_else(|e| if_not_found(e, ()))
    }

    pub fn object(&self, name: &str) -> StoreResult<File> {
        let file = File::open(self.objects.path(name)?).map(Some).or_else(|e| if_not_found(e, None))?;
        file.ok_or_else(|| Fault::Other(format!("the object {name:?} does not exist in {:?}", self.name)))
    }

    /// Both offsets are inclusive, and may lie beyond the end of the object.
    pub fn download(&self, name: &str, first: u64, last: u64) -> StoreResult<Download> {
        if first > last {
            return Err(Fault::Other(format!("the range from {first} to {last} ends before it starts")));
        }
        let mut file = self.object(name)?;
        let end = file.metadata()?.len().min(last.saturating_add(1));
        let start = file.seek(SeekFrom::Start(first.min(end)))?;
        Ok(file.take(end - start))
    }

    pub fn delete(&self, names: &[String]) -> StoreResult<()> {
        names.iter().try_for_each(|name| self.objects.delete(name))
    }
}

/// The data of an unfinished object. An upload keeps its first error, so that truncated data is never stored.
pub struct Upload(Result<File, String>);

fn unlinked_file() -> io::Result<File> {
    fs::create_dir_all(CONTAINERS)?;
    let lock = File::open(CONTAINERS)?;
    lock.lock()?;
    let path = Path::new(CONTAINERS).join(".upload");
    let file = File::options().read(true).write(true).create(true).truncate(true).open(&path)?;
    fs::remove_file(path)?;
    Ok(file)
}

fn append(mut file: &File, bytes: &[u8]) -> io::Result<()> {
    if file.stream_position()? + bytes.len() as u64 > OBJECT_BYTES {
        return Err(io::Error::other(format!("an object has at most {OBJECT_BYTES} bytes")));
    }
    file.write_all(bytes)
}

impl Upload {
    pub fn begin() -> Upload {
        Upload(unlinked_file().map_err(|e| format!("{CONTAINERS}: {e}")))
    }

    pub fn write(&mut self, bytes: &[u8]) -> Result<(), String> {
        append(self.0.as_ref()?, bytes).map_err(|e| e.to_string()).inspect_err(|e| self.0 = Err(e.clone()))
    }

    /// Ends the upload, and returns its data.
    pub fn finish(&mut self) -> Result<File, String> {
        std::mem::replace(&mut self.0, Err("the value is already finished".into()))
    }
}
