# SPDX-License-Identifier: Apache-2.0
"""Runs WebAssembly images as pods of `oarsman play`. ../README.md describes the functions."""

from .images import artifact, file_image, push, spin_image
from .namespace import PEER, find_guests, guest, sandbox, scratch, wait_for
from .peer import Peer, certificates
from .pods import Pod, Response, TestCase

__all__ = ["PEER", "Peer", "Pod", "Response", "TestCase", "artifact", "certificates", "file_image", "find_guests",
           "guest", "push", "sandbox", "scratch", "spin_image", "wait_for"]
