#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A NUL byte never reaches a container as a shorter or altered variable or argument."""

from play_case import PlayCase, container, main, pod


def source(kind, value):
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": "s"}, "data": {"K": value}}


class NulBytes(PlayCase):
    def check_refused(self, message, *objects):
        self.play(*objects)
        self.wait_for(lambda: message in self.output(), "the refusal")
        self.assertNotIn("c", [record["name"] for record in self.records()])

    def test_from_a_secret(self):
        variables = container("true $(K)", envFrom=[{"secretRef": {"name": "s"}}])
        self.check_refused('"K": its value contains a NUL byte', source("Secret", "YQBi"), pod("p", variables))

    def test_from_a_config_map(self):
        variables = container("true", envFrom=[{"configMapRef": {"name": "s"}}])
        self.check_refused("its value contains a NUL byte", source("ConfigMap", "a\0b"), pod("p", variables))

    def test_in_the_pod(self):
        variable = container("true", env=[{"name": "V", "value": "a\0b"}])
        self.check_refused("env[0].value contains a NUL character", pod("p", variable))


if __name__ == "__main__":
    main()
