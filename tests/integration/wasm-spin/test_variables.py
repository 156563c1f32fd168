# SPDX-License-Identifier: Apache-2.0
"""The providers of Spin's variables, with a real Vault."""

import threading

from harness import certificates, spin_image
from harness.remote import Vault
from harness.servers import PASSWORD, Redis
from harness.services import CONFIG, ServiceTest
from test_triggers import REDIS, manifest

GUESTS = ["spin/services", "spin/services-async", "spin/steps"]


def application(hosts="[]"):
    return spin_image("""
        spin_manifest_version = 2
        application.name = "variables"
        variables = { api_key.required = true, host.default = "", colour.default = "blue" }
    """ + "".join(f"""
        [[trigger.http]]
        route = "/{name}"
        component = "{name}"
        [component.{name}]
        source = "{name}.wasm"
        allowed_outbound_hosts = {hosts}
    """ + 'variables = { key = "<{{ api_key }}>", colour = "{{colour}}" }'
        for name in ("services", "services-async", "steps")))


def in_vault(url=Vault.url, token=PASSWORD):
    return {CONFIG: f"config_provider = [{{ type = 'vault', url = '{url}', token = '{token}', mount = 'secret', "
                    "prefix = 'app' }]"}


class Variables(ServiceTest):
    def test_vault_is_read_at_each_use_and_precedes_the_environment(self):
        vault, peer, image = self.keep(Vault()), self.peer(), application("['{{ host }}']")
        vault.put("app/host", value=peer.url)
        pod = self.serve(image, secrets=in_vault(), env={"COLOUR": "red"},
                         annotations={"wasm.oarsman.dev/sleep-after": "1s"})
        self.assertEqual(pod.text(f"/steps?get={peer.url}"), "peer")
        self.assertIn("Denied", pod.text(f"/steps?get={Vault.url}"))
        self.check("variable-async", "key", ("", "Err(Provider(...api_key: no provider has a value..."))
        self.check("variable-async", "host", ("", "Err(Undefined(..."))
        self.check("config1", "colour", ("", 'Ok("red")'))
        vault.put("app/colour", value="green")
        vault.put("app/api_key", value="{{ host }}")
        pod.wait_for(lambda: len(pod.pids()) == 1, "the handler to sleep")
        self.check("config", "", ("", 'Ok([...("colour", "green")...])'))
        self.check("variable-async", "key", ("", 'Ok("<{{ host }}>")'))
        vault.put("app/api_key", value=987654321)
        self.assertRegex(self.call("variable-async", "key")[0], "^(?!.*987654321).*invalid response")
        pod = self.start(image, secrets=in_vault(token="hvs.wrong"))
        self.assertRegex(pod.wait_failure(), "variable host: Vault at peer:8200: 403 Forbidden: .*permission denied")
        self.assertNotIn("hvs.wrong", pod.output())

    def test_vault_supplies_the_settings_of_a_trigger(self):
        redis = self.keep(Redis())
        self.keep(Vault()).put("app/topic", value="orders")
        self.start(spin_image(manifest(REDIS)), secrets=in_vault()).wait_log("subscribed to")
        self.assertEqual(redis.cli("PUBSUB", "CHANNELS"), "orders")

    def test_a_standby_with_a_private_authority_redirects(self):
        active = self.peer(lambda _: (200, b'{"data": {"data": {"value": "pink"}}}'), tls=True)
        standby = self.peer(lambda request: (307, (active.url + request.path).encode()), tls=True)
        files = {"/ca": (certificates() / "ca.crt").read_text(), **in_vault(standby.url)}
        for env, result in ({}, "Err(...UnknownIssuer..."), ({"VAULT_CACERT": "/ca"}, 'Ok("pink")'):
            self.serve(application(), secrets=files, env=env)
            self.check("config1", "colour", ("", result))
        self.assertEqual(active.requests[0].headers["X-Vault-Token"], PASSWORD)

    def test_a_silent_vault_is_an_error_and_not_the_default(self):
        self.serve(application(), secrets=in_vault(self.peer(lambda _: threading.Event().wait()).url))
        self.check("variable-async", "colour", ("", "Err(Provider(...no complete response within 10 s..."))

    def test_the_first_provider_with_a_value_wins(self):
        image = application("['{{host}}', 'https://{{host}}']")
        self.assertIn("required variables have no value: set SPIN_VARIABLE_API_KEY", self.start(image).wait_failure())
        static = "{ type = 'static', values.api_key = 'static' }"
        files = {"/app/.env": "SPIN_VARIABLE_API_KEY='dot env'\r\n", "/app/other": "APP_API_KEY=${A_B}"}
        for providers, env, value in [("", {}, "dot env"), ("", {"API_KEY": ""}, ""),
                                      (static, {"API_KEY": "env"}, "static"),
                                      (f"{{ type = 'env', prefix = 'APP' }}, {static}", {"APP_API_KEY": "app"}, "app"),
                                      ("{ type = 'env', prefix = 'APP', dotenv_path = 'other' }", {"A_B": "a $b #"},
                                       "a $b #")]:
            pod = self.serve(image, env=env, workingDir="/app",
                             secrets={CONFIG: f"variables_provider = [{providers}]", **files})
            self.check("config1", "key", ("", f'Ok("<{value}>")'))
            self.check("config1", "colour", ("", 'Ok("blue")'))
            self.assertEqual(pod.logs(), [])
