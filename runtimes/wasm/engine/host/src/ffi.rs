// SPDX-License-Identifier: Apache-2.0
//! include/engine/component.h, as Rust sees it.
use crate::databases::transport::Endpoint;
use crate::guest::Loaded;
use crate::{command, databases, log, outbound, remote, runtime_config, serve, trace, variables};
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use std::collections::BTreeMap;
use std::ffi::{CStr, CString, c_char, c_int, c_void};

const EINVAL: c_int = 22;
pub const TRAPPED: c_int = 134;
pub const IDLE: c_int = 75;

#[repr(C)]
pub struct Dir {
    host_path: *const c_char,
    guest_path: *const c_char,
    writable: bool,
}

#[repr(C)]
struct Names {
    items: *const *const c_char,
    len: usize,
}

impl Names {
    fn to_vec(&self) -> Vec<String> {
        items(self.items, self.len).iter().map(|p| text(*p)).collect()
    }
    /// Returns the entries that have the form "name=value".
    fn to_map(&self) -> BTreeMap<String, String> {
        let pair = |entry: &String| entry.split_once('=').map(|(name, value)| (name.into(), value.into()));
        self.to_vec().iter().filter_map(pair).collect()
    }
}

#[repr(C)]
pub struct Application {
    cwd: *const c_char,
    env: Names,
    variables: Names,
    assigned: Names,
    pub pod: PodHosts,
}

/// The pod's own list of allowed hosts.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct PodHosts {
    user: *const c_void,
    may_connect: unsafe extern "C" fn(*const c_void, *const c_char, *const c_char, u16) -> bool,
}
// The list never changes, and any thread may call the function.
unsafe impl Send for PodHosts {}
unsafe impl Sync for PodHosts {}

impl PodHosts {
    pub fn allow(&self, scheme: &str, host: &str, port: u16) -> bool {
        let (Ok(scheme), Ok(host)) = (CString::new(scheme), CString::new(host)) else { return false };
        unsafe { (self.may_connect)(self.user, scheme.as_ptr(), host.as_ptr(), port) }
    }
}

impl Application {
    pub fn cwd(&self) -> std::path::PathBuf {
        text(self.cwd).into()
    }
    pub fn env(&self) -> BTreeMap<String, String> {
        self.env.to_map()
    }
    pub fn variables(&self) -> Vec<String> {
        self.variables.to_vec().iter().filter_map(|entry| entry.split('=').next().map(String::from)).collect()
    }
    pub fn defaults(&self) -> BTreeMap<String, String> {
        self.variables.to_map()
    }
    pub fn assigned(&self) -> BTreeMap<String, String> {
        self.assigned.to_map()
    }
}

#[repr(C)]
struct Manifest {
    id: *const c_char,
    stores: Names,
    databases: Names,
    models: Names,
    variables: Names,
}

#[repr(C)]
pub struct Config {
    args: *const *const c_char,
    args_len: usize,
    env: *const *const c_char,
    env_len: usize,
    dirs: *const Dir,
    dirs_len: usize,
    cwd: *const c_char,
    pub memory_bytes: u64,
    pub may_listen: bool,
    pub may_resolve: bool,
    pub may_call_self: bool,
    private_stores: bool,
    pub outbound_max: u32,
    manifest: Option<&'static Manifest>,
    user: *mut c_void,
    may_send: Option<unsafe extern "C" fn(*mut c_void, *const c_char, *const c_char, u16) -> bool>,
    variable: Option<unsafe extern "C" fn(*mut c_void, *const c_char) -> *const c_char>,
    before: Option<unsafe extern "C" fn(*mut c_void) -> c_int>,
}
// The caller of component.h promises that it never changes, and that its functions may be called on the thread that serves.
unsafe impl Send for Config {}
unsafe impl Sync for Config {}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct Limits {
    pub requests: u32,
    pub connections: u32,
    pub grace_ms: u32,
    pub header_ms: u32,
    pub threads: u32,
    pub idle_ms: u32,
    pub chaining: bool,
}

#[repr(C)]
pub struct RouteRequest {
    host: *const c_char,
    target: *const c_char,
    client: *const c_char,
    chained: bool,
    add_header: unsafe extern "C" fn(*mut c_void, *const c_char, *const c_char),
    headers: *mut c_void,
}

#[repr(C)]
pub struct Route {
    component: usize,
    wagi_argv: *const c_char,
    status: u16,
    body: *const c_char,
}
pub type RouteFn = Option<unsafe extern "C" fn(*mut c_void, &RouteRequest, &mut Route)>;

/// The result of routing a request.
#[derive(Default)]
pub struct Routed {
    pub component: usize,
    pub wagi_argv: Option<String>,
    pub static_response: Option<(StatusCode, &'static [u8])>,
    /// These are the spin-* headers of the request, or the headers of the static response.
    pub headers: HeaderMap,
}

unsafe extern "C" fn add_header(headers: *mut c_void, name: *const c_char, value: *const c_char) {
    let (name, value) = unsafe { (CStr::from_ptr(name).to_bytes(), CStr::from_ptr(value).to_bytes()) };
    if let (Ok(name), Ok(value)) = (HeaderName::from_bytes(name), HeaderValue::from_bytes(value)) {
        let _ = unsafe { &mut *headers.cast::<HeaderMap>() }.try_append(name, value);
    }
}

#[repr(C)]
pub struct Socket {
    pub listen_fd: c_int,
    connections: *const c_int,
    connections_len: usize,
}

impl Socket {
    pub fn connections(&self) -> &[c_int] {
        items(self.connections, self.connections_len)
    }
}

#[repr(C)]
pub struct Subscription<Text = String> {
    pub id: Text,
    pub address: Text,
    pub username: Text,
    pub password: Text,
    pub topic: Text,
    pub component: usize,
    pub keep_alive_s: u16,
    pub qos: u8,
    pub mqtt: bool,
}

#[repr(C)]
pub struct Triggers {
    subscriptions: *const Subscription<*const c_char>,
    subscriptions_len: usize,
    pub command: c_int,
    pod: PodHosts,
}

impl Triggers {
    pub fn subscriptions(&self) -> impl Iterator<Item = Subscription> {
        items(self.subscriptions, self.subscriptions_len).iter().map(|s| {
            let [id, address, username, password, topic] = [s.id, s.address, s.username, s.password, s.topic].map(text);
            let Subscription { component, keep_alive_s, qos, mqtt, .. } = *s;
            Subscription { id, address, username, password, topic, component, keep_alive_s, qos, mqtt }
        })
    }
    pub fn may_connect(&self, to: &Endpoint) -> bool {
        // To the caller, "tcp" means a guest's own socket.
        let scheme = if to.scheme == "tcp" { "mqtt" } else { &to.scheme };
        self.pod.allow(scheme, &to.host, to.port)
    }
}

#[repr(C)]
pub struct End {
    code: c_int,
    message: [c_char; 4096],
}

/// Text that is not UTF-8 loses what is not: C has checked before.
fn text(p: *const c_char) -> String {
    unsafe { CStr::from_ptr(p) }.to_string_lossy().into_owned()
}

fn items<'a, T>(p: *const T, len: usize) -> &'a [T] {
    if len == 0 { &[] } else { unsafe { std::slice::from_raw_parts(p, len) } }
}

impl Config {
    pub fn args(&self) -> Vec<String> {
        items(self.args, self.args_len).iter().map(|p| text(*p)).collect()
    }
    pub fn env(&self) -> Vec<(String, String)> {
        let pair = |text: String| text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()));
        items(self.env, self.env_len).iter().filter_map(|p| pair(text(*p))).collect()
    }
    pub fn dirs(&self) -> Vec<(String, String, bool)> {
        let all = items(self.dirs, self.dirs_len);
        all.iter().map(|d| (text(d.host_path), text(d.guest_path), d.writable)).collect()
    }
    pub fn cwd(&self) -> Option<String> {
        (!self.cwd.is_null()).then(|| text(self.cwd))
    }
    /// An IPv6 address may have brackets. A denial is logged, because guests rarely report the cause.
    pub fn may_send(&self, scheme: &str, host: &str, port: u16) -> bool {
        let allowed = self.allows(scheme, host, port);
        if !allowed {
            let destination = format!("{scheme}://{host}:{port}");
            let destination = destination.escape_debug();
            log::limited(format!("outbound connection denied: {destination} is not among the allowed hosts"));
        }
        allowed
    }
    pub fn allows(&self, scheme: &str, host: &str, port: u16) -> bool {
        let Some(may_send) = self.may_send else { return true };
        let (Ok(scheme), Ok(host)) = (CString::new(scheme), CString::new(host.trim_matches(['[', ']']))) else {
            return false;
        };
        unsafe { may_send(self.user, scheme.as_ptr(), host.as_ptr(), port) }
    }
    pub fn is_application(&self) -> bool {
        self.manifest.is_some()
    }
    pub fn has_private_stores(&self) -> bool {
        self.private_stores
    }
    pub fn stores(&self) -> Vec<String> {
        self.manifest.map(|manifest| manifest.stores.to_vec()).unwrap_or_default()
    }
    pub fn databases(&self) -> Vec<String> {
        self.manifest.map(|manifest| manifest.databases.to_vec()).unwrap_or_default()
    }
    pub fn models(&self) -> Vec<String> {
        self.manifest.map(|manifest| manifest.models.to_vec()).unwrap_or_default()
    }
    pub fn id(&self) -> String {
        self.manifest.map(|manifest| text(manifest.id)).unwrap_or_default()
    }
    pub fn may_open(&self, store: &str) -> bool {
        !self.is_application() || self.stores().iter().any(|label| label == store)
    }
    pub fn may_query(&self, database: &str) -> bool {
        !self.is_application() || self.databases().iter().any(|label| label == database)
    }
    /// Outside an application, the variables are the environment.
    pub fn variables(&self) -> Vec<(String, String)> {
        let Some(manifest) = self.manifest else { return self.env() };
        let pair = |name: String| self.variable(&name).map(|value| (name, value));
        manifest.variables.to_vec().into_iter().filter_map(pair).collect()
    }
    pub fn variable(&self, name: &str) -> Option<String> {
        let name = CString::new(name).ok()?;
        let value = unsafe { self.variable?(self.user, name.as_ptr()) };
        (!value.is_null()).then(|| text(value))
    }
    pub fn route(&self, route: RouteFn, uri: &http::Uri, client: std::net::SocketAddr, chained: bool) -> Routed {
        let Some(route) = route else { return Routed::default() };
        let host = uri.authority().map_or("", |authority| authority.as_str());
        let target = uri.path_and_query().map_or("/", |target| target.as_str());
        // A URI contains no NUL.
        let [host, target, client] = [host, target, &client.to_string()].map(|s| CString::new(s).unwrap_or_default());
        let mut headers = HeaderMap::new();
        let request = RouteRequest {
            host: host.as_ptr(),
            target: target.as_ptr(),
            client: client.as_ptr(),
            chained,
            add_header,
            headers: (&raw mut headers).cast(),
        };
        let mut ret = Route { component: 0, wagi_argv: std::ptr::null(), status: 0, body: c"".as_ptr() };
        unsafe { route(self.user, &request, &mut ret) };
        let status = StatusCode::from_u16(ret.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        Routed {
            component: ret.component,
            wagi_argv: (!ret.wagi_argv.is_null()).then(|| text(ret.wagi_argv)),
            static_response: (ret.status != 0).then(|| (status, unsafe { CStr::from_ptr(ret.body) }.to_bytes())),
            headers,
        }
    }
    /// The caller's last word before the guest's first.
    pub fn before(&self) -> wasmtime::Result<()> {
        let r = self.before.map_or(0, |f| unsafe { f(self.user) });
        wasmtime::ensure!(r >= 0, "cannot start the guest: error {}", -r);
        Ok(())
    }
}

fn put(message: &str, to: &mut [c_char]) {
    let len = message.floor_char_boundary(to.len() - 1);
    for (to, from) in to.iter_mut().zip(message[..len].bytes().chain([0])) {
        *to = from as c_char;
    }
}

fn done(result: wasmtime::Result<()>, message: &mut [c_char]) -> c_int {
    let Err(e) = result else { return 0 };
    put(&format!("{e:#}"), message);
    -EINVAL
}

fn ended(status: wasmtime::Result<(c_int, String)>, end: &mut End) -> c_int {
    trace::flush();
    let ran = status.map(|(code, message)| {
        end.code = code;
        put(&message, &mut end.message);
    });
    done(ran, &mut end.message)
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn component_load(
    paths: *const *const c_char, paths_len: usize, limits: Option<&Limits>, memory_bytes: u64, ret: &mut *mut Loaded,
    end: &mut End,
) -> c_int {
    let paths: Vec<String> = items(paths, paths_len).iter().map(|p| text(*p)).collect();
    // Only a handler has limits.
    let loaded = match limits {
        Some(limits) => serve::load(&paths, limits, memory_bytes),
        None => command::load(&paths),
    };
    done(loaded.map(|l| *ret = Box::into_raw(Box::new(l))), &mut end.message)
}

#[unsafe(no_mangle)]
pub extern "C" fn component_enable_databases() {
    databases::enable_drivers();
    serve::enable_triggers();
    remote::enable();
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn component_configure(
    application: &Application, configs: *mut Config, len: usize, end: &mut End,
) -> c_int {
    remote::restrict(application.pod);
    outbound::policy::read_environment(application.env());
    let loaded = runtime_config::load(application, unsafe { std::slice::from_raw_parts_mut(configs, len) });
    done(loaded.and_then(|()| trace::configure(&application.env())), &mut end.message)
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn component_expand(template: *const c_char, ret: &mut *const c_char, end: &mut End) -> c_int {
    let expanded = variables::expand_blocking(&text(template)).and_then(|text| Ok(CString::new(text)?));
    done(expanded.map(|text| *ret = text.into_raw()), &mut end.message)
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn component_run(
    c: &Loaded, function: *const c_char, config: &'static Config, end: &mut End,
) -> c_int {
    let function = (!function.is_null()).then(|| text(function));
    ended(command::run(c, function.as_deref(), config), end)
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn component_serve(
    c: &Loaded, socket: &Socket, triggers: Option<&Triggers>, configs: *const Config, route: RouteFn, limits: &Limits,
    end: &mut End,
) -> c_int {
    let configs: &'static [Config] = items(configs, c.pre.len().max(1));
    ended(serve::serve(c, socket, triggers, configs, route, *limits), end)
}

#[unsafe(no_mangle)]
pub extern "C" fn component_has_stores(c: &Loaded) -> bool {
    c.stores
}
