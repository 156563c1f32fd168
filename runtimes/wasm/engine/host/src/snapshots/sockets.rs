// SPDX-License-Identifier: Apache-2.0
//! The functions of 2023 for sockets that differ from WASI 0.2. All traffic passes wasmtime's address checks.
use super::{Instance, borrow, catch, define};
use std::cell::Cell;
use wasmtime::Result;
use wasmtime::component::{Resource, ResourceTable, ResourceTableError, ResourceType};
use wasmtime_wasi::p2::bindings::sockets::ip_name_lookup::{Host as _, HostResolveAddressStream, ResolveAddressStream};
use wasmtime_wasi::p2::bindings::sockets::network::{ErrorCode, IpAddress, IpAddressFamily, IpSocketAddress};
use wasmtime_wasi::p2::bindings::sockets::tcp::HostTcpSocket;
use wasmtime_wasi::p2::bindings::sockets::udp::{
    HostIncomingDatagramStream, HostOutgoingDatagramStream, HostUdpSocket, IncomingDatagram as Datagram,
    IncomingDatagramStream, OutgoingDatagram, OutgoingDatagramStream,
};
use wasmtime_wasi::p2::{Network, SocketResult, TcpSocket, UdpSocket};
use wasmtime_wasi::sockets::{WasiSocketsCtxView as Sockets, WasiSocketsView};

type Udp = Resource<UdpSocket>;
type TableResult<T> = Result<T, ResourceTableError>;

/// State that a snapshot adds to one of wasmtime's resources. It is a child of that resource in the table.
struct Extension<T> {
    index: u32,
    state: T,
}

impl<T: Send + 'static> Extension<T> {
    fn attach<P: 'static>(table: &mut ResourceTable, parent: &Resource<P>, state: T) -> TableResult<()> {
        let child = table.push_child(Extension { index: 0, state }, parent)?;
        table.get_mut(&child)?.index = child.rep();
        Ok(())
    }

    fn find<'a, P: 'static>(table: &'a ResourceTable, parent: &Resource<P>) -> TableResult<Option<&'a Self>> {
        Ok(table.iter_children(parent)?.find_map(|child| child.downcast_ref()))
    }

    fn detach<P: 'static>(table: &mut ResourceTable, parent: &Resource<P>) -> TableResult<Option<T>> {
        let Some(&Extension { index, .. }) = Self::find(table, parent)? else { return Ok(None) };
        Ok(Some(table.delete(Resource::<Self>::new_own(index))?.state))
    }
}

/// Defines the getter and the setter of a boolean option that WASI 0.2 does not have.
fn refuse_option<S: 'static>(instance: &mut Instance, resource: &str, option: &str) -> Result<()> {
    let (getter, setter) = (format!("[method]{resource}.{option}"), format!("[method]{resource}.set-{option}"));
    define(instance, &getter, |_, _: (Resource<S>,)| Ok(Err::<bool, _>(ErrorCode::NotSupported)))?;
    define(instance, &setter, |_, _: (Resource<S>, bool)| Ok(Err::<(), _>(ErrorCode::NotSupported)))
}

pub fn november_tcp(instance: &mut Instance) -> Result<()> {
    refuse_option::<TcpSocket>(instance, "tcp-socket", "ipv6-only")
}

pub fn november_udp(instance: &mut Instance) -> Result<()> {
    refuse_option::<UdpSocket>(instance, "udp-socket", "ipv6-only")
}

pub fn october_tcp(instance: &mut Instance) -> Result<()> {
    november_tcp(instance)?;
    refuse_option::<TcpSocket>(instance, "tcp-socket", "no-delay")?;
    define(instance, "[method]tcp-socket.keep-alive", |guest, (socket,)| {
        catch(guest.sockets().keep_alive_enabled(socket))
    })?;
    define(instance, "[method]tcp-socket.set-keep-alive", |guest, (socket, enabled)| {
        catch(guest.sockets().set_keep_alive_enabled(socket, enabled))
    })?;
    define(instance, "[method]tcp-socket.unicast-hop-limit", |guest, (socket,)| {
        catch(guest.sockets().hop_limit(socket))
    })?;
    define(instance, "[method]tcp-socket.set-unicast-hop-limit", |guest, (socket, limit)| {
        catch(guest.sockets().set_hop_limit(socket, limit))
    })
}

pub fn october_lookup(instance: &mut Instance) -> Result<()> {
    // The resolver never considers an address unavailable, so `include-unavailable` makes no difference.
    define(instance, "resolve-addresses", |guest, (network, name, family, _): (_, _, _, bool)| {
        let stream = catch(guest.sockets().resolve_addresses(network, name))?;
        if let (Ok(stream), Some(family)) = (&stream, family) {
            Extension::<IpAddressFamily>::attach(guest.sockets().table, stream, family)?;
        }
        Ok(stream)
    })?;
    define(instance, "[method]resolve-address-stream.resolve-next-address", |guest, (stream,)| {
        catch(next_address(guest.sockets(), stream))
    })?;
    instance.resource("resolve-address-stream", ResourceType::host::<ResolveAddressStream>(), |mut store, index| {
        let (mut sockets, stream) = (store.data_mut().sockets(), Resource::new_own(index));
        Extension::<IpAddressFamily>::detach(sockets.table, &stream)?;
        HostResolveAddressStream::drop(&mut sockets, stream)
    })
}

fn next_address(mut sockets: Sockets, stream: Resource<ResolveAddressStream>) -> SocketResult<Option<IpAddress>> {
    let family = Extension::<IpAddressFamily>::find(sockets.table, &stream)?.map(|family| family.state);
    loop {
        match (sockets.resolve_next_address(borrow(&stream))?, family) {
            (Some(IpAddress::Ipv4(_)), Some(IpAddressFamily::Ipv6)) => (),
            (Some(IpAddress::Ipv6(_)), Some(IpAddressFamily::Ipv4)) => (),
            (address, _) => return Ok(address),
        }
    }
}

/// The streams through which a UDP socket of October 2023 sends and receives. They are opened once, on first use.
struct Streams {
    incoming: Resource<IncomingDatagramStream>,
    outgoing: Resource<OutgoingDatagramStream>,
    connecting: Cell<bool>,
}

pub fn october_udp(instance: &mut Instance) -> Result<()> {
    november_udp(instance)?;
    instance.func_wrap_async(
        "[method]udp-socket.start-connect",
        |mut store, params: (Udp, Resource<Network>, _)| {
            let (socket, _, peer) = params;
            Box::new(
                async move { Ok((catch(open_streams(&mut store.data_mut().sockets(), &socket, Some(peer)).await)?,)) },
            )
        },
    )?;
    define(instance, "[method]udp-socket.finish-connect", |guest, (socket,): (Udp,)| {
        let streams = Extension::<Streams>::find(guest.sockets().table, &socket)?;
        let connecting = streams.is_some_and(|streams| streams.state.connecting.take());
        Ok(if connecting { Ok(()) } else { Err(ErrorCode::NotInProgress) })
    })?;
    instance.func_wrap_async("[method]udp-socket.receive", |mut store, (socket, limit)| {
        Box::new(async move { Ok((catch(receive(store.data_mut().sockets(), socket, limit).await)?,)) })
    })?;
    instance.func_wrap_async("[method]udp-socket.send", |mut store, (socket, datagrams)| {
        Box::new(async move { Ok((catch(send(store.data_mut().sockets(), socket, datagrams).await)?,)) })
    })?;
    instance.resource_async("udp-socket", ResourceType::host::<UdpSocket>(), |mut store, index| {
        Box::new(async move {
            let (mut sockets, socket) = (store.data_mut().sockets(), Udp::new_own(index));
            if let Some(streams) = Extension::<Streams>::detach(sockets.table, &socket)? {
                HostIncomingDatagramStream::drop(&mut sockets, streams.incoming)?;
                HostOutgoingDatagramStream::drop(&mut sockets, streams.outgoing).await?;
            }
            HostUdpSocket::drop(&mut sockets, socket)
        })
    })
}

async fn open_streams(sockets: &mut Sockets<'_>, socket: &Udp, peer: Option<IpSocketAddress>) -> SocketResult<()> {
    if Extension::<Streams>::find(sockets.table, socket)?.is_some() {
        return Err(ErrorCode::InvalidState.into());
    }
    let (incoming, outgoing) = sockets.stream(borrow(socket), peer).await?;
    Ok(Extension::attach(sockets.table, socket, Streams { incoming, outgoing, connecting: peer.is_some().into() })?)
}

async fn streams(
    sockets: &mut Sockets<'_>, socket: &Udp,
) -> SocketResult<(Resource<IncomingDatagramStream>, Resource<OutgoingDatagramStream>)> {
    loop {
        if let Some(Extension { state, .. }) = Extension::<Streams>::find(sockets.table, socket)? {
            return Ok((borrow(&state.incoming), borrow(&state.outgoing)));
        }
        open_streams(sockets, socket, None).await?;
    }
}

/// Yields to the tasks that do the I/O. The socket's pollable is always ready, so a guest that retries never waits.
async fn would_block<T>() -> SocketResult<T> {
    tokio::task::yield_now().await;
    Err(ErrorCode::WouldBlock.into())
}

async fn receive(mut sockets: Sockets<'_>, socket: Udp, limit: u64) -> SocketResult<Vec<Datagram>> {
    let (incoming, _) = streams(&mut sockets, &socket).await?;
    let datagrams = sockets.receive(incoming, limit)?;
    if datagrams.is_empty() && limit > 0 { would_block().await } else { Ok(datagrams) }
}

async fn send(mut sockets: Sockets<'_>, socket: Udp, mut datagrams: Vec<Datagram>) -> SocketResult<u64> {
    let (_, outgoing) = streams(&mut sockets, &socket).await?;
    let permitted = sockets.check_send(borrow(&outgoing))?;
    if permitted == 0 && !datagrams.is_empty() {
        return would_block().await;
    }
    datagrams.truncate(permitted as usize);
    let convert = |Datagram { data, remote_address }| OutgoingDatagram { data, remote_address: Some(remote_address) };
    sockets.send(outgoing, datagrams.into_iter().map(convert).collect())
}
