// SPDX-License-Identifier: Apache-2.0
//! Key-value stores with one directory per store and one file per key, in the guest's root file system. A store is
//! deleted with its container, unless a volume is mounted at "/.spin". Containers that share the volume share the
//! store.
//!
//! A writer locks the directory and replaces the whole file, so a reader sees either the old value or the new one.
pub mod backend;
pub mod sqlite;

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

pub const STORES: &str = "/.spin/key-value";
/// The holder of the lock writes this file and then renames it.
const TEMP_FILE: &str = ".new";
/// This limit leaves space for a suffix within the 255 bytes of a file name.
const NAME_BYTES: usize = 240;
const KEY_BYTES: usize = 1 << 10;
const VALUE_BYTES: usize = 16 << 20;
const KEYS_LISTED: usize = 100_000;

#[derive(Clone)]
pub struct Store {
    directory: PathBuf,
}

/// The error of a store operation. Each interface converts it to its own error type.
#[derive(Debug)]
pub enum Fault {
    /// The store does not exist.
    Missing,
    /// The component may not open the store, whether or not it exists.
    Denied,
    /// The disk is full.
    Full,
    Other(String),
}

impl From<io::Error> for Fault {
    fn from(e: io::Error) -> Fault {
        Fault::Other(e.to_string())
    }
}

impl From<Fault> for String {
    fn from(fault: Fault) -> String {
        match fault {
            Fault::Missing => "there is no store of that name".into(),
            Fault::Denied => "access is denied".into(),
            Fault::Full => "the disk is full".into(),
            Fault::Other(text) => text,
        }
    }
}

pub type StoreResult<T> = Result<T, Fault>;

/// Percent-encodes all bytes except letters, digits, "-", "_" and ".". A leading "." is encoded, too.
fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for b in text.bytes() {
        if b.is_ascii_alphanumeric() || b"-_".contains(&b) || (b == b'.' && !escaped.is_empty()) {
            escaped.push(b as char);
        } else {
            escaped += &format!("%{b:02X}");
        }
    }
    escaped
}

fn unescape(escaped: &str) -> Option<String> {
    let (mut bytes, mut rest) = (Vec::with_capacity(escaped.len()), escaped.as_bytes());
    while let Some((&b, more)) = rest.split_first() {
        rest = more;
        if b != b'%' {
            bytes.push(b);
            continue;
        }
        bytes.push(u8::from_str_radix(std::str::from_utf8(rest.get(..2)?).ok()?, 16).ok()?);
        rest = &rest[2..];
    }
    String::from_utf8(bytes).ok()
}

fn check_sizes(key: &str, value: &[u8]) -> StoreResult<()> {
    for (name, size, limit) in [("key", key.len(), KEY_BYTES), ("value", value.len(), VALUE_BYTES)] {
        if size > limit {
            return Err(Fault::Other(format!("the {name} has {size} bytes, but the limit is {limit}")));
        }
    }
    Ok(())
}

/// Returns the relative path of a key's file, which ends in "=". The leading parts of a key that is too long for one
/// file name become directories, which end in "+".
fn key_path(key: &str) -> StoreResult<PathBuf> {
    check_sizes(key, &[])?;
    let (escaped, mut path) = (escape(key), PathBuf::new());
    let mut rest = escaped.as_str();
    while let Some((part, more)) = rest.split_at_checked(NAME_BYTES) {
        path.push(format!("{part}+"));
        rest = more;
    }
    path.push(format!("{rest}="));
    Ok(path)
}

fn collect_keys(directory: &Path, prefix: &str, keys: &mut Vec<String>) -> StoreResult<()> {
    for entry in fs::read_dir(directory)? {
        let name = entry?.file_name().into_string().unwrap_or_default();
        if keys.len() == KEYS_LISTED {
            return Err(Fault::Other(format!("cannot list the store: it has more than {KEYS_LISTED} keys")));
        }
        if let Some(end) = name.strip_suffix('=') {
            keys.extend(unescape(&format!("{prefix}{end}")));
        } else if let Some(part) = name.strip_suffix('+') {
            collect_keys(&directory.join(&name), &format!("{prefix}{part}"), keys)?;
        }
    }
    Ok(())
}

pub fn if_not_found<T>(e: io::Error, value: T) -> StoreResult<T> {
    if e.kind() == ErrorKind::NotFound { Ok(value) } else { Err(e.into()) }
}

/// Returns the path of a store in `directory`, and creates `directory` if necessary.
pub fn store_path(directory: &str, label: &str) -> StoreResult<PathBuf> {
    let name = escape(if label.is_empty() { "default" } else { label });
    if name.len() > NAME_BYTES {
        return Err(Fault::Missing);
    }
    fs::create_dir_all(directory).map_err(|e| Fault::Other(format!("{directory}: {e}")))?;
    Ok(Path::new(directory).join(name))
}

fn add_decimal(key: &str, old: Option<Vec<u8>>, delta: i128) -> StoreResult<i128> {
    let old: i128 = std::str::from_utf8(old.as_deref().unwrap_or(b"0"))
        .ok()
        .and_then(|text| text.trim().parse().ok())
        .ok_or_else(|| Fault::Other(format!("the value of \"{key}\" is not a number")))?;
    old.checked_add(delta).ok_or_else(|| Fault::Other("the sum is too large".into()))
}

impl Store {
    pub fn open(label: &str) -> StoreResult<Store> {
        let directory = store_path(STORES, label)?;
        fs::create_dir_all(&directory)?;
        Ok(Store { directory })
    }

    /// Returns the store in an existing directory.
    pub fn at(directory: PathBuf) -> Store {
        Store { directory }
    }

    pub fn directory(&self) -> &Path {
        &self.directory
    }

    pub fn path(&self, key: &str) -> StoreResult<PathBuf> {
        Ok(self.directory.join(key_path(key)?))
    }

    fn with_lock<T>(&self, work: impl FnOnce() -> StoreResult<T>) -> StoreResult<T> {
        let lock = File::open(&self.directory)?; // Closing the file releases the lock.
        lock.lock()?;
        work()
    }

    fn replace(&self, key: &str, mut value: &[u8]) -> StoreResult<()> {
        check_sizes(key, value)?;
        self.replace_from(key, &mut value)
    }

    fn replace_from(&self, key: &str, value: &mut dyn Read) -> StoreResult<()> {
        let (new, path) = (self.directory.join(TEMP_FILE), self.path(key)?);
        let mut file = File::create(&new)?;
        io::copy(value, &mut file).inspect_err(|_| drop(fs::remove_file(&new)))?; /* A partial file would fill the disk. */
        file.sync_data()?;
        if let Some(directory) = path.parent().filter(|f| *f != self.directory) {
            fs::create_dir_all(directory)?;
        }
        Ok(fs::rename(new, path)?)
    }

    pub fn get(&self, key: &str) -> StoreResult<Option<Vec<u8>>> {
        fs::read(self.path(key)?).map(Some).or_else(|e| if_not_found(e, None))
    }

    pub fn exists(&self, key: &str) -> StoreResult<bool> {
        Ok(self.path(key)?.try_exists()?)
    }

    pub fn set(&self, key: &str, value: &[u8]) -> StoreResult<()> {
        self.with_lock(|| self.replace(key, value))
    }

    /// Stores a value whose size the caller has limited.
    pub fn set_from(&self, key: &str, value: &mut dyn Read) -> StoreResult<()> {
        self.with_lock(|| self.replace_from(key, value))
    }

    pub fn delete(&self, key: &str) -> StoreResult<()> {
        let path = self.path(key)?;
        self.with_lock(|| fs::remove_file(path).or_else(|e| if_not_found(e, ())))
    }

    pub fn keys(&self) -> StoreResult<Vec<String>> {
        let mut keys = Vec::new();
        collect_keys(&self.directory, "", &mut keys)?;
        Ok(keys)
    }

    /// Adds to a counter, which is stored as decimal text.
    pub fn add(&self, key: &str, delta: i128) -> StoreResult<i128> {
        self.with_lock(|| {
            let sum = add_decimal(key, self.get(key)?, delta)?;
            self.replace(key, sum.to_string().as_bytes())?;
            Ok(sum)
        })
    }

    /// Sets the value and returns true if the key still has the old value.
    pub fn swap(&self, key: &str, old: &Option<Vec<u8>>, value: &[u8]) -> StoreResult<bool> {
        self.with_lock(|| {
            let same = self.get(key)? == *old;
            if same {
                self.replace(key, value)?;
            }
            Ok(same)
        })
    }
}
