# SPDX-License-Identifier: Apache-2.0
"""An application behaves the same in each form of image: pushed by Spin, or as files beside /spin.toml."""

import json
from pathlib import Path

from harness import TestCase, artifact, file_image, guest, push, scratch, spin_image
from harness.images import mkimage

GUESTS = ["core", "component"]
HEAD = 'spin_manifest_version = 2\napplication = { name = "shop", version = "1.2.3" }\n'
VERSION_1 = """
spin_manifest_version = "1"
name = "shop"
trigger = { type = "http", base = "/" }
variables.api_key.required = true

[[component]]
id = "web_shop"
source = "http.wasm"
environment.COLOUR = "blue"
allowed_http_hosts = ["insecure:allow-all"]
trigger.route = "/*"
"""
MOUNTS = """
files = ["*.txt", { source = "site", destination = "/www" }]
exclude_files = ["**/*.map"]
"""
FILES = {"one.txt": "1", "site/two": "22", "site/empty": "", "site/a/long": "x" * 129, "site/a/b.map": "",
         "etc/key": ""}


def job(name, more=""):
    return f'{HEAD}trigger.command = [{{ component = "job" }}]\n[component.job]\nsource = "{name}.wasm"\n{more}'


def job_with_files(settings):
    return file_image({"spin.toml": job("job", settings), "job.wasm": guest("obey-component"), **FILES})


def file_checks(present, absent):
    return [*(f"assert_value(file:{path})is(lit:{text})" for path, text in present.items()),
            *(f"assert_not_exists(file:{path})" for path in absent)]


class Handlers(TestCase):
    def test_a_manifest_of_version_1_runs_in_each_form(self):
        peer = self.peer()
        images = {"layer": spin_image(VERSION_1), "configuration": spin_image(VERSION_1, {}, "--spin1"),
                  "files": file_image({"spin.toml": VERSION_1, "http.wasm": guest("http")})}
        for form, image in images.items():
            with self.subTest(form):
                pod = self.serve(image, command=["/"], env={"API_KEY": "secret"})
                self.assertIn("blue", pod.text("/env?COLOUR"))
                self.assertNotIn("secret", pod.request("/env?API_KEY").text)
                pod.text(f"/fetch?peer:{peer.port}/{form}")
                self.assertIn(f"/{form}", peer.paths())
                self.assertEqual(pod.request("/.well-known/spin/other").status, 404)

    def test_static_responses_are_served_below_the_base_without_a_component(self):
        pod = self.serve(spin_image("""
            spin_manifest_version = 2
            application = { name = "shop", version = "1.2.3", trigger.http.base = "/v1" }
            trigger.http = [{ route = "/", static_response = { status_code = 302, headers.location = "/new" } }]"""))
        response = pod.request("/v1")
        self.assertEqual((response.status, response.headers["location"]), (302, "/new"))
        self.assertEqual(pod.request("/").status, 404)
        self.assertEqual(json.loads(pod.text("/.well-known/spin/info")), {"name": "shop", "version": "1.2.3"})

    def test_the_listen_address_wins_over_the_first_port(self):
        for image in spin_image(VERSION_1), artifact(guest("http")):
            pod = self.serve(image, port=3000, ports=[{"containerPort": 9090}, {"containerPort": 3000}],
                             env={"SPIN_HTTP_LISTEN_ADDR": "0.0.0.0:3000", "API_KEY": ""})
            self.assertIn("hello", pod.text("/"))

    def test_a_volume_is_read_only_among_the_files_and_writable_at_its_mount_path(self):
        manifest = VERSION_1 + 'files = [{ source = "d", destination = "/www" }]'
        pod = self.serve(file_image({"spin.toml": manifest, "http.wasm": guest("http")}), command=["/"],
                         env={"API_KEY": ""}, mounts={"/d": scratch()})
        self.assertIn("hello", pod.text("/"))
        lines = [line.split() for pid in pod.pids() for line in Path(f"/proc/{pid}/mountinfo").read_text().splitlines()]
        modes = {fields[4]: fields[5][:2] for fields in lines}
        self.assertEqual([modes["/d"], modes["/.spin/files"], modes["/.spin/files/web-shop/www"]], ["rw", "ro", "ro"])


class Commands(TestCase):
    def assert_succeeds(self, image, **options):
        pod = self.start(image, **options)
        self.assertEqual(pod.wait_exit(), 0, pod.output())
        return pod

    def test_a_command_gets_its_id_and_then_all_arguments(self):
        pod = self.assert_succeeds(spin_image(job("hello-component", 'environment.FOO = "bar"')),
                                   command=["/"], args=["a#b"], env={"POD_NAME": "hidden"})
        self.assertEqual([line for line in pod.logs() if "=" in line],
                         ["FOO=bar", "argv[0]=job", "argv[1]=/", "argv[2]=a#b"])

    def test_the_container_has_the_exit_code_of_the_command(self):
        self.assertEqual(self.start(spin_image(job("code")), args=["code", "7"]).wait_exit(), 7)

    def test_a_component_sees_only_its_files_in_each_form(self):
        manifest = job("obey-component", MOUNTS)
        args = file_checks({"/one.txt": "1", "/www/two": "22", "/www/empty": "", "/www/a/long": "x" * 129},
                           ["/www/a/b.map", "/site/two", "/etc/key", "/spin.toml"])
        images = {"layers": spin_image(manifest, FILES), "archives": spin_image(manifest, FILES, "--archives"),
                  "files": file_image({"spin.toml": manifest, "obey-component.wasm": guest("obey-component"), **FILES})}
        for form, image in images.items():
            with self.subTest(form):
                self.assert_succeeds(image, args=args,
                                     securityContext={"runAsUser": 1000, "readOnlyRootFilesystem": True})

    def test_paths_are_resolved_in_the_merged_layers_of_either_format(self):
        outside = scratch() / "outside"
        outside.write_text("node")
        for layer_format in "auto", "directory":
            lower = mkimage.Layer().file("app/spin.toml", job("job", MOUNTS))
            lower.file("app/module", guest("obey-component")).file("site/gone").file("app/format", layer_format)
            upper = mkimage.Layer().symlink("spin.toml", "app/spin.toml").symlink("job.wasm", "/app/module")
            upper.whiteout("site/gone").symlink("site/in", "/app/format").symlink("site/out", str(outside))
            self.assert_succeeds(push(mkimage.Image([lower, upper], {}, "wasm", "wasi")),
                                 args=file_checks({"/www/in": layer_format}, ["/www/gone", "/www/out"]),
                                 node={"images": {"layerFormat": layer_format}})

    def test_file_volumes_appear_where_files_select_them(self):
        image = job_with_files('files = ["site", "conf", "*.t*"]\nexclude_files = ["**/*.map"]')
        shown = {"/site/two": "replaced", "/conf/new/a": "added", "/b.txt": "matched"}
        hidden = dict.fromkeys(["/other/c.txt", "/site/c.map", "/runtime-config.toml"], "#")
        self.assert_succeeds(image, secrets=shown | hidden, args=file_checks(shown | {"/site/empty": ""}, hidden),
                             securityContext={"runAsUser": 1000, "readOnlyRootFilesystem": True})

    def test_a_volume_and_the_volumes_in_it_move_to_the_destination(self):
        for source in "site", "site/a/b/c/d":
            volume = scratch()
            (volume / "index").write_text("volume")
            self.assert_succeeds(job_with_files(f'files = [{{ source = "{source}", destination = "/" }}]'),
                                 mounts={f"/{source}": volume}, secrets={f"/{source}/key": "nested"},
                                 args=file_checks({"/index": "volume", "/key": "nested"}, ["/two"]))


class Volumes(TestCase):
    GRANTS = "wasm.oarsman.dev/component-volumes"
    TOKEN = "/var/run/secrets/kubernetes.io/serviceaccount"

    def events_of(self, image, present, absent, *more, grants=None, **options):
        pod = self.start(image, args=[*file_checks(present, absent), *more],
                         annotations={self.GRANTS: grants} if grants else None, **options)
        self.assertEqual(pod.wait_exit(), 0, pod.output())
        return [line for line in pod.events().splitlines() if self.GRANTS in line]

    @staticmethod
    def directories(*paths):
        mounts = {path: scratch() for path in paths}
        for path, directory in mounts.items():
            (directory / "key").write_text(path)
        return mounts

    def test_volumes_are_hidden_and_one_event_names_those_of_the_application(self):
        pushed = spin_image(job("obey-component", MOUNTS), FILES)
        everything = job_with_files('files = [{ source = ".", destination = "/" }]')
        for image in pushed, everything:
            self.assertEqual(self.events_of(image, {"/one.txt": "1"}, [f"{self.TOKEN}/key"],
                                            mounts=self.directories(self.TOKEN),
                                            secrets={"/runtime-config.toml": ""}), [])
        paths = ["/db", "/www", "/www/a", "/site/directory"]
        for image in pushed, job_with_files('files = ["site/*", { source = "site/two", destination = "/www/two" }]'):
            events = self.events_of(image, {"/www/two": "22"}, [f"{path}/key" for path in paths],
                                    mounts=self.directories(*paths))
            self.assertEqual(len(events), 1, events)
            self.assertIn("host0 at /db, host1 at /www", events[0])

    def test_a_granted_volume_comes_without_the_volumes_in_it(self):
        mounts = self.directories("/data", "/data/private", "/data/shared")
        present = {"/data/key": "/data", "/data/shared/key": "/data/shared", "/data/file": "a", "/file": "b"}
        for image in spin_image(job("obey-component")), job_with_files('files = ["data/key"]'):
            events = self.events_of(image, present, ["/data/private/key"], "write(lit:new)to(file:/data/new)",
                                    grants="job=host0, job=/data/shared/,job=secrets", mounts=mounts,
                                    secrets={"/data/file": "a", "/file": "b"})
            self.assertIn("volumes: host1 at /data/private.", events[0])
        self.assertEqual((mounts["/data"] / "new").read_text(), "new")

    def test_a_granted_volume_stays_read_only(self):
        volume = self.directories("/data")["/data"]
        pod = self.start(spin_image(job("obey-component")), annotations={self.GRANTS: "job=v"},
                         args=["write(file:/data/key)to(stm:stdout)", "write(lit:new)to(file:/data/key)"],
                         spec={"volumes": [{"name": "v", "hostPath": {"path": str(volume)}}]},
                         volumeMounts=[{"name": "v", "mountPath": "/data", "readOnly": True}])
        self.assertNotEqual(pod.wait_exit(), 0)
        self.assertIn("/data", pod.logs()[0])
        self.assertEqual((volume / "key").read_text(), "/data")

    def test_a_glob_selects_a_directory_if_it_matches_all_of_it(self):
        config = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "flat"}, "data": {"key": "flat"}}
        events = self.events_of(job_with_files('files = ["conf/*", "site/**/*"]'),
                                {"/conf/key": "flat", "/site/a/key": "/site/a"}, [], mounts=self.directories("/site/a"),
                                objects=[config], spec={"volumes": [{"name": "v", "configMap": {"name": "flat"}}]},
                                volumeMounts=[{"name": "v", "mountPath": "/conf"}])
        self.assertEqual(events, [])

    def test_a_part_of_a_volume_is_missing_and_an_event_says_why(self):
        cases = {'files = ["d/key"]': "mount that part at /d/key with subPath",
                 'files = ["d/*"]': "mount each file with subPath",
                 'files = ["d"]\nexclude_files = ["d/key"]': "cannot be applied to the volume at /d"}
        for settings, message in cases.items():
            events = self.events_of(job_with_files(settings), {}, ["/d/key"], mounts=self.directories("/d"))
            self.assertIn(message, events[0])

    def test_an_event_names_the_grants_that_match_nothing(self):
        events = self.events_of(job_with_files('files = [{ source = "site", destination = "/" }]'),
                                {"/key": "/site", "/data/key": "/data"}, [], grants="job=host1 jab=host0 job=dta host0",
                                mounts=self.directories("/site", "/data"))
        for text in '"jab=host0" (no such component', '"job=dta" (no such volume', '"host0" (expected':
            self.assertIn(text, events[0])


class Errors(TestCase):
    def test_an_event_says_why_a_volume_cannot_be_among_the_files(self):
        moved = '{ source = "d", destination = "/" }'
        cases = {'files = [{ source = "d/part", destination = "/" }]': "mount that part at /d/part with subPath",
                 f'files = [{moved}, "one.txt"]': "the volume at /d would hide /one.txt",
                 f'files = [{moved}, {{ source = "e", destination = "/" }}]': "two volumes would be at /",
                 f'files = [{moved}]\nexclude_files = ["**/*.map"]': "cannot be applied to the volume at /d"}
        for settings, message in cases.items():
            with self.subTest(message):
                pod = self.start(job_with_files(settings), mounts={"/d": scratch(), "/e": scratch()})
                self.assertIn(message, pod.wait_failure())

    def test_an_event_says_why_an_application_cannot_start(self):
        remote = HEAD + 'trigger.command = [{ component.source = { url = "http://peer/a", digest = "sha256:0" } }]'
        cases = [("a = [", {}, "/spin.toml: line 1"),
                 (job("code") + "\n[variables]\napi_key.required = true", {}, "set SPIN_VARIABLE_API_KEY"),
                 (remote, {}, "its source is a URL"),
                 (job("absent"), {}, 'component job: the image has no file "absent.wasm"'),
                 (job("code", MOUNTS), {}, 'component job: files "site": the image has no such file'),
                 (job("code"), {"secrets": {"/spin.toml": ""}}, "a volume is mounted at /spin.toml"),
                 (job("code"), {"annotations": {"wasm.oarsman.dev/max-concurrent-requests": "0"}}, "from 1 to 2048")]
        for manifest, options, message in cases:
            with self.subTest(message):
                image = file_image({"spin.toml": manifest, "code.wasm": guest("code")})
                self.assertIn(message, self.start(image, **options).wait_failure())
