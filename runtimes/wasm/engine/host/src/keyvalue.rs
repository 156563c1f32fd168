// SPDX-License-Identifier: Apache-2.0
//! Key-value stores: a folder for each, with a file for each key, below the guest's own "/". So a store goes with the
//! container, unless a volume is mounted at "/.spin"; then containers that share it share the store.
//!
//! Who writes holds the lock of the folder and replaces the whole file: a reader sees the old value or the new one.
pub mod backend;
pub mod sqlite;

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

const STORES: &str = "/.spin/key-value";
const NEW: &str = ".new"; /* what the one who holds the lock writes */
const NAME_BYTES: usize = 240; /* of a file's name, which may have 255 */
const KEY_BYTES: usize = 1 << 10;
const VALUE_BYTES: usize = 16 << 20;
const KEYS_LISTED: usize = 100_000;

#[derive(Clone)]
pub struct Store {
    folder: PathBuf,
}

/// Why a guest does not get what it asks for: each interface has names of its own for these.
#[derive(Debug)]
pub enum Fault {
    Missing, /* there is none of that name */
    Denied,  /* there may be one, but this component may not open it */
    Full,    /* the disk is */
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

pub type Answer<T> = Result<T, Fault>;

/// Letters, digits, "-", "_" and "." stand for themselves, but for a "." in front.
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

fn check_sizes(key: &str, value: &[u8]) -> Answer<()> {
    for (name, size, limit) in [("key", key.len(), KEY_BYTES), ("value", value.len(), VALUE_BYTES)] {
        if size > limit {
            return Err(Fault::Other(format!("a {name} has at most {limit} bytes, this one has {size}")));
        }
    }
    Ok(())
}

/// The file of a key ends in "="; folders, which end in "+", hold the beginnings of keys that are too long for a name.
fn file_of(key: &str) -> Answer<PathBuf> {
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

fn collect(folder: &Path, beginning: &str, keys: &mut Vec<String>) -> Answer<()> {
    for entry in fs::read_dir(folder)? {
        let name = entry?.file_name().into_string().unwrap_or_default();
        if keys.len() == KEYS_LISTED {
            return Err(Fault::Other(format!(
                "the store has more than {KEYS_LISTED} keys, which is too much for a list"
            )));
        }
        if let Some(end) = name.strip_suffix('=') {
            keys.extend(unescape(&format!("{beginning}{end}")));
        } else if let Some(part) = name.strip_suffix('+') {
            collect(&folder.join(&name), &format!("{beginning}{part}"), keys)?;
        }
    }
    Ok(())
}

pub fn absent<T>(e: io::Error, value: T) -> Answer<T> {
    if e.kind() == ErrorKind::NotFound { Ok(value) } else { Err(e.into()) }
}

/// The place of a store below that folder, which is made.
pub fn place_of(folder: &str, label: &str) -> Answer<PathBuf> {
    let name = escape(if label.is_empty() { "default" } else { label });
    if name.len() > NAME_BYTES {
        return Err(Fault::Missing);
    }
    fs::create_dir_all(folder).map_err(|e| Fault::Other(format!("{folder}: {e}")))?;
    Ok(Path::new(folder).join(name))
}

fn add_decimal(key: &str, old: Option<Vec<u8>>, delta: i128) -> Answer<i128> {
    let old: i128 = std::str::from_utf8(old.as_deref().unwrap_or(b"0"))
        .ok()
        .and_then(|text| text.trim().parse().ok())
        .ok_or_else(|| Fault::Other(format!("the value of \"{key}\" is no number")))?;
    old.checked_add(delta).ok_or_else(|| Fault::Other("the sum is too large".into()))
}

impl Store {
    pub fn open(label: &str) -> Answer<Store> {
        let folder = place_of(STORES, label)?;
        fs::create_dir_all(&folder)?;
        Ok(Store { folder })
    }

    /// Returns the store in an existing directory.
    pub fn at(directory: PathBuf) -> Store {
        Store { folder: directory }
    }

    pub fn directory(&self) -> &Path {
        &self.folder
    }

    pub fn path(&self, key: &str) -> Answer<PathBuf> {
        Ok(self.folder.join(file_of(key)?))
    }

    fn alone<T>(&self, work: impl FnOnce() -> Answer<T>) -> Answer<T> {
        let lock = File::open(&self.folder)?; /* held until it is closed */
        lock.lock()?;
        work()
    }

    fn replace(&self, key: &str, mut value: &[u8]) -> Answer<()> {
        check_sizes(key, value)?;
        self.replace_from(key, &mut value)
    }

    fn replace_from(&self, key: &str, value: &mut dyn Read) -> Answer<()> {
        let (new, path) = (self.folder.join(NEW), self.path(key)?);
        let mut file = File::create(&new)?;
        io::copy(value, &mut file).inspect_err(|_| drop(fs::remove_file(&new)))?; /* A partial file would fill the disk. */
        file.sync_data()?;
        if let Some(folder) = path.parent().filter(|f| *f != self.folder) {
            fs::create_dir_all(folder)?;
        }
        Ok(fs::rename(new, path)?)
    }

    pub fn get(&self, key: &str) -> Answer<Option<Vec<u8>>> {
        fs::read(self.path(key)?).map(Some).or_else(|e| absent(e, None))
    }

    pub fn exists(&self, key: &str) -> Answer<bool> {
        Ok(self.path(key)?.try_exists()?)
    }

    pub fn set(&self, key: &str, value: &[u8]) -> Answer<()> {
        self.alone(|| self.replace(key, value))
    }

    /// Stores a value whose size the caller has limited.
    pub fn set_from(&self, key: &str, value: &mut dyn Read) -> Answer<()> {
        self.alone(|| self.replace_from(key, value))
    }

    pub fn delete(&self, key: &str) -> Answer<()> {
        let path = self.path(key)?;
        self.alone(|| fs::remove_file(path).or_else(|e| absent(e, ())))
    }

    pub fn keys(&self) -> Answer<Vec<String>> {
        let mut keys = Vec::new();
        collect(&self.folder, "", &mut keys)?;
        Ok(keys)
    }

    /// A number is kept as its decimal digits.
    pub fn add(&self, key: &str, delta: i128) -> Answer<i128> {
        self.alone(|| {
            let sum = add_decimal(key, self.get(key)?, delta)?;
            self.replace(key, sum.to_string().as_bytes())?;
            Ok(sum)
        })
    }

    /// Only where the value is still the old one: else false.
    pub fn swap(&self, key: &str, old: &Option<Vec<u8>>, value: &[u8]) -> Answer<bool> {
        self.alone(|| {
            let same = self.get(key)? == *old;
            if same {
                self.replace(key, value)?;
            }
            Ok(same)
        })
    }
}
