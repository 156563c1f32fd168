// SPDX-License-Identifier: Apache-2.0
//! Parses runtime-config.toml. This file is pure.
use super::node::{Node, with_root};
use super::{DEFAULT_LABEL, shim};
use crate::databases::Kind;
use crate::outbound::policy::{self, ClientTls};
use crate::remote::llm::Protocol;
use crate::remote::service::{Address, parse_url};
use crate::sql;
use crate::variables::{PREFIX, Source};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use wasmtime::{Error, Result};

pub enum Store {
    Local,
    File(PathBuf),
    Redis(String),
}

pub enum Database {
    File(sql::Options),
    Remote(Address),
}

impl Database {
    pub fn at(path: Option<PathBuf>) -> Database {
        Database::File(sql::Options { path, allow_attach_file: false })
    }
}

#[derive(Default)]
pub struct Settings {
    pub stores: BTreeMap<String, Store>,
    pub databases: BTreeMap<String, Database>,
    pub providers: Vec<Source>,
    pub llm: Option<(Address, Protocol)>,
    pub outbound: policy::Settings,
    pub max_instance_memory: Option<u64>,
    pub warnings: Vec<Error>,
    pub max_connections: [Option<usize>; 4],
    pub mqtt_payload_bytes: Option<usize>,
}

fn store(node: &Node) -> Result<Store> {
    if node.type_among(&["spin", "redis"])? == "redis" {
        let [_, url] = node.fields(["type", "url"])?;
        return Ok(Store::Redis(url.ok_or_else(|| node.error("url is missing"))?.string()?.into()));
    }
    // Spin resolves this path from the directory of the configuration, while `shim::locate` resolves the others.
    let [_, path] = node.fields(["type", "path"])?;
    path.map_or(Ok(Store::Local), |path| path.file(Path::new("/")).map(Store::File))
}

/// A server without authentication needs no token. A token from a Secret often ends with a newline.
fn address(node: &Node, token: Option<Node>) -> Result<Address> {
    let url = node.required("url")?;
    let url = parse_url(url.string()?).map_err(|reason| url.error(reason))?;
    let text = token.as_ref().map_or(Ok(""), Node::string)?.trim();
    match token {
        Some(token) if text.contains(char::is_control) => Err(token.error("must not contain control characters")),
        _ => Ok(Address { url, token: text.into(), tls: None }),
    }
}

fn database(node: &Node) -> Result<Database> {
    if node.type_among(&["spin", "libsql"])? == "libsql" {
        let [_, _, token] = node.fields(["type", "url", "token"])?;
        return address(node, token).map(Database::Remote);
    }
    let [_, path, attach] = node.fields(["type", "path", "allow_attach_file"])?;
    Ok(Database::File(sql::Options {
        path: path.map(|path| path.file(Path::new(""))).transpose()?,
        allow_attach_file: attach.map_or(Ok(false), |attach| attach.boolean())?,
    }))
}

fn provider(node: &Node) -> Result<Source> {
    Ok(match node.type_among(&["env", "static", "vault"])? {
        "env" => {
            let [_, prefix, dotenv] = node.fields(["type", "prefix", "dotenv_path"])?;
            let dotenv = dotenv.as_ref().map(Node::string).transpose()?.map(PathBuf::from);
            Source::Env { prefix: prefix.as_ref().map_or(Ok(PREFIX), Node::string)?.into(), dotenv }
        }
        "static" => {
            node.fields(["type", "values"])?;
            Source::Static(labelled(&node.required("values")?, |value| Ok(value.string()?.into()))?)
        }
        _ => {
            let [_, _, token, _, prefix] = node.fields(["type", "url", "token", "mount", "prefix"])?;
            let (address, prefix) = (address(node, token)?, prefix.as_ref().map_or(Ok(""), Node::string)?);
            Source::Vault { address, directory: format!("{}/data/{prefix}", node.required("mount")?.string()?) }
        }
    })
}

/// The shim also starts with the type "spin", and with unknown keys in this table.
fn llm(node: &Node, warnings: &mut Vec<Error>) -> Result<Option<(Address, Protocol)>> {
    if node.is_blank() || node.type_among(&["remote_http", "spin"])? == "spin" {
        return Ok(None);
    }
    let (mut token, mut protocol) = (None, Protocol::Spin);
    for (key, value) in node.entries()? {
        match key {
            "type" | "url" => (),
            "auth_token" => token = Some(value),
            "api_type" if value.string()? == "default" => (),
            "api_type" if value.string()? == "open_ai" => protocol = Protocol::OpenAi,
            "api_type" => return Err(value.error("must be \"default\" or \"open_ai\"")),
            _ => warnings.push(value.error("this unknown key is ignored")),
        }
    }
    let address = address(node, token)?;
    if !matches!(address.url.path(), "/" | "/v1" | "/v1/") || address.url.query().is_some() {
        warnings.push(node.required("url")?.error("its path and query are ignored, as in Spin"));
    }
    Ok(Some((address, protocol)))
}

fn client_tls(node: &Node) -> Result<ClientTls> {
    let [_, _, webpki, platform, roots, chain, key] = node.fields([
        "component_ids",
        "hosts",
        "ca_use_webpki_roots",
        "ca_use_platform_roots",
        "ca_roots_file",
        "client_cert_file",
        "client_private_key_file",
    ])?;
    let [webpki, platform] = [webpki, platform].map(|flag| flag.as_ref().map(Node::boolean).transpose());
    let default_roots = webpki?.max(platform?).unwrap_or(roots.is_none());
    let [roots, chain, key] = [roots, chain, key].map(|path| path.map(|path| path.file(Path::new("/"))).transpose());
    let (chain, key, hosts) = (chain?, key?, node.required("hosts")?.strings()?);
    if chain.is_some() != key.is_some() {
        return Err(node.error("client_cert_file and client_private_key_file must be set together"));
    }
    if hosts.iter().any(|host| url::Host::parse(host).is_err()) {
        return Err(node.required("hosts")?.error("must be host names, without a scheme or port"));
    }
    let hosts = hosts.iter().map(|host| host.trim_matches(['[', ']']).into()).collect();
    let components = node.required("component_ids")?.strings()?;
    Ok(ClientTls { components, hosts, default_roots, roots: roots?, identity: chain.zip(key) })
}

fn blocked_networks(node: &Node, warnings: &mut Vec<Error>) -> Result<Vec<ipnet::IpNet>> {
    let [list, sockets, total] = node.fields(["block_networks", "max_socket_connections", "max_total_connections"])?;
    warnings.extend([sockets, total].into_iter().flatten().map(|limit| limit.error("this setting is ignored")));
    let mut blocked = Vec::new();
    for entry in list.map_or(Ok(vec![]), |list| list.items())? {
        let invalid = || entry.error("must list networks in CIDR notation, or \"private\"");
        blocked.extend(policy::parse_networks(entry.string()?).ok_or_else(invalid)?);
    }
    Ok(blocked)
}

fn outbound_http(node: &Node, settings: &mut policy::Settings) -> Result<()> {
    let [pooling, max, old_max] = node.fields(["connection_pooling", "max_connections", "max_concurrent_requests"])?;
    if let Some(pooling) = pooling {
        settings.disables_pooling = !pooling.boolean()?;
    }
    settings.max_requests = match (max, old_max) {
        (Some(_), Some(old_max)) => return Err(old_max.error("must not be set together with max_connections")),
        // Spin allows one request more than this setting says.
        (None, Some(old_max)) => Some(old_max.number(0, u32::MAX.into())? as usize + 1),
        (max, None) => max.map(|max| max.count()).transpose()?,
    };
    Ok(())
}

fn max_connections(node: &Node) -> Result<Option<usize>> {
    let [max] = node.fields(["max_connections"])?;
    max.map(|max| max.count()).transpose()
}

fn outbound_mqtt(node: &Node, settings: &mut Settings) -> Result<()> {
    let [max, bytes] = node.fields(["max_connections", "max_payload_size_bytes"])?;
    settings.max_connections[Kind::Mqtt as usize] = max.map(|max| max.count()).transpose()?;
    settings.mqtt_payload_bytes = bytes.map(|bytes| bytes.number(0, i64::MAX as u64)).transpose()?.map(|n| n as usize);
    Ok(())
}

fn labelled<T>(node: &Node, parse: impl Fn(&Node) -> Result<T>) -> Result<BTreeMap<String, T>> {
    node.entries()?.iter().map(|(label, node)| Ok((label.to_string(), parse(node)?))).collect()
}

fn settings(root: Node) -> Result<Settings> {
    let (mut settings, mut state_dir) = (Settings::default(), None);
    for (key, node) in root.entries()? {
        match key {
            "key_value_store" => settings.stores = labelled(&node, store)?,
            "sqlite_database" => settings.databases = labelled(&node, database)?,
            "config_provider" | "variables_provider" => {
                settings.providers.extend(node.items()?.iter().map(provider).collect::<Result<Vec<_>>>()?);
            }
            "llm_compute" => settings.llm = llm(&node, &mut settings.warnings)?,
            "state_dir" => state_dir = Some(node.string()?),
            "max_instance_memory" => settings.max_instance_memory = Some(node.number(1, i64::MAX as u64)?),
            "client_tls" => settings.outbound.tls = node.items()?.iter().map(client_tls).collect::<Result<_>>()?,
            "outbound_networking" => settings.outbound.blocked = blocked_networks(&node, &mut settings.warnings)?,
            "outbound_http" => outbound_http(&node, &mut settings.outbound)?,
            "outbound_redis" => settings.max_connections[Kind::Redis as usize] = max_connections(&node)?,
            "outbound_mqtt" => outbound_mqtt(&node, &mut settings)?,
            "outbound_pg" => settings.max_connections[Kind::Postgres as usize] = max_connections(&node)?,
            "outbound_mysql" => settings.max_connections[Kind::Mysql as usize] = max_connections(&node)?,
            "log_dir" if node.is_blank() => {}
            "log_dir" => settings.warnings.push(node.error("this setting is ignored; output goes to the pod's log")),
            _ => return Err(node.error("unknown key")),
        }
    }
    if let Some(directory) = state_dir {
        let file = |name| (!directory.is_empty()).then(|| Path::new(directory).join(name));
        settings.stores.entry(DEFAULT_LABEL.into()).or_insert(file(shim::STORE_FILE).map_or(Store::Local, Store::File));
        settings.databases.entry(DEFAULT_LABEL.into()).or_insert(Database::at(file(shim::DATABASE_FILE)));
    }
    Ok(settings)
}

pub fn parse(text: &str) -> Result<Settings> {
    with_root(text, settings)
}
