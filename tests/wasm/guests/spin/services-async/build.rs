// SPDX-License-Identifier: Apache-2.0
//! Generates the SDK's PostgreSQL bindings. The SDK's feature "pg" needs chrono, which imports JavaScript on this target.
use std::{env, fs, process::Command};

fn main() {
    let output = Command::new(env!("CARGO")).args(["metadata", "--locked", "--format-version=1"]).output().unwrap();
    let metadata = String::from_utf8(output.stdout).unwrap();
    let manifest = metadata.split('"').find(|text| text.ends_with("/spin-sdk-7.0.0/Cargo.toml")).unwrap();
    let options = r#"world: "spin-sdk-pg", runtime_path: "spin_sdk::wit_bindgen::rt", generate_all"#;
    let code = format!("wit_bindgen::generate!({{ path: {:?}, {options} }});", manifest.replace("Cargo.toml", "wit"));
    fs::write(env::var("OUT_DIR").unwrap() + "/postgres.rs", code).unwrap();
}
