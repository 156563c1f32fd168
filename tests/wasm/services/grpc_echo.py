# SPDX-License-Identifier: Apache-2.0
"""grpc_echo.py ADDRESS: a server of gRPC's own library, whose method /test.Echo/Shout returns each message in capitals.

Port 50051 has no TLS, and 50052 has peer.crt. Each call ends with the status NOT_FOUND and a trailer.
"""

import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc


def shout(messages: Iterator[bytes], context: grpc.ServicerContext) -> Iterator[bytes]:
    print("call from", context.peer(), flush=True)
    for message in messages:
        yield message.upper()
    context.set_trailing_metadata([("x-mood", "loud")])
    context.set_code(grpc.StatusCode.NOT_FOUND)


def main() -> None:
    handler = grpc.method_handlers_generic_handler("test.Echo", {"Shout": grpc.stream_stream_rpc_method_handler(shout)})
    server = grpc.server(ThreadPoolExecutor(8), [handler])
    identity = (Path("peer.key").read_bytes(), Path("peer.crt").read_bytes())
    server.add_insecure_port(f"{sys.argv[1]}:50051")
    server.add_secure_port(f"{sys.argv[1]}:50052", grpc.ssl_server_credentials([identity]))
    server.start()
    print("listening", flush=True)
    server.wait_for_termination()


main()
