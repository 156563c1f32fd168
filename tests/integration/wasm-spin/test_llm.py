# SPDX-License-Identifier: Apache-2.0
"""Language models: OpenAI's protocol with llama.cpp's server, and Spin's protocol with a mock."""

import json
import math
import re

from harness.remote import Llama
from harness.servers import PASSWORD
from harness.services import CONFIG, ServiceTest, application, ca_bundle

GUESTS = ["spin/services", "spin/services-async"]
RESPONSES = {"/infer": b'{"text": "hi", "usage": {"promptTokenCount": 2, "generatedTokenCount": 1}}',
             "/embed": b'{"embeddings": [[1, 0.5]], "usage": {"promptTokenCount": 3}}'}


class Models(ServiceTest):
    def connect(self, url, more="", token=PASSWORD, **options):
        config = f"[llm_compute]\ntype = 'remote_http'\nurl = '{url}'\nauth_token = '{token}'\n{more}"
        return self.serve(application(models=["small"]), secrets={CONFIG: config, **ca_bundle()}, **options)

    def test_llama_cpp_infers_and_embeds(self):
        self.keep(Llama())
        self.connect(Llama.url, "api_type = 'open_ai'")
        self.check("llm-async", "small", ("infer | What is the capital of France? | 12", "Ok(...Paris..."),
                   ("infer | Tell a long story. | 3", "Ok(...generated-token-count: 3 ..."))
        [result] = self.call("llm-async", "small", "embed | a cat | tax law | a cat")
        cat, law, same = json.loads(re.search(r"\[\[.*\]\]", result)[0])
        self.assertEqual(len(cat), 576)
        self.assertLess(10 * math.dist(cat, same), math.dist(cat, law))
        self.connect(Llama.url, "api_type = 'open_ai'", token="wrong")
        self.check("llm1", "small", ("infer | a", "Err(RuntimeError(...401 Unauthorized: Invalid API Key..."))

    def test_both_versions_speak_the_protocol_of_spin_for_allowed_models(self):
        peer = self.peer(lambda request: (200, RESPONSES[request.path]), tls=True)
        self.connect(peer.url, "model = 'x'").wait_log("llm_compute.model: this unknown key is ignored")
        for interface in "llm1", "llm-async":
            self.check(interface, "large", ("infer | é", "Err(InvalidInput(...'large'...ai_models..."))
            self.check(interface, "small", ("infer | é", 'Ok(..."hi"...count: 2, ...count: 1 ...'))
        self.check("llm-async", "large", ("embed | a", "Err(InvalidInput(..."))
        self.check("llm-async", "small", ("infer | é | 7", "Ok(..."),
                   ("embed | a", "Ok(...[[1.0, 0.5]]...count: 3 ..."))
        defaults = {"maxTokens": 100, "repeatPenalty": 1.1, "repeatPenaltyLastNTokenCount": 64, "temperature": 0.8,
                    "topK": 40, "topP": 0.9}
        inferences = [{"model": "small", "prompt": "é", "options": defaults | changed}
                      for changed in ({}, {}, {"maxTokens": 7, "topK": 1})]
        self.assertEqual([json.loads(request.body) for request in peer.requests],
                         [*inferences, {"model": "small", "input": ["a"]}])
        self.assertEqual(peer.requests[0].headers["Authorization"], f"bearer {PASSWORD}")

    def test_a_bad_response_is_an_error_without_the_token(self):
        cases = [(401, f"{PASSWORD} is wrong".encode(), "401 Unauthorized: <token> is wrong"),
                 (200, b"<html>", "invalid response"), (200, b"{}", "missing field `text`"),
                 (200, b'{"error": {"message": "busy"}}', "busy"), (200, bytes(33 << 20), "more than 33554432 bytes")]
        pod = self.connect(self.peer(lambda request: cases[int(json.loads(request.body)["prompt"])][:2]).url)
        self.check("llm1", "small", *((f"infer | {i}", f"Err(RuntimeError(...{c[2]}...") for i, c in enumerate(cases)))
        self.assertNotIn(PASSWORD, pod.output())

    def test_the_allowed_hosts_of_the_pod_apply(self):
        peer = self.peer(lambda request: (200, RESPONSES[request.path]))
        for host, result in ("other", "Err(...not among the pod's allowed hosts..."), ("peer", "Ok(..."):
            self.connect(peer.url, annotations={"wasm.oarsman.dev/allowed-hosts": host})
            self.check("llm1", "small", ("infer | a", result))
        self.assertEqual(peer.paths(), ["/infer"])

    def test_local_models_are_refused_by_name(self):
        self.serve(application(models=["small"])).wait_log("has ai_models, but local language models are not supported")
        self.check("llm1", "small", ("infer | a", "Err(RuntimeError(...llm_compute..."))
