# SPDX-License-Identifier: Apache-2.0
"""The Wagi executor runs a WASI command for each request."""

from harness import TestCase, spin_image

GUESTS = ["core"]
TEXT = "Content-Type: text/plain\n\n"


class Wagi(TestCase):
    def setUp(self):
        self.pod = self.serve(spin_image("""
            spin_manifest_version = 2
            application.name = "wagi"
            trigger.http = [{ route = "/cgi/:user/...", component = "cgi", executor.type = "wagi" }]
            component.cgi = { source = "cgi.wasm", environment.OWN = "1" }
            """), resources={"limits": {"memory": "64Mi"}})

    def test_the_request_becomes_arguments_and_variables(self):
        headers = {"Host": "example.com:81", "X-Trace": "7", "Proxy": "elsewhere", "Content-Type": "a/b"}
        lines = self.pod.text("/cgi/ada/a%20b?x=1&y", "POST", TEXT, headers).splitlines()
        found = dict(line.split("=", 1) for line in lines)
        expected = {"argv0": "/cgi/ada/a%20b", "argv1": "x=1", "argv2": "y", "OWN": "1", "REQUEST_METHOD": "POST",
                    "QUERY_STRING": "x=1&y", "PATH_INFO": "/a%20b", "PATH_TRANSLATED": "/a b", "SERVER_PORT": "81",
                    "SERVER_NAME": "example.com", "CONTENT_LENGTH": str(len(TEXT)), "CONTENT_TYPE": "a/b",
                    "X_PATH_MATCH_USER": "ada", "HTTP_X_TRACE": "7", "HTTP_PROXY": None}
        self.assertEqual({name: found.get(name) for name in expected}, expected)

    def test_the_output_becomes_the_response(self):
        for output, status in (("Status: 404 Not Found\r\n\r\n", 404), ("Location: /next\n\n", 302),
                               ("Status: none\n\n", 502), ("X-Other: 1\n\n", 500), ("", 500)):
            self.assertEqual(self.pod.request("/cgi/ada", "POST", output).status, status, output)
        response = self.pod.request("/cgi/ada", "POST", f"Set-Cookie: a\nSet-Cookie: b\nContent-Length: 1\n{TEXT}body")
        self.assertEqual((response.headers.get_all("Set-Cookie"), response.text[:4]), (["a", "b"], "body"))

    def test_failures_never_look_like_responses(self):
        self.assertEqual(self.pod.request("/cgi/ada?fail", "POST", TEXT).status, 500)
        self.assertEqual(self.pod.request("/cgi/ada", "POST", bytes(25 << 20)).status, 413)
