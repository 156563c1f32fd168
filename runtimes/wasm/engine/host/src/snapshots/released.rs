// SPDX-License-Identifier: Apache-2.0
//! Links single interfaces of WASI 0.2 and 0.3, as wasmtime implements them, under any name.
use super::Instance;
use crate::guest::Guest;
use wasmtime::Result;
use wasmtime::component::{HasSelf, ResourceTable};
use wasmtime_wasi::WasiView;
use wasmtime_wasi::cli::{WasiCli, WasiCliView};
use wasmtime_wasi::clocks::{WasiClocks, WasiClocksView};
use wasmtime_wasi::filesystem::{WasiFilesystem, WasiFilesystemView};
use wasmtime_wasi::random::{WasiRandom, WasiRandomView};
use wasmtime_wasi::sockets::{WasiSockets, WasiSocketsView};
use wasmtime_wasi_http::{WasiHttp, WasiHttpView};

/// Links the listed module of wasmtime's bindings that is named like the interface. Yields false if there is none.
macro_rules! link {
    ($instance:ident, $interface:ident,
     $($package:ident($data:ty, $view:expr): $($module:ident $(($options:expr))?),+;)+) => {{
        match $interface.replace('-', "_").as_str() {
            $($(concat!(stringify!($package), "/", stringify!($module)) => {
                $package::$module::add_to_linker_instance::<Guest, $data>($instance, $($options,)? $view).map(|()| true)
            })+)+
            _ => Ok(false),
        }
    }};
}

pub fn link_p2(instance: &mut Instance, interface: &str) -> Result<bool> {
    use wasmtime_wasi::p2::bindings::{cli, clocks, filesystem, io, random, sockets};
    use wasmtime_wasi_http::p2::bindings::http;
    link! {
        instance, interface,
        cli(WasiCli, Guest::cli): environment, exit, stderr, stdin, stdout, terminal_input, terminal_output,
            terminal_stderr, terminal_stdin, terminal_stdout;
        clocks(WasiClocks, Guest::clocks): monotonic_clock, wall_clock;
        filesystem(WasiFilesystem, Guest::filesystem): preopens, types;
        http(WasiHttp, Guest::http): outgoing_handler, types(&Default::default());
        io(HasSelf<ResourceTable>, |guest| guest.ctx().table): error, poll, streams;
        random(WasiRandom, Guest::random): insecure, insecure_seed, random;
        sockets(WasiSockets, Guest::sockets): instance_network, ip_name_lookup, network(&Default::default()), tcp,
            tcp_create_socket, udp, udp_create_socket;
    }
}

pub fn link_p3(instance: &mut Instance, interface: &str) -> Result<bool> {
    use wasmtime_wasi::p3::bindings::{cli, clocks, filesystem, random, sockets};
    use wasmtime_wasi_http::p3::bindings::http;
    link! {
        instance, interface,
        cli(WasiCli, Guest::cli): environment, exit, stderr, stdin, stdout, terminal_input, terminal_output,
            terminal_stderr, terminal_stdin, terminal_stdout;
        clocks(WasiClocks, Guest::clocks): monotonic_clock, system_clock;
        filesystem(WasiFilesystem, Guest::filesystem): preopens, types;
        http(WasiHttp, Guest::http): client, types;
        random(WasiRandom, Guest::random): insecure, insecure_seed, random;
        sockets(WasiSockets, Guest::sockets): ip_name_lookup, types;
    }
}
