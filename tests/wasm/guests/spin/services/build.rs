// SPDX-License-Identifier: Apache-2.0
//! Generates bindings from the WIT files in published crates, so that the guest does not depend on the host's own files.
use std::{env, fs, process::Command};

/// Each entry has a module, a crate, the crate's WIT directories, and the interfaces.
const SOURCES: [[&str; 4]; 4] = [
    [
        "sdk",
        "spin-sdk-5.2.0",
        "wit",
        "fermyon:spin/config fermyon:spin/key-value fermyon:spin/sqlite fermyon:spin/redis fermyon:spin/mysql \
         fermyon:spin/postgres fermyon:spin/redis@2.0.0 fermyon:spin/mysql@2.0.0 fermyon:spin/postgres@2.0.0 \
         spin:postgres/postgres@3.0.0 spin:postgres/postgres@4.0.0 fermyon:spin/mqtt@2.0.0 fermyon:spin/llm \
         wasi:keyvalue/atomics@0.2.0-draft2 wasi:keyvalue/batch@0.2.0-draft2",
    ],
    ["inbound", "spin-sdk-5.2.0", "wit", "fermyon:spin/inbound-redis"],
    ["otel", "spin-sdk-7.0.0", "wit", "wasi:otel/tracing@0.2.0-rc.2 wasi:otel/metrics@0.2.0-rc.2"],
    [
        "cloud",
        "wasmcloud-component-0.1.0",
        "wit/deps/io wit/deps/blobstore wit/deps/config",
        "wasi:blobstore/blobstore@0.2.0-draft wasi:config/runtime@0.2.0-draft",
    ],
];

fn main() {
    let output = Command::new(env!("CARGO")).args(["metadata", "--locked", "--format-version=1"]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata = String::from_utf8(output.stdout).unwrap();
    let modules = SOURCES.map(|[module, name, directories, interfaces]| {
        // ../unfinished-blobs shares this script, and exports nothing of Spin.
        if module != "cloud" && env!("CARGO_PKG_NAME") != "services" {
            return String::new();
        }
        let mut roots = metadata.split('"').filter_map(|text| text.strip_suffix("/Cargo.toml"));
        let root = roots.find(|root| root.ends_with(name)).unwrap();
        let paths: Vec<_> = directories.split(' ').map(|directory| format!("{root}/{directory}")).collect();
        let world = format!("package test:{module}; world all {{ import {}; }}", interfaces.replace(' ', "; import "));
        let world = world.replace("import fermyon:spin/inbound-", "export fermyon:spin/inbound-");
        let options = format!("path: {paths:?}, inline: {world:?}, world: \"test:{module}/all\", generate_all");
        format!("mod {module} {{ wit_bindgen::generate!({{ {options} }}); }}\n")
    });
    fs::write(env::var("OUT_DIR").unwrap() + "/bindings.rs", modules.concat()).unwrap();
}
