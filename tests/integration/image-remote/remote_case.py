# SPDX-License-Identifier: Apache-2.0
"""The base class of the tests in test_remote.py, which also sets the module search path."""

import contextlib
import json
import os
import pathlib
import random
import subprocess

import mkimage
import test_images
from faulty_registry import FaultyRegistry
from mkimage import Blobs, Image, Layer

MIB = 1 << 20


def children(pid):
    """Returns the processes that the main thread of a process has started."""
    return [int(child) for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


class Reader:
    """The read end of a blob's pipe, which counts the bytes."""

    def __init__(self, fd):
        self.fd, self.received = fd, bytearray()

    def read(self, size):
        data = os.read(self.fd, size)
        self.received += data
        return data

    def digest(self):
        """Reads the rest and returns the digest of everything."""
        while self.read(MIB):
            pass
        return mkimage.digest(self.received)


class Case(test_images.Case):
    fetch_tool = fetching = None

    def setUp(self):
        super().setUp()
        self.hosts_dir = os.path.join(self.dir, "certs.d")
        self.blobs, self.readers = Blobs(), {}
        self.image = Image([Layer("none").file("a", "a" * 5000)])
        self.digest = self.image.build(self.blobs)["digest"]
        self.layer = json.loads(self.blobs.content[self.digest])["layers"][0]["digest"]

    def write(self, path, content):
        path = os.path.join(self.hosts_dir, path)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as out:
            out.write(content.encode() if isinstance(content, str) else content)
        return path

    def mirrors(self, domain, *mirrors):
        self.write(f"{domain}/hosts.toml", "".join(f'[host."http://{mirror.address}"]\n' for mirror in mirrors))

    def host(self, address="127.0.0.1", tls=None):
        """Starts a registry that serves self.blobs, with the tag 1."""
        registry = FaultyRegistry(self.blobs, address, tls)
        self.addCleanup(registry.close)
        registry.tags["1"] = self.digest
        registry.image = f"{registry.address}/x:1"
        return registry

    def pull(self, image, *options):
        return self.good("--hosts-dir", self.hosts_dir, *options, "pull", image)

    def failed_pull(self, image):
        return self.bad("--hosts-dir", self.hosts_dir, "pull", image)

    def manifest(self, image, *options, status=0):
        result = test_images.Answer(
            subprocess.run(
                [self.fetch_tool, "--hosts-dir", self.hosts_dir, *options, image],
                capture_output=True,
                text=True,
                timeout=60,
                check=False,
            )
        )
        self.assertEqual(result.status, status, result.text)
        return result

    def blob(self, size, seed=0):
        return self.blobs.add(random.Random(seed).randbytes(size), "application/octet-stream")["digest"]

    def start_fetch(self, image, digests, *options):
        """Returns the process and a pipe for each blob."""
        pipes = [os.pipe() for _ in digests]
        blobs = [
            str(word)
            for digest, (_, fd) in zip(digests, pipes)
            for word in (digest, len(self.blobs.content[digest]), fd)
        ]
        self.readers = {digest: Reader(fd) for digest, (fd, _) in zip(digests, pipes)}
        process = subprocess.Popen(
            [self.fetch_tool, "--hosts-dir", self.hosts_dir, *options, image, *blobs],
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            pass_fds=[fd for _, fd in pipes],
        )
        self.fetching = process
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        for read_fd, write_fd in pipes:
            self.addCleanup(os.close, read_fd)
            os.close(write_fd)
        return process, list(self.readers.values())

    def fetch_is_busy(self):
        """Returns whether a thread of the last fetch or its puller is running or waiting for a processor."""
        with contextlib.suppress(OSError):
            pids = [self.fetching.pid, *children(self.fetching.pid)] if self.fetching else []
            threads = [stat for pid in pids for stat in pathlib.Path(f"/proc/{pid}/task").glob("*/stat")]
            return any(") R " in stat.read_text() for stat in threads)
        return False

    def finish_fetch(self, process, status=0):
        output = process.communicate(timeout=60)[0]
        self.assertEqual(process.returncode, status, output)
        return test_images.Answer(subprocess.CompletedProcess([], status, output, ""))

    def fetch(self, image, digest, *options, status=0):
        process, (reader,) = self.start_fetch(image, [digest], *options)
        received = reader.digest()
        result = self.finish_fetch(process, status)
        if status == 0:
            self.assertEqual(received, digest)
        return result
