# SPDX-License-Identifier: Apache-2.0
"""OpenTelemetry traces, which a receiver made of OpenTelemetry's own protocol library decodes."""

import threading

from harness import spin_image
from harness.remote import Collector
from harness.servers import PASSWORD, Redis
from harness.services import CONFIG, OK, ServiceTest, application, ca_bundle
from test_access import application as steps
from test_triggers import REDIS, manifest, record

GUESTS = ["spin/services", "spin/services-async", "spin/steps", "spin/steps-p3"]
PARENT = "00f067aa0ba902b7"


def otel(url=Collector.url, **more):
    settings = {"EXPORTER_OTLP_ENDPOINT": url, "BSP_SCHEDULE_DELAY": "20", **more}
    return {f"OTEL_{name}": value for name, value in settings.items()}


def within(trace, flags="01"):
    return {"traceparent": f"00-{trace}-{PARENT}-{flags}", "tracestate": "a=b"}


class Traces(ServiceTest):
    def setUp(self):
        self.collector = self.keep(Collector())

    def test_a_trace_continues_through_nested_and_outbound_requests(self):
        peer = self.peer()
        for source, digits in ("steps", "12"), ("steps-p3", "34"):
            pod = self.serve(steps("http://self", peer.url, source=source), env=otel())
            for trace in (digit * 32 for digit in digits):  # The second request reuses a WASI 0.3 instance.
                pod.text(f"/a?get=/b?get={peer.url}/c?{PASSWORD}", headers=within(trace))
                span = {"id": PARENT}
                for name, kind in [("GET /...", "SERVER"), ("execute_wasm_component web", "INTERNAL"),
                                   ("GET", "CLIENT")] * 2:
                    span = self.collector.span(trace=trace, parent=span["id"])
                    self.assertEqual((span["name"], span["kind"], span["failed"]), (name, f"SPAN_KIND_{kind}", False))
                    self.assertTrue(0 < span["start"] <= span["end"])
                self.assertEqual((span["url.path"], span["http.response.status_code"]), ("/c", 200))
                headers = peer.requests[-1].headers
                self.assertEqual((headers["traceparent"], headers["tracestate"]),
                                 (f"00-{trace}-{span['id']}-01", "a=b"))
        self.assertNotIn(PASSWORD, str(self.collector.spans()))

    def test_host_calls_are_spans(self):
        peer = self.peer()
        self.serve(application(models=["small"]), env=otel(),
                   secrets={CONFIG: f"llm_compute = {{ type = 'remote_http', url = '{peer.url}' }}"})
        self.check("kv-async", "default", ("set | a | b", OK))
        self.check("sqlite1", "default", ("SELEKT", "Err(..."))
        for name, component, failed in ("key_value.set", "services-async", False), ("sqlite.execute", "services", True):
            parent = self.collector.span(name=f"execute_wasm_component {component}")
            self.collector.span(name=f"spin_{name}", parent=parent["id"], failed=failed)
        self.call("llm1", "small", "infer | a")
        self.assertIn(self.collector.span(name="spin_llm.infer")["id"], peer.requests[0].headers["traceparent"])

    def test_a_message_starts_a_trace(self):
        redis, span = self.keep(Redis()), {"id": ""}
        self.start(spin_image(manifest(REDIS)), env=otel()).wait_log("subscribed to")
        redis.cli("PUBLISH", "jobs", record("a"))
        for name in "jobs receive", "execute_wasm_component app", "spin_outbound_redis.execute":
            span = self.collector.span(name=name, parent=span["id"], failed=False)

    def test_each_protocol_delivers_the_last_spans_at_shutdown(self):
        image, grpc = steps(), {"EXPORTER_OTLP_PROTOCOL": "grpc"}
        cases = [(otel(f"{Collector.url}/base/"), "/base/v1/traces"),
                 (otel("", EXPORTER_OTLP_TRACES_ENDPOINT=f"{Collector.url}/exact"), "/exact"),
                 (otel(Collector.grpc_url, **grpc), "grpc"), (otel(Collector.grpc_tls_url, **grpc), "grpc")]
        for i, (env, path) in enumerate(cases):
            env |= {"OTEL_BSP_SCHEDULE_DELAY": "3600000", "OTEL_EXPORTER_OTLP_HEADERS": "key=a%20b=",
                    "OTEL_SERVICE_NAME": "shop", "OTEL_RESOURCE_ATTRIBUTES": f"case={i}, service.name=other"}
            pod = self.serve(image, env=env, secrets=ca_bundle())
            self.assertEqual(pod.request("/?trap").status, 500)
            pod.stop(None)
            span = self.collector.span(case=str(i), parent="")
            self.assertEqual([span[key] for key in ("path", "key", "service.name", "failed")],
                             [path, "a b=", "shop", True])
            self.assertNotIn("cannot export", pod.output())

    def test_the_sampler_follows_a_valid_parent(self):
        peer = self.peer()
        pod = self.serve(steps(peer.url), env=otel(TRACES_SAMPLER="parentbased_traceidratio", TRACES_SAMPLER_ARG="0"))
        for headers in {}, within("0" * 32), within("abc"), within("1" * 32, "00"), within("2" * 32):
            pod.text(f"/?get={peer.url}", headers=headers)
        self.collector.span(trace="2" * 32)
        self.assertEqual({span["trace"] for span in self.collector.spans()}, {"2" * 32})
        self.assertEqual([request.headers["traceparent"][-2:] for request in peer.requests], ["00"] * 4 + ["01"])

    def test_a_failing_collector_is_logged_and_fails_no_request(self):
        image, silent = steps(), self.peer(lambda _: threading.Event().wait()).url
        for env, message in [(otel(), "401 Unauthorized"),
                             (otel(Collector.grpc_url, EXPORTER_OTLP_PROTOCOL="grpc"), "gRPC status 16"),
                             (otel(silent, EXPORTER_OTLP_TIMEOUT="100"), "no response within 100 ms"),
                             (otel(silent, EXPORTER_OTLP_TIMEOUT="3600000", BSP_MAX_QUEUE_SIZE="2"), "queue is full")]:
            pod = self.serve(image, env=env | {"OTEL_EXPORTER_OTLP_HEADERS": f"x-reject={PASSWORD}"})
            self.assertEqual([pod.text("/?print=a") for _ in range(4)], ["a"] * 4)
            pod.wait_log(message)
            self.assertEqual((pod.output().count(message), pod.output().count(PASSWORD)), (1, 0))

    def test_each_ignored_setting_is_reported(self):
        ignored = dict.fromkeys(["EXPORTER_OTLP_HEADERS", "EXPORTER_OTLP_LOGS_ENDPOINT", "EXPORTER_OTLP_PROTOCOL",
                                 "PROPAGATORS", "TRACES_SAMPLER", "UNKNOWN"], PASSWORD)
        pod = self.serve(steps(), env=otel(COLLECTOR_SERVICE_HOST="peer", COLLECTOR_PORT="tcp://peer:1", **ignored))
        pod.wait_log("OTEL_UNKNOWN")
        self.assertCountEqual([line.split()[1] for line in pod.logs() if "is ignored" in line],
                              [f"OTEL_{name}" for name in ignored])
        self.assertNotIn(PASSWORD, pod.output())
