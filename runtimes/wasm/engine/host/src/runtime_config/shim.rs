// SPDX-License-Identifier: Apache-2.0
//! Finds the default stores that Spin's shim has left in "/.spin".
//!
//! If a volume also has data in this node's own format, the application has been using that data, so it keeps doing so.
//! Opening a store creates an empty one, which does not count.
use crate::{keyvalue, sql};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

pub const STORE_FILE: &str = "sqlite_key_value.db";
pub const DATABASE_FILE: &str = "sqlite_db.db";
const STATE_DIR: &str = "/.spin";
/// This file keeps a store's directory from becoming empty, which would bring the shim's old keys back.
const IN_USE_MARKER: &str = ".in-use";

fn claim_directory(path: &Path) -> bool {
    let has_entries = path.read_dir().is_ok_and(|mut entries| entries.next().is_some());
    if has_entries {
        let _ = std::fs::write(path.join(IN_USE_MARKER), ""); // No key can be deleted from a read-only volume.
    }
    has_entries
}

fn has_data(path: &Path) -> bool {
    path.metadata().is_ok_and(|metadata| metadata.len() > 0)
}

fn find(file: &str, own_directory: &str, is_in_use: fn(&Path) -> bool) -> Option<PathBuf> {
    let (theirs, ours) = (Path::new(STATE_DIR).join(file), Path::new(own_directory).join("default"));
    if !theirs.is_file() {
        return None;
    }
    if is_in_use(&ours) {
        eprintln!(
            "warning: Spin's {theirs:?} is not used, because {ours:?} also has data; state_dir = '/.spin' selects it"
        );
        return None;
    }
    Some(theirs)
}

pub fn store() -> Option<PathBuf> {
    find(STORE_FILE, keyvalue::STORES, claim_directory)
}

pub fn database() -> Option<PathBuf> {
    find(DATABASE_FILE, sql::DATABASES, has_data)
}

fn is_in_volume(path: &Path) -> bool {
    let device = |path: &Path| path.ancestors().find_map(|path| path.metadata().ok()).map(|metadata| metadata.dev());
    // The state directory is a mount even without a volume.
    !path.starts_with(STATE_DIR) && device(path) != device(Path::new("/"))
}

fn has_directory(path: &Path) -> bool {
    path.parent().is_some_and(Path::is_dir)
}

/// The shim resolves a relative path from the working directory, and release 0.2.0 from the root. The choice follows
/// the data, and for a new store the volume.
pub fn locate(path: &Path, cwd: &Path) -> PathBuf {
    let candidates = [Path::new("/"), cwd].map(|base| base.join(path));
    let criteria: [fn(&Path) -> bool; 3] = [has_data, is_in_volume, has_directory];
    criteria.iter().find_map(|holds| candidates.iter().find(|path| holds(path))).unwrap_or(&candidates[0]).clone()
}
