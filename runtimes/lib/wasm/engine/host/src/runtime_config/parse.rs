// SPDX-License-Identifier: Apache-2.0
//! Parses runtime-config.toml. This file is pure.
//!
//! Errors become events, which more people can read than the Secret. So they name keys and types, but quote no other value.
use crate::databases::Kind;
use crate::sql;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use toml::Spanned;
use toml::de::{DeTable, DeValue};
use wasmtime::{Error, Result, format_err};

pub enum Store {
    Local,
    File(PathBuf),
    Redis(String),
}

#[derive(Default)]
pub struct Settings {
    pub stores: BTreeMap<String, Store>,
    pub databases: BTreeMap<String, sql::Options>,
    pub max_connections: [Option<usize>; 4],
    pub mqtt_payload_bytes: Option<usize>,
}

fn line_at(text: &str, offset: usize) -> usize {
    1 + text.bytes().take(offset).filter(|&byte| byte == b'\n').count()
}

/// A value, with its position for error messages.
struct Node<'a> {
    text: &'a str,
    path: String,
    value: &'a Spanned<DeValue<'a>>,
}

impl<'a> Node<'a> {
    fn error(&self, reason: &str) -> Error {
        format_err!("line {}: {}: {reason}", line_at(self.text, self.value.span().start), self.path)
    }

    fn entries(&self) -> Result<Vec<(&'a str, Node<'a>)>> {
        let table = self.value.get_ref().as_table().ok_or_else(|| self.error("must be a table"))?;
        let dot = if self.path.is_empty() { "" } else { "." };
        let entry = |key: &'a str, value| {
            (key, Node { path: format!("{}{dot}{}", self.path, key.escape_debug()), value, ..*self })
        };
        Ok(table.iter().map(|(key, value)| entry(key.get_ref(), value)).collect())
    }

    fn items(&self) -> Result<Vec<Node<'a>>> {
        let array = self.value.get_ref().as_array().ok_or_else(|| self.error("must be an array of tables"))?;
        Ok(array.iter().map(|value| Node { path: self.path.clone(), value, ..*self }).collect())
    }

    /// Returns the values of these keys, and rejects any other key.
    fn fields<const N: usize>(&self, keys: [&str; N]) -> Result<[Option<Node<'a>>; N]> {
        let mut fields = [const { None }; N];
        for (key, node) in self.entries()? {
            let index = keys.iter().position(|known| *known == key);
            let index =
                index.ok_or_else(|| node.error(&format!("unsupported key (supported: {})", keys.join(", "))))?;
            fields[index] = Some(node);
        }
        Ok(fields)
    }

    /// Returns the type of a table, which must be a supported one.
    fn type_among(&self, supported: &[&str]) -> Result<&'a str> {
        let found = self.entries()?.into_iter().find(|(key, _)| *key == "type");
        let (_, node) = found.ok_or_else(|| self.error("type is missing"))?;
        let name = node.string()?;
        if supported.contains(&name) {
            return Ok(name);
        }
        let shown = if name.bytes().all(|b| b.is_ascii_alphabetic() || b == b'_') { name } else { "..." };
        Err(node.error(&format!("unsupported type \"{shown}\" (supported: {})", supported.join(", "))))
    }

    fn string(&self) -> Result<&'a str> {
        self.value.get_ref().as_str().ok_or_else(|| self.error("must be a string"))
    }

    fn boolean(&self) -> Result<bool> {
        self.value.get_ref().as_bool().ok_or_else(|| self.error("must be true or false"))
    }

    fn count(&self) -> Result<usize> {
        let number = self.value.get_ref().as_integer().and_then(|n| u16::from_str_radix(n.as_str(), n.radix()).ok());
        number.filter(|&n| n > 0).map(usize::from).ok_or_else(|| self.error("must be a number from 1 to 65535"))
    }

    fn file(&self, base: &Path) -> Result<PathBuf> {
        match self.string()? {
            "" => Err(self.error("must not be empty")),
            path => Ok(base.join(path)),
        }
    }

    /// Rejects a setting of Spin that this node lacks, unless it is empty.
    fn unsupported(&self) -> Result<()> {
        match self.value.get_ref() {
            DeValue::Array(items) if items.is_empty() => Ok(()),
            DeValue::String(text) if text.is_empty() => Ok(()),
            DeValue::Table(_) => self.entries()?.iter().try_for_each(|(_, node)| node.unsupported()),
            _ => Err(self.error("this setting is not supported")),
        }
    }
}

fn store(node: &Node) -> Result<Store> {
    if node.type_among(&["spin", "redis"])? == "redis" {
        let [_, url] = node.fields(["type", "url"])?;
        return Ok(Store::Redis(url.ok_or_else(|| node.error("url is missing"))?.string()?.into()));
    }
    // Spin resolves this path from the directory of the configuration, and all others from the working directory.
    let [_, path] = node.fields(["type", "path"])?;
    path.map_or(Ok(Store::Local), |path| path.file(Path::new("/")).map(Store::File))
}

fn database(node: &Node, cwd: &Path) -> Result<sql::Options> {
    node.type_among(&["spin"])?;
    let [_, path, attach] = node.fields(["type", "path", "allow_attach_file"])?;
    Ok(sql::Options {
        path: path.map(|path| path.file(cwd)).transpose()?,
        allow_attach_file: attach.map_or(Ok(false), |attach| attach.boolean())?,
    })
}

/// The agent has resolved the variables from the environment. spin-operator names that provider in every file.
fn check_provider(node: &Node) -> Result<()> {
    node.type_among(&["env"])?;
    match node.fields(["type", "prefix"])? {
        [_, Some(prefix)] if !matches!(prefix.string()?, "SPIN_VARIABLE" | "SPIN_VARIABLE_") => {
            Err(prefix.error("only the default, SPIN_VARIABLE, is supported"))
        }
        _ => Ok(()),
    }
}

fn max_connections(node: &Node) -> Result<Option<usize>> {
    let [max] = node.fields(["max_connections"])?;
    max.map(|max| max.count()).transpose()
}

fn outbound_mqtt(node: &Node, settings: &mut Settings) -> Result<()> {
    let [connections, payload] = node.fields(["max_connections", "max_payload_size_bytes"])?;
    settings.max_connections[Kind::Mqtt as usize] = connections.map(|max| max.count()).transpose()?;
    if let Some(max) = payload {
        let bytes = max.value.get_ref().as_integer().and_then(|n| usize::from_str_radix(n.as_str(), n.radix()).ok());
        settings.mqtt_payload_bytes = Some(bytes.ok_or_else(|| max.error("must be a number of bytes"))?);
    }
    Ok(())
}

fn labelled<T>(node: &Node, parse: impl Fn(&Node) -> Result<T>) -> Result<BTreeMap<String, T>> {
    node.entries()?.iter().map(|(label, node)| Ok((label.to_string(), parse(node)?))).collect()
}

pub fn parse(text: &str, cwd: &Path) -> Result<Settings> {
    let text = text.trim_start_matches('\u{feff}');
    let table = DeTable::parse(text).map_err(|e| {
        format_err!("line {}: invalid TOML: {}", line_at(text, e.span().map_or(0, |span| span.start)), e.message())
    })?;
    let root = Spanned::new(table.span(), DeValue::Table(table.into_inner()));
    let (mut settings, mut state_dir) = (Settings::default(), None);
    for (key, node) in (Node { text, path: String::new(), value: &root }).entries()? {
        match key {
            "key_value_store" => settings.stores = labelled(&node, store)?,
            "sqlite_database" => settings.databases = labelled(&node, |node| database(node, cwd))?,
            "config_provider" | "variables_provider" => node.items()?.iter().try_for_each(check_provider)?,
            "state_dir" => state_dir = Some(node.string()?).filter(|dir| !dir.is_empty()).map(|dir| cwd.join(dir)),
            "outbound_redis" => settings.max_connections[Kind::Redis as usize] = max_connections(&node)?,
            "outbound_mqtt" => outbound_mqtt(&node, &mut settings)?,
            "outbound_pg" => settings.max_connections[Kind::Postgres as usize] = max_connections(&node)?,
            "outbound_mysql" => settings.max_connections[Kind::Mysql as usize] = max_connections(&node)?,
            "client_tls"
            | "llm_compute"
            | "log_dir"
            | "max_instance_memory"
            | "outbound_http"
            | "outbound_networking" => node.unsupported()?,
            _ => return Err(node.error("unknown key")),
        }
    }
    let file = |name| state_dir.as_ref().map(|dir| dir.join(name));
    settings.stores.entry("default".into()).or_insert(file("sqlite_key_value.db").map_or(Store::Local, Store::File));
    let database = sql::Options { path: file("sqlite_db.db"), allow_attach_file: false };
    settings.databases.entry("default".into()).or_insert(database);
    Ok(settings)
}
