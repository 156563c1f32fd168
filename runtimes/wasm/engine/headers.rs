// SPDX-License-Identifier: Apache-2.0
//! Puts the C headers that the engine's crate has made into the folder that OARSMAN_HEADERS names, and one with the engine's
//! version: the crate of the C interface may be older.
use std::{env, fs, io, path::Path};

fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy(&entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}

/// As the lock file has it.
fn version() -> io::Result<String> {
    let lock = fs::read_to_string("../Cargo.lock")?;
    let package = lock.split("[[package]]").find(|p| p.contains("\nname = \"wasmtime\"\n"));
    let version = package.and_then(|p| p.split("version = \"").nth(1)?.split('"').next());
    version.map(str::to_owned).ok_or(io::ErrorKind::NotFound.into())
}

fn main() -> io::Result<()> {
    println!("cargo:rerun-if-changed=../Cargo.lock");
    println!("cargo:rerun-if-changed=../headers.rs");
    println!("cargo:rerun-if-env-changed=OARSMAN_HEADERS");
    match (env::var("OARSMAN_HEADERS"), env::var("DEP_WASMTIME_C_API_INCLUDE")) {
        (Ok(to), Ok(from)) => {
            copy(Path::new(&from), Path::new(&to))?;
            fs::write(Path::new(&to).join("engine_version.h"), format!("#define ENGINE_VERSION \"{}\"\n", version()?))
        }
        _ => Ok(()),
    }
}
