# SPDX-License-Identifier: Apache-2.0
"""The Redis, MQTT and command triggers and outbound MQTT work with real brokers.

A message is a script for the guest. Most scripts append to a list in a Redis server, which the test then reads.
"""

import contextlib
import itertools
import os
import re
import signal
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

from harness import PEER, file_image, guest, spin_image, wait_for
from harness.servers import PASSWORD, Mosquitto, Redis
from harness.services import CONFIG, OK, ServiceTest, application, ca_bundle

GUESTS = ["spin/services", "spin/services-async", "spin/go-sdk"]
VERSIONS = ("services", "services-async")
HTTP = 'trigger.http = [{ route = "/services", component = "app" }]\n'
COMMAND = 'trigger.command = [{ component = "app" }]\n'
REDIS = 'trigger.redis = [{ channel = "{{ topic }}", component = "app" }]\n'
MQTT = 'trigger.mqtt = [{ topic = "{{ topic }}/#", qos = "1", component = "app" }]\n'
DENIED = "redis2\tredis://peer:1"


def manifest(triggers: str, source: str = "services") -> str:
    return f"""spin_manifest_version = 2
        {triggers}
        [variables]
        redis.default = "{Redis.url}"
        mqtt.default = "{Mosquitto.url}"
        password.default = "{PASSWORD}"
        topic.default = "jobs"
        [component.app]
        source = "{source}.wasm"
        allowed_outbound_hosts = ["redis://peer"]
    """ + """[application]
        name = "triggers"
        trigger.redis.address = "{{ redis }}"
        [application.trigger.mqtt]
        address = "{{ mqtt }}"
        username = "app"
        password = "{{ password }}"
        keep_alive_interval = "2"
    """


def record(text: str, gated: bool = False) -> str:
    return f"redis2\t{Redis.url}\n" + "BLPOP\tgate\t0\n" * gated + f"RPUSH\tseen\t{text}"


class BrokerTest(ServiceTest):
    def setUp(self):
        self.redis, self.mqtt = Redis(), Mosquitto()
        self.addCleanup(self.redis.stop)
        self.addCleanup(self.mqtt.stop)

    def wait_lines(self, text, count):
        self.active.wait_for(lambda: sum(text in line for line in self.active.logs()) >= count, f"{count} of {text}")

    def subscribe(self, triggers, source="services", **options):
        pod = self.start(spin_image(manifest(triggers, source)), **options)
        self.wait_lines("subscribed to", len(re.findall("(channel|topic) =", triggers)))
        return pod

    def publish(self, trigger, message):
        if trigger == REDIS:
            self.redis.cli("PUBLISH", "jobs", message)
        else:
            self.mqtt.publish("jobs", message)

    def seen(self, count):
        self.active.wait_for(lambda: int(self.redis.cli("LLEN", "seen")) >= count, f"{count} results")
        return self.redis.cli("LPOP", "seen", "100000").split("\n")

    def wait_at_gate(self):
        self.active.wait_for(lambda: "blocked_clients:1" in self.redis.cli("INFO", "clients"), "a blocked handler")

    def open_gate(self):
        self.redis.cli("RPUSH", "gate", "open")

    def sigterm(self):
        os.kill(self.active.pids()[0], signal.SIGTERM)


class Messages(BrokerTest):
    def test_each_version_handles_messages_in_order_and_survives_failures(self):
        for trigger, source in itertools.product((REDIS, MQTT), VERSIONS):
            with self.subTest(trigger=trigger, source=source):
                pod = self.subscribe(trigger, source)
                for message in record("1", gated=True), "trap", DENIED, record("2"):
                    self.publish(trigger, message)
                self.open_gate()
                self.assertEqual(self.seen(2), ["1", "2"])
                self.wait_lines("the handler failed", 2)
                pod.wait_log("the handler failed: it returned")
                self.assertRaises(ConnectionRefusedError, pod.connect)

    def test_a_module_of_spin_1_handles_redis_messages(self):
        text = f"""spin_manifest_version = "1"
            name = "old"
            trigger = {{ type = "redis", address = "{Redis.url}" }}
            component = [{{ id = "app", source = "go-sdk.core.wasm", trigger.channel = "jobs" }}]"""
        for image in spin_image(text), file_image({"spin.toml": text, "go-sdk.core.wasm": guest("go-sdk.core")}):
            pod = self.start(image, command=["/"])
            pod.wait_log("subscribed to")
            self.publish(REDIS, "hello")
            pod.wait_log("received hello")
            self.publish(REDIS, "")
            pod.wait_log("it returned")

    def test_a_manifest_combines_triggers_with_variables_and_tls_and_does_not_sleep(self):
        image = file_image({"spin.toml": manifest(HTTP + REDIS + MQTT), "services.wasm": guest("services")})
        pod = self.serve(image, command=["/"], secrets=ca_bundle(), annotations={"wasm.oarsman.dev/sleep-after": "1s"},
                         env={"REDIS": Redis.tls_url, "MQTT": Mosquitto.tls_url, "SPIN_VARIABLE_TOPIC": "other"})
        self.wait_lines("subscribed to", 2)
        wait_for(lambda: self.mqtt.log.read_text().count("PINGREQ") >= 2, "two pings")
        self.assertEqual(self.redis.cli("PUBLISH", "other", record("redis")), "1")
        self.mqtt.publish("other/a/b", record("$topic"))
        pod.text("/services", "POST", record("http"))
        self.assertCountEqual(self.seen(3), ["redis", "other/a/b", "http"])
        pod.wait_log("does not sleep")

    def test_a_message_reaches_each_matching_trigger_once(self):
        channels = "".join(f'[[trigger.redis]]\ncomponent = "app"\nchannel = "{name}"\n' for name in "aab")
        topics = "".join(f'[[trigger.mqtt]]\ncomponent = "app"\ntopic = "+"\nqos = "{qos}"\n' for qos in "012")
        self.start(spin_image(manifest(channels + topics)), env={"MQTT": f"{Mosquitto.url}?client_id=outbound"})
        self.wait_lines("subscribed to", 5)
        for name in "abc":
            self.redis.cli("PUBLISH", name, record(name))
        self.assertEqual(self.seen(3), ["a", "a", "b"])
        self.mqtt.publish("t", record("$topic"), "--repeat", "25")  # The broker sends 20 without acknowledgement.
        self.assertEqual(self.seen(75), ["t"] * 75)
        self.assertNotIn("retrying", self.active.output())

    def test_anonymous_replicas_share_a_topic(self):
        image = spin_image(manifest(MQTT).replace('username = "app"', 'username = ""'))
        self.start(image, replicas=2, env={"TOPIC": "$share/workers/jobs", "PASSWORD": ""})
        self.wait_lines("subscribed to", 2)
        for text in "1234":
            self.publish(MQTT, record(text))
        self.assertCountEqual(self.seen(4), "1234")

    def test_a_full_redis_at_the_triggers_own_address_is_retried(self):
        trigger = REDIS.replace("channel", f'address = "{Redis.url}", channel')
        with socket.create_connection((PEER, 6379)) as admin, admin.makefile() as responses:
            admin.sendall(f"AUTH {PASSWORD}\r\nCONFIG SET maxclients 1\r\n".encode())
            self.assertEqual(responses.read(8), "+OK\n" * 2)
            pod = self.start(spin_image(manifest(trigger)), env={"REDIS": "unused"})
            pod.wait_log("max number of clients reached; retrying")
        pod.wait_log("subscribed to")

    def test_the_last_request_can_publish_to_its_own_application(self):
        pod = self.subscribe(HTTP + REDIS).wait_listening()
        with contextlib.closing(pod.connection()) as client:
            client.request("POST", "/services", record("http", gated=True) + "\npublish\tjobs\ttrap")
            self.wait_at_gate()
            self.sigterm()
            self.open_gate()
            self.assertEqual(client.getresponse().status, 200)
        self.assertEqual(pod.wait_exit(), 0)
        pod.wait_log("trigger app-redis-trigger: the handler failed")

    def test_a_broker_can_start_late_and_restart(self):
        for trigger, broker in (REDIS, self.redis), (MQTT, self.mqtt):
            broker.stop()
            pod = self.start(spin_image(manifest(trigger)))
            self.wait_lines("retrying", 2)
            first, second, *_ = map(int, re.findall(r"retrying in (\d+) ms", pod.output()))
            self.assertLess(first, second)
            for count in 1, 2:
                broker.start()
                self.wait_lines("subscribed to", count)
                self.publish(trigger, record("back"))
                self.assertEqual(self.seen(1), ["back"])
                broker.stop()
            self.sigterm()
            self.assertEqual(pod.wait_exit(), 0)
            self.assertNotIn(PASSWORD, pod.output())
            broker.start()

    def test_an_application_without_its_broker_is_not_ready(self):
        probe = {"User-Agent": "kube-probe/1.37"}
        self.redis.stop()
        pod = self.serve(spin_image(manifest(HTTP + REDIS)))
        self.assertEqual(pod.request("/.well-known/spin/health", headers=probe).status, 503)
        self.assertRegex(pod.wait_failure(), "redis://peer:6379: .*refused")
        self.redis.start()
        pod = self.subscribe(HTTP + REDIS)
        self.assertEqual(pod.request("/.well-known/spin/health", headers=probe).status, 200)

    def test_shutdown_unsubscribes_and_handles_the_received_messages(self):
        for trigger, has_left in ((REDIS, lambda: not self.redis.cli("PUBSUB", "CHANNELS")),
                                  (MQTT, lambda: "UNSUBACK" in self.mqtt.log.read_text())):
            pod = self.subscribe(trigger)
            self.publish(trigger, record("running", gated=True))
            self.publish(trigger, record("queued"))
            self.wait_at_gate()
            self.sigterm()
            pod.wait_for(has_left, "the end of the subscription")
            self.publish(trigger, record("late"))
            self.open_gate()
            self.assertEqual(pod.wait_exit(), 0)
            self.assertEqual(self.seen(2), ["running", "queued"])

    def test_shutdown_does_not_wait_for_a_hung_broker(self):
        pod = self.subscribe(REDIS + MQTT)
        for broker in self.redis, self.mqtt:
            broker.process.send_signal(signal.SIGSTOP)
        self.sigterm()
        self.assertEqual(pod.wait_exit(), 0)

    def test_a_full_queue_keeps_the_connection_and_oversized_messages_are_dropped(self):
        pod = self.subscribe(REDIS + MQTT, env={"SPIN_MAX_INSTANCE_MEMORY": "4000000"})
        self.publish(MQTT, record("first", gated=True))
        self.mqtt.publish("jobs", record("big") + "\nget\t" + "x" * 100_000, "--repeat", "30")
        pings = self.mqtt.log.read_text().count("PINGREQ")
        wait_for(lambda: self.mqtt.log.read_text().count("PINGREQ") > pings + 1, "more pings")
        self.assertLess(self.mqtt.log.read_text().count("Received PUBACK"), 25)
        self.publish(MQTT, "x" * 3_000_000)
        self.publish(MQTT, record("last"))
        self.open_gate()
        self.assertEqual(self.seen(32), ["first", *["big"] * 30, "last"])
        pod.wait_log('dropped a message for "jobs", which has more than 2000000 bytes')
        self.redis.cli("EVAL", "redis.call('PUBLISH', 'jobs', string.rep('x', 3000000))", "0")
        pod.wait_log("a message has more than 2000000 bytes")
        self.wait_lines("subscribed to", 3)

    def test_bad_settings_stop_the_container(self):
        for trigger, options, expected in (
            (REDIS, {"env": {"REDIS": "redis://:hunter2@peer"}}, "redis://peer:6379: refused: WRONGPASS"),
            (HTTP + MQTT, {"env": {"PASSWORD": "hunter2"}}, "mqtt://peer:1883: refused: NotAuthorized"),
            (REDIS, {"env": {"REDIS": "http://:hunter2@peer"}}, "trigger app-redis-trigger: invalid address"),
            (MQTT, {"env": {"MQTT": "ws://peer"}}, "WebSocket is not supported"),
            (MQTT, {"env": {"TOPIC": "#"}}, '"#/#" is not a valid topic'),
            (MQTT, {"annotations": {"wasm.oarsman.dev/allowed-hosts": "redis://peer"}}, "the pod's allowed hosts"),
        ):
            with self.subTest(expected):
                pod = self.start(spin_image(manifest(trigger)), **options)
                self.assertNotEqual(pod.wait_exit(), 0)
                self.assertIn(expected, pod.output())
                self.assertNotIn("hunter2", pod.output())
        self.assertIn("needs an MQTT handler", self.start(spin_image(manifest(MQTT, "go-sdk.core"))).wait_failure())


class Command(BrokerTest):
    def test_other_triggers_run_until_the_command_ends(self):
        pod = self.subscribe(HTTP + REDIS + COMMAND, args=[record("$topic", gated=True)],
                             annotations={"wasm.oarsman.dev/max-concurrent-requests": "1"}).wait_listening()
        self.wait_at_gate()
        pod.text("/services", "POST", record("http"))
        self.publish(REDIS, record("redis"))
        self.assertEqual(self.seen(2), ["http", "redis"])
        self.open_gate()
        self.assertEqual((pod.wait_exit(), self.seen(1)), (0, ["app"]))

    def test_a_hung_handler_does_not_outlive_the_first_command(self):
        pod = self.subscribe(REDIS + '[[trigger.command]]\ncomponent = "app"\n' * 2, args=[record("done", gated=True)])
        self.publish(REDIS, record("started") + "\nBLPOP\tnever\t0")
        self.assertEqual(self.seen(1), ["started"])
        self.open_gate()
        self.assertEqual((pod.wait_exit(), self.seen(1)), (0, ["done"]))
        pod.wait_log("handlers cancelled")
        self.assertIn("Only the first command trigger runs", pod.events())

    def test_the_command_sets_the_exit_code_unless_sigterm_cancels_it(self):
        image = spin_image(manifest(COMMAND + 'trigger.http = [{ route = "/", static_response.body = "up" }]'))
        self.assertEqual([self.start(image, args=[script]).wait_exit() for script in (DENIED, "trap")], [1, 134])
        pod = self.start(image, args=[record("never", gated=True)])
        self.wait_at_gate()
        self.sigterm()
        self.assertEqual(pod.wait_exit(), 0)


class OutboundMqtt(BrokerTest):
    def listen(self, count):
        command = ["mosquitto_sub", *Mosquitto.client, "-t", "#", "-q", "2", "-F", "%t %p %q", "-C", str(count)]
        listener = self.enterContext(subprocess.Popen([*command, "-W", "60"], stdout=subprocess.PIPE, text=True))
        self.addCleanup(listener.kill)
        wait_for(lambda: "SUBACK" in self.mqtt.log.read_text(), "the subscription")
        return lambda: listener.communicate()[0].splitlines()

    def test_each_version_publishes_with_each_qos(self):
        self.serve(application([Mosquitto.url, Mosquitto.tls_url]), secrets=ca_bundle())
        received = self.listen(12)
        for interface, url in itertools.product(("mqtt", "mqtt-async"), (Mosquitto.url, Mosquitto.tls_url)):
            self.check(interface, f"{url}?client_id=mine", *((f"t | hello | {qos}", OK) for qos in "012"))
        self.assertCountEqual(received(), ["t hello 0", "t hello 1", "t hello 2"] * 4)
        wait_for(lambda: self.mqtt.log.read_text().count("DISCONNECT from mine") == 4, "clean disconnections")

    def test_concurrent_requests_can_use_one_client_id(self):
        self.serve(application([Mosquitto.url]))
        received, steps = self.listen(160), [("t | x | 1", OK)] * 10
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda _: self.check("mqtt", f"{Mosquitto.url}?client_id=mine", *steps), range(16)))
        self.assertEqual(len(received()), 160)

    def test_errors_reach_the_guest(self):
        self.serve(application([Mosquitto.url, Mosquitto.tls_url]),
                   secrets={CONFIG: "outbound_mqtt = { max_payload_size_bytes = 4, max_connections = 1 }"})
        for interface in "mqtt", "mqtt-async":
            self.check(interface, Mosquitto.url, ("t | 12345 | 1", "Err(Other(...4 bytes..."),
                       ("t/# | x | 1", "Err(Other(...wildcard..."), ("t | 1234 | 1", OK))
            self.check(interface, "mqtt://peer:8883", ("t | x | 0", "ConnectionFailed(...not permitted..."))
            self.check(interface, f"{Mosquitto.url}?colour=blue", ("t | x | 0", "InvalidAddress"))
            self.check(interface, Mosquitto.tls_url, ("t | x | 0", "Err(ConnectionFailed(...UnknownIssuer..."))
        self.serve(application())
        self.check("mqtt", Mosquitto.url, ("t | x | 0", "ConnectionFailed(...not permitted..."))
