#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""failing_peers.py PORT MARKER

A proxy, a registry, a token server and a source of static pods for the test "credential-markers". They fail in the way
that the path names, and hand out URLs and tokens with the marker. They print each request, with its login decoded.
"""

import base64
import http.server
import itertools
import json
import sys

PORT, MARKER = int(sys.argv[1]), sys.argv[2]
SIGNED = f"http://store:{MARKER}-location@127.0.0.1:{{}}?signature={MARKER}-signature"
REDIRECTS = {
    "to-error": SIGNED.format(f"{PORT}/status/418"),
    "to-denied": SIGNED.format(f"{PORT}/status/403"),
    "to-missing": SIGNED.format(f"{PORT}/status/404"),
    "to-nobody": SIGNED.format("9/closed"),
    "to-invalid": SIGNED.format("port/invalid"),
    "to-itself": SIGNED.format(f"{PORT}/v2/to-itself/manifests/1"),
}
REALMS = {
    "token-refused": SIGNED.format(f"{PORT}/status/400"),
    "token-unreachable": SIGNED.format("9/closed"),
    "token-invalid": SIGNED.format(f"{PORT}/token").replace("http", "ftp"),
    "token-damaged": SIGNED.format(f"{PORT}/damaged-token"),
    "token-useless": SIGNED.format(f"{PORT}/token"),
}
POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "from-url"}, "spec": {"containers": [{"name": "c"}]}}
STATIC_PODS = itertools.cycle([(500, ""), (200, "[no pod"), (200, json.dumps(POD)), (302, "")])


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def reply(self, status, body="", **headers):
        logins = [value.removeprefix("Basic ") for value in self.headers.values() if value.startswith("Basic ")]
        print(self.path, self.headers.values(), [base64.b64decode(login) for login in logins], flush=True)
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body.encode())

    def do_CONNECT(self):
        self.reply(407)

    def do_GET(self):
        _, first, second, *_ = self.path.partition("?")[0].split("/") + [""]
        if first == "static":
            self.reply(*next(STATIC_PODS), Location=REDIRECTS["to-nobody"])
        elif first == "status":
            self.reply(int(second))
        elif first == "token":
            self.reply(200, json.dumps({"token": f"{MARKER}-bearer"}))
        elif first == "damaged-token":
            self.reply(200, f'{{"token": {MARKER}-damaged')
        elif second in REDIRECTS:
            self.reply(307, Location=REDIRECTS[second])
        elif second in REALMS:
            self.reply(401, WWW_Authenticate=f'Bearer realm="{REALMS[second]}"')
        else:
            self.reply(401, WWW_Authenticate='Basic realm="registry"')

    do_POST = do_GET


http.server.ThreadingHTTPServer.request_queue_size = 64
http.server.ThreadingHTTPServer(("", PORT), Handler).serve_forever()
