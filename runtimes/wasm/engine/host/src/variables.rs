// SPDX-License-Identifier: Apache-2.0
//! The variables of a Spin application, and the templates that use them. The agent has checked the templates' syntax.
//!
//! The first provider that has a variable supplies it. Vault is read at each use, as in Spin, so a rotated secret takes
//! effect without a restart.
use crate::ffi::Application;
use crate::remote::{self, service::Address, vault::Secrets};
use crate::runtime_config::read_file;
use crate::trace;
use futures::FutureExt;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use wasmtime::{Result, ensure, format_err};

pub const PREFIX: &str = "SPIN_VARIABLE";
const EXPANDED_BYTES: usize = 4 << 20;

type Values = BTreeMap<String, String>;

/// A provider as the runtime configuration describes it.
pub enum Source {
    Env { prefix: String, dotenv: Option<PathBuf> },
    Static(Values),
    Vault { address: Address, directory: String },
}

enum Provider {
    Fixed(Values),
    Vault(Box<dyn Secrets>),
}

static PROVIDERS: OnceLock<Vec<Provider>> = OnceLock::new();

fn providers() -> &'static [Provider] {
    PROVIDERS.get().map_or(&[], Vec::as_slice)
}

fn environment_name(prefix: &str, variable: &str) -> String {
    format!("{prefix}_{}", variable.to_ascii_uppercase())
}

/// The parser replaces ${NAME} from earlier lines, or from the process's environment, which is empty.
fn as_dotenv(env: &Values) -> String {
    let is_name = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_')
    };
    let escaped =
        |value: &str| value.replace('\\', r"\\").replace('"', "\\\"").replace('$', r"\$").replace('\n', r"\n");
    env.iter()
        .filter(|(name, _)| is_name(name))
        .map(|(name, value)| format!("{name}=\"{}\"\n", escaped(value)))
        .collect()
}

/// As in Spin, the file is optional. An unusable one is only a warning, because many images contain one by accident.
fn read_dotenv(path: &Path, env: &Values) -> Values {
    let parse = |text: String| {
        let text = as_dotenv(env) + text.trim_start_matches('\u{feff}');
        let entries = dotenvy::from_read_iter(text.as_bytes());
        entries.collect::<Result<_, _>>().map_err(|_| format_err!("a line is not of the form NAME=value"))
    };
    let values = if path.is_file() { read_file(path).and_then(parse) } else { Ok(Values::new()) };
    values.inspect_err(|e| eprintln!("warning: {} is ignored: {e}", path.display())).unwrap_or_default()
}

fn open(source: Source, application: &Application) -> Result<Provider> {
    Ok(match source {
        Source::Static(values) => Provider::Fixed(values),
        Source::Vault { address, directory } => {
            Provider::Vault((remote::clients()?.vault)(address, directory, &application.env())?)
        }
        Source::Env { prefix, dotenv } => {
            let mut env = dotenv
                .as_deref()
                .map(|path| read_dotenv(&application.cwd().join(path), &application.env()))
                .unwrap_or_default();
            env.extend(application.env());
            let find = |name: String| env.remove(&environment_name(&prefix, &name)).map(|value| (name, value));
            let mut values: Values = application.variables().into_iter().filter_map(find).collect();
            if prefix == PREFIX {
                values.extend(application.assigned());
            }
            Provider::Fixed(values)
        }
    })
}

/// The environment and the defaults follow the configured providers.
pub fn configure(mut sources: Vec<Source>, application: &Application) -> Result<()> {
    let mut missing = application.variables();
    if missing.is_empty() {
        return Ok(());
    }
    sources.push(Source::Env { prefix: PREFIX.into(), dotenv: Some(".env".into()) });
    sources.push(Source::Static(application.defaults()));
    let providers = sources.into_iter().map(|source| open(source, application)).collect::<Result<Vec<_>>>()?;
    missing.retain(|name| providers.iter().all(|p| matches!(p, Provider::Fixed(values) if !values.contains_key(name))));
    let missing: Vec<_> = missing.iter().map(|name| environment_name(PREFIX, name)).collect();
    ensure!(missing.is_empty(), "required variables have no value: set {}", missing.join(", "));
    PROVIDERS.get_or_init(|| providers);
    Ok(())
}

async fn resolve(name: &str) -> Result<String, String> {
    for provider in providers() {
        let value = match provider {
            Provider::Fixed(values) => values.get(name).cloned(),
            Provider::Vault(vault) => trace::call("spin_variables.get_from_vault", vault.get(name)).await?,
        };
        if let Some(value) = value {
            return Ok(value);
        }
    }
    Err("no provider has a value for it".into())
}

/// Replaces each "{{ name }}".
pub async fn expand(template: &str) -> Result<String, String> {
    let (mut expanded, mut rest) = (String::new(), template);
    while let Some((literal, opened)) = rest.split_once("{{")
        && let Some((name, more)) = opened.split_once("}}")
    {
        let name = name.trim();
        expanded += literal;
        expanded += &resolve(name).await.map_err(|e| format!("variable {name}: {e}"))?;
        if expanded.len() > EXPANDED_BYTES {
            return Err(format!("variable {name}: the expanded text has more than {EXPANDED_BYTES} bytes"));
        }
        rest = more;
    }
    Ok(expanded + rest)
}

/// Does the same outside a runtime. After a success no thread remains, so the caller may fork.
pub fn expand_blocking(template: &str) -> Result<String> {
    if providers().iter().all(|provider| matches!(provider, Provider::Fixed(_))) {
        return expand(template).now_or_never().expect("only Vault waits").map_err(wasmtime::Error::msg);
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let result = runtime.block_on(expand(template));
    if result.is_err() {
        runtime.shutdown_background(); // A name lookup may still be running.
    }
    result.map_err(wasmtime::Error::msg)
}
