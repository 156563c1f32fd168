#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""release/library-advisories, with invented advisories in the format of Debian's security tracker."""

import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

PROGRAM = pathlib.Path(__file__).resolve().parents[3] / "release/library-advisories"


def status(state, current, **fields):
    return {"status": state, "repositories": {"main": current}, "urgency": "not yet assigned", **fields}


def fixed_in(version):
    return status("resolved", "7.88.1-10+deb12u12", fixed_version=version)


GLIBC = {"glibc": {"CVE-0": {"releases": {"bookworm": status("resolved", "2.36-9", fixed_version="2.2-1")}}}}


class LibraryAdvisories(unittest.TestCase):
    def check(self, version, releases, accepted="", others=GLIBC):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        components = [{"name": "curl", "version": version, "purl": "pkg:deb/debian/curl"},
                      {"name": "wslay", "version": "1", "purl": "pkg:deb/debian/wslay"},
                      {"name": "curl", "version": "0.1", "purl": "pkg:cargo/curl"}]
        (directory / "bom").write_text(json.dumps({"components": components}))
        (directory / "tracker").write_text(json.dumps({**others, "curl": {"CVE-1": {"releases": releases}}}))
        (directory / "accepted").write_text(accepted)
        result = subprocess.run([PROGRAM, "--tracker=tracker", "--accepted=accepted", "bom"], cwd=directory,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        return result.returncode, result.stdout

    def test_a_fix_that_is_not_linked_fails(self):
        code, output = self.check("7.88.1-10+deb12u9", {"bookworm": fixed_in("7.88.1-10+deb12u12")})
        self.assertEqual(code, 1)
        self.assertIn("CVE-1: FAILED: fixed in 7.88.1-10+deb12u12", output)

    def test_a_linked_fix_and_an_unaffected_suite_pass(self):
        for fixed in "7.88.1-10+deb12u12", "7.88.1-10+deb12u9", "0":
            code, output = self.check("7.88.1-10+deb12u12", {"bookworm": fixed_in(fixed)})
            self.assertEqual(code, 0, output)
            self.assertNotIn("CVE-1", output)

    def test_an_open_advisory_fails_unless_it_is_minor(self):
        for state, fields, expected in (("open", {}, 1), ("undetermined", {}, 1), ("open", {"nodsa": ""}, 0),
                                        ("open", {"urgency": "unimportant"}, 0)):
            code, output = self.check("7", {"bookworm": status(state, "7", **fields)})
            self.assertEqual(code, expected, output)
            self.assertIn("CVE-1", output)

    def test_an_exception_needs_a_reason(self):
        releases = {"bookworm": status("open", "7")}
        self.assertEqual(self.check("7", releases, "CVE-1 FTP is not compiled in.\n")[0], 0)
        self.assertEqual(self.check("7", releases, "CVE-1\n"),
                         (1, "library-advisories: accepted:1: CVE-1 has no reason\n"))

    def test_a_library_is_checked_against_its_own_suite(self):
        releases = {"bookworm": fixed_in("7.88.1-1"), "trixie": status("resolved", "8.14-2", fixed_version="8.14-2")}
        self.assertEqual(self.check("7.88.1-10", releases)[0], 0)
        self.assertEqual(self.check("8.14-1", releases)[0], 1)

    def test_incomplete_data_does_not_pass(self):
        code, output = self.check("7", {}, others={})
        self.assertEqual((code, output), (1, "library-advisories: tracker has no advisory for glibc in bookworm\n"))


if __name__ == "__main__":
    if not shutil.which("dpkg"):
        print("SKIP: test_library_advisories: needs dpkg")
        sys.exit(77)
    unittest.main()
