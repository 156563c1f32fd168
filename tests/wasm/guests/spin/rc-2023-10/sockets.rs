// SPDX-License-Identifier: Apache-2.0
//! Socket operations on the pod's loopback interface.
use crate::{poll_one, text};
use spin_sdk::wit::wasi::sockets::instance_network::instance_network;
use spin_sdk::wit::wasi::sockets::ip_name_lookup::resolve_addresses;
use spin_sdk::wit::wasi::sockets::network::{ErrorCode, IpAddressFamily, IpSocketAddress, Ipv4SocketAddress};
use spin_sdk::wit::wasi::sockets::tcp_create_socket::create_tcp_socket;
use spin_sdk::wit::wasi::sockets::udp::{Datagram, UdpSocket};
use spin_sdk::wit::wasi::sockets::udp_create_socket::create_udp_socket;

const LOOPBACK: IpSocketAddress = IpSocketAddress::Ipv4(Ipv4SocketAddress { port: 0, address: (127, 0, 0, 1) });

pub fn tcp() -> String {
    let socket = create_tcp_socket(IpAddressFamily::Ipv4).unwrap();
    socket.set_keep_alive(true).unwrap();
    socket.set_unicast_hop_limit(7).unwrap();
    let refused = socket.set_no_delay(true).unwrap_err().name();
    format!("{} {} {refused}", socket.keep_alive().unwrap(), socket.unicast_hop_limit().unwrap())
}

/// Sends a datagram from a connected socket to an unconnected one, and back.
pub fn udp() -> String {
    let network = instance_network();
    let [client, server] = [(); 2].map(|()| {
        let socket = create_udp_socket(IpAddressFamily::Ipv4).unwrap();
        socket.start_bind(&network, LOOPBACK).and_then(|()| socket.finish_bind()).unwrap();
        socket
    });
    let remote_address = server.local_address().unwrap();
    client.start_connect(&network, remote_address).and_then(|()| client.finish_connect()).unwrap();
    let errors = [server.receive(1).map(drop), client.finish_connect(), server.start_connect(&network, remote_address)];
    client.send(&[Datagram { data: b"ping".into(), remote_address }]).unwrap();
    server.send(&receive(&server)).unwrap();
    format!("{} {}", text(&receive(&client)[0].data), errors.map(|error| error.unwrap_err().name()).join(" "))
}

fn receive(socket: &UdpSocket) -> Vec<Datagram> {
    loop {
        match socket.receive(1) {
            Err(ErrorCode::WouldBlock) => poll_one(&socket.subscribe()),
            datagrams => return datagrams.unwrap(),
        }
    }
}

/// Reports whether the name has any address, an IPv4 address, and an IPv6 address.
pub fn lookup(name: &str) -> String {
    let found = [None, Some(IpAddressFamily::Ipv4), Some(IpAddressFamily::Ipv6)].map(|family| {
        let stream = resolve_addresses(&instance_network(), name, family, false).unwrap();
        poll_one(&stream.subscribe());
        stream.resolve_next_address().unwrap().is_some()
    });
    format!("{found:?}")
}
