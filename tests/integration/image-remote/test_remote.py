#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""test_remote.py IMAGE-TOOL OARSMAN-UNPACK FETCH-TOOL [NAME...]

Tests mirrors, ranged downloads and containerd's content store against real and
faulty registries, in a network namespace that has only the loopback device.
"""

import base64
import json
import os
import pathlib
import re
import select
import shutil
import socket
import ssl
import struct
import subprocess
import sys
import threading
import time
import urllib.parse

sys.dont_write_bytecode = True
HERE = os.path.dirname(os.path.realpath(__file__))
sys.path[:0] = [os.path.join(HERE, "../image"), os.path.join(HERE, "../../support")]
import mkimage
import test_images
from faulty_registry import Handler
from mkimage import Image, Layer
from remote_case import MIB, Case
from testkit.system import skip, unittest_main, wait_for

DOWN = "127.0.0.1:9"  # Nothing listens here in the test's namespace.
EC_KEY = ("ec", "-pkeyopt", "ec_paramgen_curve:P-256")


def basic(user):
    return "Basic " + base64.b64encode(user.encode()).decode()


def targets(registry, part=""):
    return [f"{request['method']} {request['target']}" for request in registry.asked_for(part)]


class Mirrors(Case):
    def test_kinds_local_registry_recipe(self):
        address = self.registry()
        self.push(address, "x", self.image)
        self.assertIn("refused", self.failed_pull("localhost:5001/x:1"))
        self.write("localhost:5001/hosts.toml", f'[host."http://{address}"]\n')
        self.assertIn("localhost:5001/x:1", self.pull("localhost:5001/x:1").images()[0]["names"])

    def test_spegels_file_with_a_peer_that_does_not_accept_connections(self):
        mirror = self.host()
        with socket.create_server(("127.0.0.1", 0), backlog=0) as stuck, socket.create_connection(stuck.getsockname()):
            stuck_address = f"127.0.0.1:{stuck.getsockname()[1]}"
            table = (
                "[host.'http://{0}']\ncapabilities = ['pull', 'resolve']\ndial_timeout = '200ms'\n"
                "[host.'http://{0}'.header]\nAuthorization = 'Basic eDp5'\n\n"
            )
            self.write("_default/hosts.toml", table.format(stuck_address) + table.format(mirror.address))
            self.pull("docker.io/library/x:1")
            self.assertEqual(targets(mirror, "manifests"), ["GET /v2/library/x/manifests/1?ns=docker.io"])
            self.assertEqual({request["Authorization"] for request in mirror.asked_for("")}, {"Basic eDp5"})
            self.assertIn("no connection after 200 ms", self.failed_pull(f"{DOWN}/x:2"))

    def test_the_dial_timeout_does_not_limit_the_response(self):
        mirror = self.host()
        mirror.faults["1"] = lambda request, content: (time.sleep(0.6), request.serve(content))
        self.write("_default/hosts.toml", f"server = 'http://{mirror.address}'\ndial_timeout = '200ms'")
        self.manifest("r.example/x:1")

    def test_the_first_directory_that_exists_is_used_alone(self):
        second_root = os.path.join(self.dir, "docker")
        mirror = self.host()
        for index, name in enumerate((f"{second_root}/r.example:444", "_default", "r.example:444", "r.example_444_")):
            self.write(f"{name}/hosts.toml", f'server = "http://{mirror.address}/{index}"')
            self.manifest("r.example:444/x:1", "--hosts-dir", second_root)
            self.assertEqual(targets(mirror)[-1], f"GET /{index}/v2/x/manifests/1?ns=r.example%3A444")

    def test_each_request_goes_through_the_hosts_in_order(self):
        first, second, origin = self.host(), self.host(), self.host()
        self.mirrors(origin.address, first, second)
        for status in (403, 404, 500, 503):
            with self.subTest(status=status):
                first.faults = dict.fromkeys(("1", self.layer), first.answer(status, b""))
                second.faults = {self.layer: second.answer(status, b"")}
                self.pull(origin.image)
                self.assertEqual([len(one.asked_for("manifests")) for one in (first, second, origin)], [1, 1, 0])
                self.assertEqual([len(one.asked_for("blobs")) for one in (first, second, origin)], [2, 1, 1])
                self.assertEqual(targets(origin), [f"GET /v2/x/blobs/{self.layer}"])
                self.good("rm", origin.image)
                for one in (first, second, origin):
                    one.requests.clear()

    def test_a_mirror_that_is_down_leaves_other_connections_open(self):
        origin, ports = self.host(), set()
        origin.faults = dict.fromkeys(
            ("1", *self.blobs.content),
            lambda request, content: (ports.add(request.client_address[1]), request.serve(content)),
        )
        self.write("_default/hosts.toml", f'[host."http://{DOWN}"]')
        self.pull(origin.image)
        self.assertEqual(len(ports), 1)

    def test_a_refusal_by_a_redirect_target_names_that_target(self):
        origin, storage = self.host(), self.host()
        origin.faults["1"] = origin.answer(307, b"", {"Location": f"http://{storage.address}/a/b"})
        for status in (403, 404):
            storage.faults["b"] = storage.answer(status, b"")
            self.assertIn(f"(redirected to {storage.address}: {status})", self.failed_pull(origin.image))

    def test_wrong_content_is_reported_although_another_host_failed_first(self):
        origin = self.host()
        origin.faults[self.layer] = lambda request, content: request.serve(b"x" * len(content))
        self.write("_default/hosts.toml", f'[host."http://{DOWN}"]')
        self.assertRegex(self.failed_pull(origin.image), f"code=-74 .*{origin.address}: unexpected digest")

    def test_a_mirror_that_throttles_is_retried(self):
        mirror, statuses = self.host(), [429]
        mirror.faults["1"] = lambda request, content: (
            request.send(statuses.pop(), b"") if statuses else request.serve(content)
        )
        self.mirrors(DOWN, mirror)
        self.manifest(f"{DOWN}/x:1")

    def test_a_slow_host_gets_the_full_timeout(self):
        def slowly(request, content):
            time.sleep(0.8)  # This is longer than the first timeout, which is a tenth of the full one.
            request.serve(content)

        slow = self.host()
        slow.faults[self.layer] = slowly
        self.mirrors(DOWN, slow)
        for image in (slow.image, f"{DOWN}/x:1"):
            self.pull(image, "--timeout", "6000")
            self.good("rm", image)
        slow.faults[self.layer] = slow.hang_after(0)
        self.assertIn("images.progressTimeout", self.bad("--timeout", "1000", "pull", slow.image))

    def test_a_silent_mirror_is_passed_over_after_one_request(self):
        silent, origin = self.host(), self.host()
        silent.faults[self.layer] = silent.hang_after(0)
        self.mirrors(origin.address, silent)
        self.pull(origin.image, "--timeout", "6000")
        self.assertEqual(len(silent.asked_for(self.layer)), 1)
        self.good("rm", origin.image)
        silent.requests.clear()
        silent.faults = dict.fromkeys(("1", *self.blobs.content), lambda request, content: silent.released.wait())
        self.pull(origin.image, "--timeout", "6000")
        self.assertEqual(len(silent.requests), 1)

    def test_a_mirror_without_resolve_serves_everything_but_the_tag(self):
        mirror, origin = self.host(), self.host()
        mirror.tags["1"] = Image([Layer().file("planted")]).build(self.blobs)["digest"]
        self.write("_default/hosts.toml", f'[host."http://{mirror.address}"]\ncapabilities = ["pull"]')
        self.assertIn(f"{origin.address}/x@{self.digest}", self.pull(origin.image).images()[0]["names"])
        self.assertEqual(targets(origin), ["HEAD /v2/x/manifests/1"])
        self.assertEqual(len(mirror.asked_for(f"manifests/{self.digest}")), 1)

    def test_a_rewrite_changes_the_repository_only_on_its_host(self):
        mirror, origin = self.host(), self.host()
        mirror.faults["1"] = mirror.answer(404, b"")
        self.write("_default/hosts.toml", f'[host."http://{mirror.address}".rewrite]\n"^y" = "z"\n"^(.*)" = "hub/$1"')
        self.manifest(f"{origin.address}/x:1")
        self.assertIn(" /v2/hub/x/manifests/1?ns=", targets(mirror)[0])
        self.assertIn(" /v2/x/manifests/1", targets(origin)[0])

    def test_a_server_keeps_the_node_from_the_registry(self):
        mirror, origin = self.host(), self.host()
        self.write("_default/hosts.toml", f'server = "http://{mirror.address}/v2/proxy"\noverride_path = true')
        self.assertIn(
            f"code=-2 every host failed: {mirror.address}/v2/proxy: ",
            self.manifest(f"{origin.address}/x:2", status=1).text,
        )
        self.assertTrue(targets(mirror)[0].startswith("GET /v2/proxy/x/manifests/2?ns="))
        self.write("_default/hosts.toml", f'server = "http://{mirror.address}"\ncapabilities = ["pull"]')
        self.assertIn('has the capabilities "pull" and "resolve"', self.failed_pull(origin.image))
        self.pull(f"{origin.address}/x@{self.digest}")
        self.assertEqual(origin.requests, [])

    def test_a_failed_pull_names_each_hosts_error(self):
        missing, broken, page = self.host(), self.host(), self.host()
        missing.tags.clear()
        broken.faults["1"] = broken.answer(502, b"")
        page.faults["1"] = page.answer(200, b"<html>", {"Content-Type": "text/html"})
        self.mirrors(DOWN, missing, broken, page)
        self.assertRegex(
            self.failed_pull(f"{DOWN}/x:1"),
            f"code=-11 .* {missing.address}: .*not found; {broken.address}: "
            f".*502 Bad Gateway; {page.address}: .*text/html; {DOWN}: .*refused",
        )

    def test_the_errors_of_many_hosts_fit_into_the_message(self):
        addresses = [f"127.0.0.{n}:9" for n in range(2, 12)]
        self.write("_default/hosts.toml", "".join(f'[host."http://{address}"]\n' for address in addresses))
        failed = self.failed_pull(f"{DOWN}/x@{self.digest}")
        self.assertEqual([address for address in (*addresses, DOWN) if f" {address}: " not in failed], [])

    def test_wrong_content_leads_to_the_next_host(self):
        first, second, origin = self.host(), self.host(), self.host()
        self.mirrors(origin.address, first, second)
        for mirror in (first, second):
            mirror.faults = dict.fromkeys(
                self.blobs.content, lambda request, content: request.serve(content[:-1] + b"!")
            )
        self.pull(f"{origin.address}/x@{self.digest}")
        self.assertEqual([len(one.asked_for("sha256:")) for one in (first, second, origin)], [3, 3, 3])
        self.good("rm", f"{origin.address}/x@{self.digest}")
        origin.faults[self.layer] = origin.answer(404, b"")
        self.assertRegex(
            self.failed_pull(origin.image),
            f"{first.address}: unexpected digest .*; {second.address}: "
            f"unexpected digest .*; {origin.address}: .*not found",
        )

    def test_a_broken_file_fails_the_pull_and_an_unknown_key_is_reported(self):
        origin = self.host()
        path = self.write("_default/hosts.toml", "\ufeff# A comment.\r\n\r\n[host.'http://m']\r\nskip_verify = yes\r\n")
        self.assertIn(f"{path}:4: expected a value", self.failed_pull(origin.image))
        self.write("_default/hosts.toml", "ca = 'missing.pem'")
        self.assertRegex(self.failed_pull(origin.image), "code=-22 .*_default/missing.pem")
        self.assertEqual(origin.requests, [])
        self.write("_default/hosts.toml", "\nskip-verify = true")
        self.assertEqual(
            self.manifest(origin.image).values("warning"),
            [f'{path}:2: "skip-verify" is ignored, because it is not a known key'],
        )


def credentials(users):
    auths = {key: {"username": user, "password": "secret"} for key, user in users.items()}
    return "--credentials", json.dumps({"auths": auths})


class Secrets(Case):
    def test_a_mirror_gets_its_own_credentials_first(self):
        mirror = self.registry("--bearer", "user:secret")
        self.push(mirror, "x", self.image, "user:secret")
        self.write("_default/hosts.toml", f'server = "http://{mirror}"')
        for users in ({mirror: "user", "r.example": "other"}, {mirror: "other", "r.example": "user"}):
            self.assertEqual(self.manifest("r.example/x:1", *credentials(users)).values("accepted"), ["user"])
        self.manifest("r.example/x:1", *credentials({f"{mirror}/y": "user", "other.example": "user"}), status=1)

    def test_a_mirrors_credentials_and_headers_reach_no_other_host(self):
        mirror, origin, storage = self.host(), self.host(), self.host()
        mirror.faults["1"] = mirror.answer(401, b"", {"WWW-Authenticate": 'Basic realm="r"'})

        def redirect(request, content):
            if "Authorization" not in request.headers:
                mirror.faults["1"](request, content)
            else:
                request.send(307, b"", {"Location": f"http://{storage.address}/elsewhere/{self.layer}"})

        mirror.faults[self.layer] = redirect
        origin.faults["1"] = lambda request, content: (
            request.serve(content) if "Authorization" in request.headers else mirror.faults["1"](request, content)
        )
        self.write("_default/hosts.toml", f'[host."http://{mirror.address}".header]\nx-key = ["a", "b"]')
        users = credentials({mirror.address: "mirror", origin.address: "origin"})
        self.assertEqual(self.manifest(origin.image, *users).values("accepted"), ["origin"])
        self.assertEqual(
            [request.get("Authorization") for request in mirror.asked_for("")],
            [None, basic("mirror:secret"), basic("origin:secret")],
        )
        self.assertEqual(
            [request.get("Authorization") for request in origin.asked_for("")], [None, basic("origin:secret")]
        )
        self.fetch(origin.image, self.layer, *users)
        self.assertEqual([request.get("Authorization") for request in storage.asked_for("")], [None])
        self.assertEqual(
            [{"x-key" in request for request in one.asked_for("")} for one in (mirror, origin, storage)],
            [{True}, {False}, {False}],
        )

    def test_a_mirror_that_rejects_foreign_credentials_is_used_anonymously_or_with_its_header(self):
        mirror, tokens = self.host(), self.host()
        challenge = {"WWW-Authenticate": f'Bearer realm="http://{tokens.address}/t/token"'}
        mirror.faults["1"] = lambda request, content: (
            request.serve(content)
            if request.headers.get("Authorization") == "Bearer t"
            else request.send(401, b"", challenge)
        )
        tokens.faults["token"] = lambda request, content: (
            request.send(403, b"") if "Authorization" in request.headers else request.send(200, b'{"token":"t"}')
        )
        self.write("_default/hosts.toml", f'server = "http://{mirror.address}"')
        self.assertEqual(
            self.manifest("r.example/x:1", *credentials({"r.example": "user"})).values("accepted"), ["anonymous"]
        )
        self.assertEqual(
            [request.get("Authorization") for request in tokens.asked_for("")], [basic("user:secret"), None]
        )

        tokens.faults["token"] = lambda request, content: (
            request.send(200, b'{"token":"t"}')
            if request.headers.get("Authorization") == "Basic eDp5"
            else request.send(403, b"")
        )
        self.manifest("r.example/x:1", status=1)
        self.write("_default/hosts.toml", f'server = "http://{mirror.address}"\nheader.Authorization = "Basic eDp5"')
        self.manifest("r.example/x:1")

    def test_the_next_credential_is_tried_after_any_failure(self):
        def guard(name, refusal):
            def fault(request, content):
                user = request.headers.get("Authorization")
                if not user:
                    request.send(401, b"", {"WWW-Authenticate": 'Basic realm="r"'})
                elif user != basic("good:secret") and request.path.endswith(name):
                    request.send(*refusal)
                else:
                    request.serve(content)

            return dict.fromkeys(("1", *self.blobs.content), fault)

        origin = self.host()
        users = ("-u", "first:secret", "-u", "second:secret")
        for name, *refusal in (
            ("/1", 404, b""),
            ("/1", 429, b"", {"Retry-After": "60"}),
            ("/1", 200, b"<html>"),
            (self.layer, 402, b""),
            (self.layer, 307, b"", {"Location": f"http://{self.host().address}/a/b"}),
        ):
            with self.subTest(name=name, refusal=refusal):
                origin.faults = guard(name, refusal)
                self.good("pull", origin.image, *users, "-u", "good:secret")
                self.good("rm", origin.image)
        self.assertIn("not found", self.bad("pull", origin.image, *users))

    def test_the_next_credential_is_tried_if_only_the_root_has_a_challenge(self):
        origin = self.host()
        origin.faults[""] = origin.answer(401, b"", {"WWW-Authenticate": 'Basic realm="r"'})
        origin.faults["1"] = lambda request, content: (
            request.serve(content)
            if request.headers.get("Authorization") == basic("good:secret")
            else request.send(404, b"")
        )
        self.good("pull", origin.image, "-u", "first:secret", "-u", "good:secret")

    def test_a_slow_mirror_keeps_its_credential_for_the_full_timeout(self):
        def guarded(request, content):
            if "Authorization" not in request.headers:
                request.send(401, b"", {"WWW-Authenticate": 'Basic realm="r"'})
                return
            if self.layer in request.path and len(mirror.asked_for(self.layer)) == 1:
                mirror.released.wait()
            request.serve(content)

        mirror, origin = self.host(), self.host()
        mirror.faults = dict.fromkeys(("1", *self.blobs.content), guarded)
        origin.faults[self.layer] = origin.answer(404, b"")
        self.mirrors(origin.address, mirror)
        self.good("--hosts-dir", self.hosts_dir, "--timeout", "6000", "pull", origin.image, "-u", "user:secret")

    def test_credentials_that_were_not_needed_are_not_reported(self):
        origin = self.host()
        self.assertEqual(
            self.manifest(origin.image, *credentials({origin.address: "user"})).values("accepted"), ["anonymous"]
        )

    def test_redirects_are_limited_and_errors_show_no_signature(self):
        origin = self.host()
        origin.faults["1"] = origin.answer(302, b"", {"Location": "1?signature=secret"})
        self.assertIn("manifests/1: stopped after 10 redirects", self.manifest(origin.image, status=1).text)
        origin.faults["1"] = origin.answer(302, b"", {"Location": "2?signature=top secret"})
        origin.faults["2"] = origin.answer(410, b"")
        self.assertIn("manifests/2: 410", self.manifest(origin.image, status=1).text)


class Tokens(Case):
    def guarded_host(self, serve_blob, parameters=""):
        """Starts a registry whose tokens are valid for one request."""
        origin, valid = self.host(), []
        challenge = {"WWW-Authenticate": f'Bearer realm="http://{origin.address}/t/token"{parameters}'}

        def token(request, content):
            valid.append(f"t{len(origin.asked_for('/token'))}")
            request.send(200, mkimage.to_json({"token": valid[-1]}))

        def guarded(request, content):
            with origin.lock:
                accepted = valid and request.headers.get("Authorization") == f"Bearer {valid[-1]}" and valid.pop()
            if not accepted:
                request.send(401, b"", challenge)
            else:
                request.serve(content) if "manifests" in request.path else serve_blob(request, content)

        origin.faults = {**dict.fromkeys(("1", *self.blobs.content), guarded), "token": token}
        return origin

    def test_tokens_are_renewed_although_every_blob_is_redirected(self):
        storage = self.host()
        origin = self.guarded_host(storage.redirect_to(storage))
        self.pull(origin.image)
        self.assertEqual(len(origin.asked_for("/token")), 3)

    def test_an_unreachable_token_server_does_not_use_up_the_credential(self):
        origin = self.guarded_host(lambda request, content: request.serve(content))
        layer = self.layer
        faults = [origin.answer(401, b"", {"WWW-Authenticate": f'Bearer realm="http://{DOWN}/t/token"'})]
        guarded = origin.faults[layer]
        origin.faults[layer] = lambda request, content: (faults.pop() if faults else guarded)(request, content)
        self.fetch(origin.image, layer)

    def token_targets(self, origin):
        return [urllib.parse.unquote(target) for target in targets(origin, "/token")]

    def test_the_repositorys_scope_is_added_if_the_challenge_lacks_it(self):
        for scope, added in (
            ("repository:user/image:pull", "&scope=repository:x:pull"),
            ("repository:x:pull", ""),
            ("repository:cache/x:pull,push", ""),
        ):
            with self.subTest(scope=scope):
                origin = self.guarded_host(None, f',scope="{scope}"')
                self.manifest(origin.image)
                self.assertEqual(self.token_targets(origin), [f"GET /t/token?scope={scope}{added}"])

    def test_a_token_server_may_redirect_and_only_its_own_host_gets_secrets(self):
        origin, other = self.guarded_host(None), self.host()
        other.faults["issue"] = origin.faults["token"]
        origin.faults["token"] = origin.answer(301, b"", {"Location": "/t/moved"})
        origin.faults["moved"] = origin.answer(307, b"", {"Location": f"http://{other.address}/t/issue"})
        self.write("_default/hosts.toml", f'server = "http://{origin.address}"\nheader.x-key = "k"')
        self.manifest("r.example/x:1", *credentials({"r.example": "user"}))
        self.assertEqual(
            [(one.get("Authorization"), one.get("x-key")) for host in (origin, other) for one in host.asked_for("/t/")],
            [(basic("user:secret"), "k"), (basic("user:secret"), "k"), (None, None)],
        )
        origin.faults["moved"] = origin.faults["token"]
        self.assertIn("token request", self.manifest("r.example/x:1", status=1).text)


class Tls(Case):
    def certificate(self, name, address="127.0.0.1", key_usage=None, new_key=EC_KEY, dns_name=None):
        """Creates a self-signed NAME.cert and NAME.key."""
        cert, key = (os.path.join(self.dir, f"{name}.{suffix}") for suffix in ("cert", "key"))
        subprocess.run(
            [
                "openssl",
                "req",
                "-x509",
                "-newkey",
                # OpenSSL's server does not use an EC key against its key usage.
                *(("rsa:2048", "-addext", f"keyUsage={key_usage}") if key_usage else new_key),
                "-nodes",
                "-subj",
                f"/CN={name}",
                "-days",
                "2",
                "-addext",
                f"subjectAltName=DNS:{dns_name}" if dns_name else f"subjectAltName=IP:{address}",
                "-keyout",
                key,
                "-out",
                cert,
            ],
            check=True,
            capture_output=True,
        )
        return cert, key

    def tls_host(self, pair, client_ca=None, client_mode=ssl.CERT_REQUIRED, version=ssl.TLSVersion.TLSv1_3):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.maximum_version = version
        context.load_cert_chain(*pair)
        if client_ca:
            context.verify_mode = client_mode
            context.load_verify_locations(client_ca)
        return self.host(tls=context)

    def trust_system_wide(self, cert):
        """Replaces the system's CAs in the test's own mount namespace."""
        directory = os.path.join(self.dir, "system")
        os.mkdir(directory)
        shutil.copy(cert, os.path.join(directory, "ca-certificates.crt"))
        subprocess.run(["mount", "--bind", directory, "/etc/ssl/certs"], check=True)
        self.addCleanup(subprocess.run, ["umount", "/etc/ssl/certs"], check=True)

    def test_a_cut_handshake_is_repeated_and_costs_no_bytes(self):
        def verify_request(connection, _):
            is_cut = cuts.pop(0) if cuts else False
            if not is_cut:
                return True
            os.read(connection.fileno(), 65536)
            return False

        pair = self.certificate("server")
        origin = self.tls_host(pair)
        self.write("_default/hosts.toml", f'server = "https://{origin.address}"\nca = "{pair[0]}"')
        digest = self.blob(3 * MIB)
        cuts = [True, False, True, True]
        origin.server.verify_request = verify_request
        origin.faults[digest] = origin.cut_after(2 * MIB)
        self.fetch("r.test/x:1", digest)
        self.assertEqual([request.get("Range") for request in origin.asked_for(digest)], [None, f"bytes={2 * MIB}-"])

    def test_a_real_mirror_with_a_relative_ca_or_skip_verify(self):
        pair = self.certificate("server")
        self.push(self.registry(name="mirror"), "x", self.image)
        subprocess.run(
            [os.path.join(test_images.SUPPORT, "registry"), "stop", os.path.join(self.dir, "mirror")], check=True
        )
        address = subprocess.run(
            [os.path.join(test_images.SUPPORT, "registry"), "start", os.path.join(self.dir, "mirror"), "--tls", *pair],
            check=True,
            capture_output=True,
            text=True,
        ).stdout.strip()
        self.write("_default/hosts.toml", f'server = "{address}"')
        self.assertIn("unknown authority", self.failed_pull("r.example/x:1"))
        for text in (
            f'server = "{address}"\nca = "../../server.cert"',
            f'server = "{address}"\nskip_verify = true',
            f'server = "http://{address}"\nskip_verify = true',
        ):
            self.write("_default/hosts.toml", text)
            self.pull("r.example/x:1")

    def test_an_http_host_with_tls_settings_falls_back_to_http(self):
        self.write("_default/hosts.toml", f'server = "http://{self.host().address}"\nskip_verify = true')
        self.pull("r.example/x:1")

    def test_a_ca_is_added_to_the_systems_but_certs_dir_replaces_them(self):
        public, private = self.certificate("public"), self.certificate("private")
        self.trust_system_wide(public[0])
        origin = self.tls_host(public)
        with open(private[0], "rb") as source:
            self.write(f"{origin.address}/ca.crt", source.read())
        self.manifest(origin.image)
        self.assertIn("unknown authority", self.manifest(origin.image, "--certs-dir", self.hosts_dir, status=1).text)

    def test_a_change_of_the_systems_cas_applies_to_the_next_pull(self):
        def rotate(request, content):
            shutil.copy(new[0], bundle)
            request.serve(content)

        old, new = self.certificate("old"), self.certificate("new")
        before, after = self.tls_host(old), self.tls_host(new)
        bundle = shutil.copy(old[0], os.path.join(self.dir, "bundle.pem"))
        before.faults["1"] = rotate
        self.assertIn("unknown authority", self.bad("pull", after.image, env={"SSL_CERT_FILE": bundle}))
        self.good("pull", before.image, "then", "pull", after.image, env={"SSL_CERT_FILE": bundle})

    def test_a_proxy_with_a_login_and_with_or_without_tls(self):
        def tunnel(request):
            """It collects what the registry sends, so that the session tickets and the response share a record."""
            request.note()
            request.send_response(200)
            request.end_headers()
            request.close_connection = True
            with socket.create_connection(origin.server.server_address) as server:
                other = {server: request.connection, request.connection: server}
                while True:
                    for source in select.select(list(other), [], [])[0]:
                        if source is server:
                            time.sleep(0.2)
                        data = source.recv(MIB)
                        if not data:
                            return
                        other[source].sendall(data)

        pairs = self.certificate("origin", dns_name="registry.test"), self.certificate("proxy")
        bundle = self.write("bundle.pem", "".join(pathlib.Path(cert).read_text() for cert, _ in pairs))
        origin = self.tls_host(pairs[0])
        origin.server.socket.context.num_tickets = 4
        for scheme, proxy in (("http", self.host()), ("https", self.tls_host(pairs[1]))):
            with self.subTest(scheme=scheme):
                proxy.server.RequestHandlerClass = type("Proxy", (Handler,), {"do_CONNECT": tunnel})
                env = {"HTTPS_PROXY": f"{scheme}://u:p@{proxy.address}", "NO_PROXY": "x.test", "SSL_CERT_FILE": bundle}
                self.good("pull", "registry.test/x:1", "then", "rm", "registry.test/x:1", env=env)
                self.assertEqual(set(targets(proxy)), {"CONNECT registry.test:443"})
                self.assertEqual(proxy.asked_for("")[0]["Proxy-Authorization"], basic("u:p"))

    def test_the_objection_of_the_configured_ca_is_reported(self):
        pair = self.certificate("server", address="127.0.0.2")
        self.write("_default/hosts.toml", f'server = "{self.tls_host(pair).address}"\nca = "{pair[0]}"')
        self.assertIn("certificate is valid for 127.0.0.2", self.manifest("r.example/x:1", status=1).text)

    def test_client_certificates(self):
        server, client, other = (self.certificate(name) for name in ("server", "client", "other"))
        origin = self.tls_host(server, client[0])
        head = f'server = "{origin.address}"\nca = "{server[0]}"\n'
        self.write("_default/hosts.toml", head + f"client = {[list(other), list(client)]}")
        self.pull("r.example/x:1")
        with open(client[0], "rb") as cert, open(client[1], "rb") as key:
            self.write("_default/both.pem", key.read() + cert.read())
        self.write("_default/hosts.toml", head + 'client = "both.pem"')
        self.manifest("r.example/x:1")
        self.write("_default/hosts.toml", head + f"client = {[[client[0], other[1]]]}")
        self.assertIn(f"{client[0]}: client certificate and key", self.manifest("r.example/x:1", status=1).text)
        self.write("_default/hosts.toml", head + f'client = "{client[0]}"')
        self.assertIn(f"{client[0]} contains no private key", self.manifest("r.example/x:1", status=1).text)

    def test_an_oversized_key_is_refused_as_in_go(self):
        pair = self.certificate("server", new_key=("rsa:2048", "-pkeyopt", f"rsa_keygen_pubexp:{2**40 + 1}"))
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            with self.subTest(version=version):
                origin = self.tls_host(pair, version=version)
                self.write("_default/hosts.toml", f'server = "{origin.address}"\nskip_verify = true')
                self.assertIn("certificate type", self.manifest("r.example/x:1", status=1).text)

    def test_dockers_certificate_files(self):
        server, client = self.certificate("server"), self.certificate("client")
        origin = self.tls_host(server, client[0])
        directory = os.path.dirname(self.write(f"{origin.address}/hosts.toml", ""))
        for source, name in ((server[0], "any.crt"), (client[0], "me.cert"), (client[1], "me.key")):
            shutil.copy(source, os.path.join(directory, name))
        self.pull(origin.image)

    def test_a_redirect_keeps_the_ca_but_not_the_client_certificate(self):
        server, client = self.certificate("server"), self.certificate("client")
        mirror, storage = self.tls_host(server, client[0]), self.tls_host(server, client[0], ssl.CERT_OPTIONAL)
        presented = []
        storage.faults["1"] = lambda request, content: (
            presented.append(request.connection.getpeercert()),
            request.serve(content),
        )
        mirror.faults["1"] = mirror.answer(307, b"", {"Location": f"https://{storage.address}/v2/x/manifests/1"})
        self.write("_default/hosts.toml", f'server = "{mirror.address}"\nca = "{server[0]}"\nclient = {[list(client)]}')
        self.manifest("r.example/x:1")
        self.assertEqual(presented, [None])
        mirror.faults["1"] = mirror.answer(307, b"", {"Location": f"http://{self.host().address}/v2/x/manifests/1"})
        self.assertIn("redirects from HTTPS to plain HTTP", self.manifest("r.example/x:1", status=1).text)

    def test_the_key_usage_of_a_server_is_ignored_as_in_go(self):
        pair = self.certificate("server", key_usage="keyEncipherment,keyCertSign")
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            with self.subTest(version=version):
                head = f'server = "{self.tls_host(pair, version=version).address}"\n'
                for trust in (f'ca = "{pair[0]}"', "skip_verify = true"):
                    self.write("_default/hosts.toml", head + trust)
                    self.manifest("r.example/x:1")
                self.write("_default/hosts.toml", head)
                self.assertIn("unknown authority", self.manifest("r.example/x:1", status=1).text)

    def test_a_server_may_renegotiate(self):
        cert, key = self.certificate("server")
        command = ["openssl", "s_server", "-accept", "127.0.0.1:4433", "-tls1_2", "-msg", "-cert", cert, "-key", key]
        server = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)

        def converse():
            for awaited, reply in (
                (rb"GET ", b"r\n"),
                (rb">>> .* Finished", b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"),
            ):
                if any(re.match(awaited, line) for line in server.stdout):
                    server.stdin.write(reply)

        self.assertIn(b"ACCEPT\n", server.stdout)
        threading.Thread(target=converse, daemon=True).start()
        self.write("_default/hosts.toml", f'server = "https://127.0.0.1:4433"\nca = "{cert}"')
        self.manifest("r.example/x:1")

    def guarded_tls_host(self, challenge):
        """Starts the server of r.example, with a header that must stay secret. It accepts any authorization."""
        pair = self.certificate("server")
        origin = self.tls_host(pair)
        origin.faults["1"] = lambda request, content: (
            request.serve(content)
            if "Authorization" in request.headers
            else request.send(401, b"", {"WWW-Authenticate": challenge})
        )
        self.write("_default/hosts.toml", f'server = "{origin.address}"\nca = "{pair[0]}"\nheader.x-key = "k"')
        return origin

    def assert_no_secrets(self, host):
        self.assertEqual({(one.get("Authorization"), one.get("x-key")) for one in host.asked_for("")}, {(None, None)})

    def test_a_blob_may_come_from_a_store_without_tls(self):
        origin, storage = self.guarded_tls_host('Basic realm="r"'), self.host()
        origin.faults[self.layer] = origin.redirect_to(storage)
        pull = ("--hosts-dir", self.hosts_dir, "pull", "r.example/x:1", "-u", "user:secret")
        self.good(*pull)
        self.good("rm", "r.example/x:1")
        origin.faults[self.layer] = origin.answer(307, b"", {"Location": f"http://{storage.address}/a/b"})
        challenge = {"WWW-Authenticate": f'Bearer realm="https://{origin.address}/t/token"'}
        storage.faults["b"] = storage.answer(401, b"", challenge)
        self.bad(*pull)
        self.assertEqual(origin.asked_for("/token"), [])
        self.assert_no_secrets(storage)

    def test_a_token_server_on_another_host_gets_the_client_certificate_but_its_redirect_does_not(self):
        def issue(request, content):
            presented.append(request.connection.getpeercert())
            request.send(200, b'{"token":"t"}')

        server, client, presented = self.certificate("server"), self.certificate("client"), []
        origin, tokens = self.tls_host(server, client[0]), self.tls_host(server, client[0])
        target = self.tls_host(server, client[0], ssl.CERT_OPTIONAL)
        challenge = {"WWW-Authenticate": f'Bearer realm="https://{tokens.address}/t/token"'}
        origin.faults["1"] = lambda request, content: (
            request.serve(content) if "Authorization" in request.headers else request.send(401, b"", challenge)
        )
        tokens.faults["token"] = tokens.answer(307, b"", {"Location": f"https://{target.address}/t/token"})
        target.faults["token"] = issue
        self.write("_default/hosts.toml", f'server = "{origin.address}"\nca = "{server[0]}"\nclient = {[list(client)]}')
        self.manifest("r.example/x:1")
        self.assertEqual(presented, [None])

        plain = self.host()
        tokens.faults["token"] = tokens.answer(307, b"", {"Location": f"http://{plain.address}/t/token"})
        self.assertIn("token request", self.manifest("r.example/x:1", status=1).text)
        self.assertEqual(plain.asked_for(""), [])

    def test_a_token_server_without_tls_is_used_anonymously(self):
        subprocess.run(["ip", "address", "replace", "192.0.2.1/32", "dev", "lo"], check=True)
        tokens = self.host("192.0.2.1")
        self.guarded_tls_host(f'Bearer realm="http://{tokens.address}/t/token"')
        tokens.faults["token"] = tokens.answer(200, b'{"token":"t"}')
        for options in ((), credentials({"r.example": "user"})):
            self.assertEqual(self.manifest("r.example/x:1", *options).values("accepted"), ["anonymous"])
        tokens.faults["token"] = tokens.answer(403, b"")
        self.assertIn("no credential is sent to the token server", self.manifest("r.example/x:1", status=1).text)
        self.assert_no_secrets(tokens)


def ranges(registry):
    return [request.get("Range") for request in registry.asked_for("sha256:")]


def has_pieces(registry):
    return not all(one.endswith("-") for one in ranges(registry))


def is_piece(request):
    return not request.headers.get("Range", "-").endswith("-")


class Downloads(Case):
    def setUp(self):
        super().setUp()
        self.large = self.blob(30 * MIB + 12345)
        self.origin = self.host()

    def test_a_download_outlasts_an_outage_of_a_mirror(self):
        image = Image([Layer("none").file("a", os.urandom(3 * MIB))])
        self.origin.tags["1"] = image.build(self.blobs)["digest"]
        layer = json.loads(self.blobs.content[self.origin.tags["1"]])["layers"][0]["digest"]
        upstream = self.host()
        upstream.faults[layer] = upstream.answer(404, b"")
        self.mirrors(upstream.address, self.origin)
        faults = []
        self.origin.faults[layer] = lambda request, content: (
            faults.pop(0)(request, content) if faults else request.serve(content)
        )
        cut, unavailable = self.origin.cut_after(2 * MIB, times=2), self.origin.answer(503, b"")
        faults[:] = [cut, unavailable, unavailable]
        self.pull(upstream.image)
        self.assertEqual(self.origin.asked_for(layer)[-1]["Range"], f"bytes={2 * MIB}-")
        self.good("rm", upstream.image)
        faults[:] = [cut, *[unavailable] * 100]
        failed = self.bad("--hosts-dir", self.hosts_dir, "--timeout", "2000", "pull", upstream.image)
        self.assertIn("no progress within images.progressTimeout", failed)

    def serve_slowly(self, request, content):
        """Makes the network the bottleneck on any machine: until the client has requested a piece, the response stays
        below 60 MB/s and close to the consumer and to the thread that hashes."""
        status, body, headers = request.requested_part(content)
        received = self.readers[self.large].received
        request.send(status, b"", headers, claimed=len(body))
        for offset in range(0, len(body), MIB // 4):
            request.wfile.write(body[offset : offset + MIB // 4])
            while not has_pieces(request.server.registry):
                time.sleep(0.004)
                if (len(received) >= offset - MIB // 4 and not self.fetch_is_busy()) or self.origin.released.is_set():
                    break

    def with_pieces(self, serve_piece):
        self.origin.faults[self.large] = lambda request, content: (
            serve_piece if is_piece(request) else self.serve_slowly
        )(request, content)

    def test_pieces_arrive_out_of_order_on_several_connections(self):
        three, order = threading.Barrier(3, timeout=30), []

        def last_first(request, content):
            if len(order) < 3:
                order.append(request.first_byte())
                three.wait()
                time.sleep(0.05 * sorted(order, reverse=True).index(request.first_byte()))
            request.serve(content)

        self.with_pieces(last_first)
        self.fetch(self.origin.image, self.large)
        self.assertFalse(three.broken)
        spans = sorted(tuple(map(int, one.removeprefix("bytes=").split("-"))) for one in ranges(self.origin)[1:])
        self.assertEqual([last + 1 for _, last in spans], [*(first for first, _ in spans[1:]), 30 * MIB + 12345])

    def test_a_real_registry_serves_pieces(self):
        address = self.registry()
        self.push(address, "x", Image([Layer("none").bytes(self.blobs.content[self.large])]))
        self.with_pieces(self.origin.answer(307, b"", {"Location": f"http://{address}/v2/x/blobs/{self.large}"}))
        self.fetch(self.origin.image, self.large)
        self.assertIn(len(ranges(self.origin)), range(2, 6))

    def test_a_consumer_that_is_the_bottleneck_gets_one_stream(self):
        sent = [0]

        def counting(request, content):
            status, body, headers = request.requested_part(content)
            request.send(status, b"", headers, claimed=len(body))
            for offset in range(0, len(body), MIB // 4):
                sent[0] += request.wfile.write(body[offset : offset + MIB // 4])

        self.origin.faults[self.large] = counting
        process, (reader,) = self.start_fetch(self.origin.image, [self.large])
        while len(reader.received) < 24 * MIB:
            wait_for(lambda: sent[0] - len(reader.received) >= 2.5 * MIB, "the download to get ahead", 30, 0.01)
            time.sleep(0.005)
            reader.read(MIB // 4)
        self.assertEqual(reader.digest(), self.large)
        self.finish_fetch(process)
        self.assertEqual(ranges(self.origin), ["bytes=0-"])

    def test_a_small_budget_means_one_stream(self):
        self.with_pieces(self.serve_slowly)
        self.fetch(self.origin.image, self.large, "--memory", str(4 * MIB))
        self.assertEqual(ranges(self.origin), ["bytes=0-"])

    def test_a_host_without_ranges_gets_one_request(self):
        def whole(request, content):
            del request.headers["Range"]
            self.serve_slowly(request, content)

        self.origin.faults[self.large] = whole
        self.fetch(self.origin.image, self.large)
        self.assertEqual(len(ranges(self.origin)), 1)

    def test_a_host_that_mishandles_ranges_is_read_without_them(self):
        for status in (400, 403, 501, 206):
            with self.subTest(status=status):
                self.origin.requests.clear()
                self.origin.faults[self.large] = lambda request, content, status=status: (
                    request.send(status, b"x") if "Range" in request.headers else request.serve(content)
                )
                self.fetch(self.origin.image, self.large)
                self.assertEqual(ranges(self.origin), ["bytes=0-", None])

    def test_a_range_with_status_200_is_accepted(self):
        cut = self.origin.cut_after(MIB)
        self.origin.faults[self.large] = lambda request, content: (
            request.send(200, *request.requested_part(content)[1:]) if request.first_byte() else cut(request, content)
        )
        self.fetch(self.origin.image, self.large)
        self.assertEqual(ranges(self.origin)[:2], ["bytes=0-", f"bytes={MIB}-"])

    def test_failing_pieces_lead_back_to_one_stream(self):
        size = len(self.blobs.content[self.large])
        faults = {
            "ignored": lambda request, content: request.send(200, content),
            "shifted": lambda request, content: request.send(
                206, content[: 4 * MIB], {"Content-Range": f"bytes 0-{4 * MIB - 1}/{size}"}
            ),
            "throttled": self.origin.answer(429, b"", {"Retry-After": "50"}),
            "rejected": self.origin.answer(416, b""),
        }
        for name, fault in faults.items():
            with self.subTest(fault=name):
                self.origin.requests.clear()
                self.with_pieces(fault)
                self.fetch(self.origin.image, self.large)
                self.assertTrue(has_pieces(self.origin))

    def test_pieces_that_are_cut_short_or_too_long_are_completed(self):
        def cut(request, content):
            status, body, headers = request.requested_part(content)
            request.send(status, body[: 3 * MIB + 1], headers, claimed=len(body))
            request.close_connection = True

        def other_end(length):
            def fault(request, content):
                first = request.first_byte()
                request.headers.replace_header("Range", f"bytes={first}-{min(first + length, len(content)) - 1}")
                request.serve(content)

            return fault

        for name, fault in {"cut": cut, "short": other_end(MIB + 7), "long": other_end(9 * MIB)}.items():
            with self.subTest(fault=name):
                self.origin.requests.clear()
                self.with_pieces(fault)
                self.fetch(self.origin.image, self.large)
                self.assertEqual([one for one in ranges(self.origin) if one.endswith("-")], ["bytes=0-"])

    def test_a_redirect_is_kept_and_renewed_when_it_expires(self):
        storage, issued, uses = self.host(), [], []

        def redirect(request, content):
            issued.append(f"signature={len(issued)}")
            request.send(307, b"", {"Location": f"http://{storage.address}/blobs/{self.large}?{issued[-1]}"})

        def signed(request, content):
            uses.append(request.path.partition("?")[2])
            expired = uses[-1] == issued[0] and len(uses) > 3
            request.send(403, b"") if expired else self.serve_slowly(request, content)

        self.origin.faults[self.large], storage.faults[self.large] = redirect, signed
        self.fetch(self.origin.image, self.large)
        self.assertEqual(uses[:3], [issued[0]] * 3)
        self.assertGreater(len(issued), 1)
        self.assertEqual([one for one in ranges(storage) if one.endswith("-")], ["bytes=0-"])

    def test_a_stuck_consumer_blocks_no_other_download(self):
        others = [self.blob(17 * MIB, seed) for seed in (1, 2)]
        self.with_pieces(self.serve_slowly)
        for digest in others:
            self.origin.faults[digest] = lambda request, content: (self.origin.released.wait(), request.serve(content))
        process, (stuck, *readers) = self.start_fetch(
            self.origin.image, [self.large, *others], "--memory", str(12 * MIB)
        )
        while not has_pieces(self.origin):
            self.assertTrue(stuck.read(MIB), "the download was never split")
        self.origin.released.set()
        self.assertEqual([reader.digest() for reader in (*readers, stuck)], [*others, self.large])
        self.finish_fetch(process)

    def test_a_connection_that_the_host_drops_during_a_pause_is_resumed(self):
        dropped = threading.Event()

        def impatient(request, content):
            if not dropped.is_set():
                request.connection.settimeout(0.3)
                request.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            request.serve(content)
            dropped.set()

        self.origin.faults[self.large] = impatient
        process, (reader,) = self.start_fetch(self.origin.image, [self.large])
        self.assertTrue(dropped.wait(30))
        self.assertEqual(reader.digest(), self.large)
        self.finish_fetch(process)
        self.assertRegex(ranges(self.origin)[1], "^bytes=[1-9]")

    def test_the_next_host_continues_where_a_mirror_stopped(self):
        mirror, digest = self.host(), self.blob(3 * MIB)
        cut = mirror.cut_after(MIB + 1)
        mirror.faults[digest] = lambda request, content: (
            request.send(500, b"") if request.first_byte() else cut(request, content)
        )
        self.mirrors(self.origin.address, mirror)
        self.fetch(self.origin.image, digest)
        self.assertEqual(ranges(self.origin), [f"bytes={MIB + 1}-"])
        cut = mirror.cut_after(MIB + 1)
        mirror.faults[digest] = lambda request, content: (
            request.send(500, b"") if request.first_byte() else cut(request, content[::-1])
        )
        (next_source,) = self.fetch(self.origin.image, digest, status=1).values("next-source")
        self.fetch(self.origin.image, digest, "--first-source", next_source)
        self.assertIsNone(ranges(self.origin)[-1])


class ContentStore(Case):
    def store_blob(self, digest, content):
        self.write(os.path.join(self.dir, "content/blobs", digest.replace(":", "/")), content)
        return "--content-dir", os.path.join(self.dir, "content")

    def test_a_layer_comes_from_the_store_and_the_documents_from_the_registry(self):
        origin = self.host()
        for digest, content in self.blobs.content.items():
            option = self.store_blob(digest, content)
        self.pull(origin.image, *option)
        self.assertEqual((len(origin.asked_for("/v2/x/")), origin.asked_for(self.layer)), (2, []))

    def test_a_missing_or_wrong_blob_comes_from_the_registry(self):
        origin, digest = self.host(), self.blob(3 * MIB + 1)
        content = self.blobs.content[digest]
        option = self.store_blob(self.layer, b"")
        self.assertEqual(self.fetch(origin.image, digest, *option).values("warning"), [])
        self.store_blob(digest, content[:-1])
        self.assertIn("wrong content", self.fetch(origin.image, digest, *option).values("warning")[0])
        self.store_blob(digest, content[::-1])
        (next_source,) = self.fetch(origin.image, digest, *option, status=1).values("next-source")
        self.fetch(origin.image, digest, *option, "--first-source", next_source)
        self.store_blob(digest, content)
        self.fetch(origin.image, digest, *option)
        self.assertEqual(len(origin.asked_for(digest)), 3)

    def test_a_pull_survives_a_layer_that_is_no_archive(self):
        origin = self.host()
        self.pull(origin.image, *self.store_blob(self.layer, b"x" * len(self.blobs.content[self.layer])))
        self.assertEqual(len(origin.asked_for(self.layer)), 1)


def main():
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    test_images.TOOL, test_images.UNPACK, Case.fetch_tool = (os.path.realpath(path) for path in sys.argv[1:4])
    if os.geteuid() != 0 or not shutil.which("docker-registry"):
        skip("needs root and docker-registry")
    test_images.isolate()
    unittest_main(argv=[sys.argv[0], *sys.argv[4:]], verbosity=2, warnings="ignore")


if __name__ == "__main__":
    main()
