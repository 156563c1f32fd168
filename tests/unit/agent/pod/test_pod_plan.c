/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/plan.h"

#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

#define C(name)       "{'name':'" name "','image':'i'}"
#define SIDECAR(name) "{'name':'" name "','image':'i','restartPolicy':'Always'}"
#define ONE           "'containers':[" C("a") "]"
#define TWO           "'containers':[" C("a") "," C("b") "]"
#define SPEC(spec)    "{'spec':{" spec "}}"
#define DELETED(spec)                                           \
    "{'metadata':{'deletionTimestamp':'2026-01-01T00:00:30Z','" \
    "deletionGracePeriodSeconds':30},'spec':{" spec "}}"
#define WITH_INIT(...) SPEC("'restartPolicy':'OnFailure','initContainers':[" __VA_ARGS__ "],'containers':[" C("m") "]")

/* A row with a pod begins; those below go on with it. Nothing is done between two rows. */
static const struct {
    const char *fact, *pod, *see; /* see scene_see() */
    int64_t now_ms;
    const char *plan; /* NULL: whatever */
} looks[] = {
    { "a new pod gets volumes and sandbox at once", SPEC(TWO), "-volumes", 0, "volumes.prepare, sandbox.create" },
    { "and then its images", SPEC(TWO), "s0", 0, "image.check a, image.check b" },
    { "nothing is concluded before the runtime has told everything", SPEC(TWO), "?", 0, "" },
    { "which are pulled where they are absent", SPEC(TWO), "s0 -images", 0, "image.pull a" },

    { "nothing is made before the server has answered", SPEC(TWO), "-refs -volumes", 0, "" },
    { "the sandbox needs the RuntimeClass alone", NULL, "-objects -volumes", 0, "sandbox.create" },
    { "volumes need no tokens at first", NULL, "-tokens -volumes", 0, "volumes.lay, sandbox.create" },
    { "but where files are given to a group",
      SPEC("'securityContext':{'fsGroup':1},'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'c'}}],"
           "'containers':[{'name':'a','image':'i','volumeMounts':[{'name':'v','mountPath':'/v'}]}]"),
      "-tokens -volumes", 0, "sandbox.create" },
    { "nor where containers run", SPEC(TWO), "s0 a=run b=run -tokens -volumes", 0, "" },
    { "an added container waits for its Secrets, others run on", SPEC(TWO), "s0 a=run +images -objects", 0, "" },

    { "containers wait for sandbox and volumes", SPEC(TWO), "+images -volumes", 0, "volumes.prepare, sandbox.create" },
    { "for volumes alone", NULL, "s0 -volumes", 0, "volumes.prepare" },
    { "for nothing", SPEC(TWO), "s0 +images", 0, "container.create a, container.create b" },
    { "a created container is started, a running one kept", NULL, "s0 a=made b=run", 0, "container.start a" },
    { "without a network there is no sandbox", SPEC(TWO), "-network +images", 0, "" },
    { "but that of a host pod", SPEC("'hostNetwork':true," ONE), "-network +images", 0, "sandbox.create" },

    { "four containers are created at a time",
      SPEC("'containers':[" C("a") "," C("b") "," C("c") "," C("d") "," C("e") "]"), "s0 +images", 0,
      "container.create a, container.create b, container.create c, container.create d" },
    { "and then the others", NULL, "s0 a=run b=run c=run d=run", 0, "container.create e" },

    { "init containers come first", WITH_INIT(C("i") "," SIDECAR("s")), "s0 +images", 0, "container.create i" },
    { "one by one", NULL, "s0 i=run", 0, "" },
    { "then sidecars", NULL, "s0 i=exit", 1000, "container.create s" },
    { "main ones behind started sidecars", NULL, "s0 i=exit s=run", 1000, "container.create m" },
    { "sidecars let the next init container go", WITH_INIT(C("i") "," SIDECAR("s") "," C("j")),
      "s0 i=exit s=run +images", 1000, "container.create j" },
    { "nor does one that crashes hold up who comes behind a later one", WITH_INIT(SIDECAR("s") "," SIDECAR("t")),
      "s0 s=exit:1 t=run +images", 1000, "container.create s, container.create m" },
    { "a new sandbox", WITH_INIT(C("i") "," SIDECAR("s")), "s0 i=exit m=exit:1", 1000, NULL },
    { "begins with its init containers again", NULL, "s1 +images", 1000, "container.create i" },
    { "nobody waits for a sidecar that crashes once the pod is initialized", WITH_INIT(C("i") "," SIDECAR("s")),
      "s0 i=exit s=exit:1 m=exit:1 +images", 20000, "container.create s, container.create m" },
    { "who comes to look does not wait for init containers",
      SPEC("'initContainers':[" C("i") "],'ephemeralContainers':[" C("e") "]," ONE), "s0 i=run +images", 0,
      "container.create e" },

    { "an ended container is made again at once", SPEC(TWO), "s0 a=exit b=run +images", 1000, "container.create a" },
    { "the run before last stays until the record is saved", SPEC(TWO), "s0 a.2=run a.1=exit a=exit b=run", 2000, "" },
    { "and goes then", NULL, "s0 a.2=run a.1=exit a=exit b=run +saved", 2000, "container.remove a" },
    { "a creation cut short is made again", SPEC(ONE), "s0 a=half +images +saved", 0, "container.create a" },
    { "or removed with its sandbox", NULL, "s0! a=half +saved", 0, "container.remove a" },
    { "a changed image restarts that container", SPEC("'containers':[" C("a") ",{'name':'b','image':'new'}]"),
      "s0 a=run b=run +saved", 0, "container.stop b" },
    { "a postStart hook holds back the creation of later containers",
      SPEC("'containers':[" C("a") ",{'name':'b','image':'i','lifecycle':{'postStart':{}}}," C("c") "]"), "s0 +images",
      0, "container.create a, container.create b" },
    { "until it has ended", NULL, "s0 a=run b=made", 0, "container.start b" },
    { "and no longer", NULL, "s0 a=run b=run", 0, "container.create c" },

    { "who runs in a lost sandbox is stopped", SPEC(TWO), "s0! a=run b=exit +saved", 1000,
      "container.stop a, image.check b" },
    { "then it goes", NULL, "s0!", 1000, "image.check a, image.check b, sandbox.remove" },
    { "then there is a new one", NULL, "", 1000, "image.check a, image.check b, sandbox.create" },

    { "deletion stops", DELETED(ONE), "s0 a=run +saved", 0, "container.stop a" },
    { "then cleans", NULL, "s0 a=exit +saved", 1000, "container.remove a, sandbox.stop, volumes.teardown" },
    { "sidecars stop after the main containers", DELETED("'initContainers':[" SIDECAR("s") "," SIDECAR("t") "]," ONE),
      "s0 a=run s=run t=run", 0, "container.stop a" },
    { "in reverse order", NULL, "s0 a=exit s=run t=run", 0, "container.stop t" },
    { "to the first", NULL, "s0 a=exit s=run t=exit", 0, "container.stop s" },
    { "they do not wait for a debug container",
      DELETED("'initContainers':[" SIDECAR("s") "],'ephemeralContainers':[" C("e") "]," ONE), "s0 a=exit e=run s=run",
      0, "container.stop e, container.stop s" },
    { "those of a complete pod stop in turn too", WITH_INIT(SIDECAR("s") "," SIDECAR("t")), "s0 m=exit s=run t=run",
      1000, "container.stop t" },
    { "but share one grace period", NULL, "s0 m=exit s=run t=run", 31000, "container.stop s, container.stop t" },
    { "however long that is",
      SPEC("'terminationGracePeriodSeconds':9223372036854775807,'restartPolicy':'Never','initContainers':[" SIDECAR(
          "s") "," SIDECAR("t") "]," ONE),
      "s0 a=exit s=run t=run", 1000, "container.stop t" },
    { "so do those in a lost sandbox", WITH_INIT(SIDECAR("s")), "s0! m=run s=run +saved", 0, "container.stop m" },
    { "after the main containers", NULL, "s0! m=exit s=run", 1000, "container.stop s" },

    { "a finished pod is cleaned", SPEC("'restartPolicy':'Never'," ONE), "s0 a=exit +saved", 1000,
      "container.remove a, sandbox.stop, volumes.teardown" },
    { "a pod that no source lists runs until all sources have told everything", SPEC(ONE), "s0 a=run -source -sources",
      0, "" },
    { "and stops then", NULL, "s0 a=run -source", 0, "container.stop a" },
    { "a pod runs until its deadline", SPEC("'activeDeadlineSeconds':60," ONE), "s0 a=run", 59999, "" },
    { "and no longer", NULL, "s0 a=run +saved", 60000, "container.stop a" },
};

FACT(each_look_has_its_plan)
{
    for (size_t i = 0; i < ARRAY_LEN(looks); i++) {
        if (looks[i].pod)
            scene_use("%s", looks[i].pod);
        scene_see(looks[i].see, looks[i].now_ms);
        const char *plan = scene_plan(looks[i].now_ms);
        if (looks[i].plan && !str_eq(plan, looks[i].plan))
            fail_msg("%s: %s", looks[i].fact, plan);
    }
}

static void expect(const char *see, int64_t now_ms, const char *plan)
{
    scene_see(see, now_ms);
    assert_string_equal(scene_plan(now_ms), plan);
}

/* "a: …" or ": …" of the pod as a whole; "" for nothing. */
static const char *waits(const char *see, int64_t now_ms)
{
    static char text[256];
    AUTO(pod_plan_done) struct pod_plan plan = { .actions = NULL };
    struct now now = fixture_now(now_ms);
    scene_see(see, now_ms);
    pod_plan(scene.pod, scene.record, &scene.seen, &fixture_policy, &now, &plan);
    (void)snprintf(text, sizeof(text), "%s%s%s", str_or(plan.waiter, ""), plan.waits_for ? ": " : "",
                   str_or(plan.waits_for, ""));
    return text;
}

FACT(it_says_what_a_pod_waits_for)
{
    scene_use("%s", SPEC(TWO));
    assert_string_equal(waits("-objects +images", 0),
                        "a: the ConfigMaps, Secrets and other objects that the pod refers to");
    assert_string_equal(waits("-volumes +images", 0), "a: the pod's volumes");
    scene_use("%s", SPEC(TWO));
    assert_string_equal(waits("+images", 0), "a: the pod's sandbox and network");
    assert_string_equal(waits("-network +images", 0), ": the node's network");
    scene_use("%s", SPEC(TWO));
    assert_string_equal(waits("s0", 0), "a: its image");
    assert_string_equal(waits("s0 a=run b=run", 0), "");
    scene_use("%s", WITH_INIT(C("i")));
    assert_string_equal(waits("s0 i=run +images", 0), "m: the init containers and sidecars before it");
}

FACT(what_is_in_flight_is_not_started_twice)
{
    scene_see("-volumes", 0);
    scene_begin(0);
    expect("", 0, "");
}

FACT(no_sandbox_is_made_for_volumes_that_cannot_be_had)
{
    scene_see("-volumes", 0);
    scene_end((struct pod_result){ .act = ACT_VOLUMES_PREPARE, .code = -ENOENT, .message = "no such secret" }, 0);
    expect("", 0, "");
    expect("", 1000, "prefetch.check i, volumes.prepare");
}

FACT(a_container_is_made_but_not_started_while_its_volumes_wait_for_a_token)
{
    struct pod_result end = { .act = ACT_VOLUMES_PREPARE, .code = -EIO, .message = "failed to fetch token" };
    scene_see("+images -volumes -tokens", 0);
    scene_begin(0);
    scene_end((struct pod_result){ .act = ACT_VOLUMES_PREPARE_EARLY }, 0);
    expect("s0 +images -tokens", 0, "container.create a, container.create b");
    expect("s0 a=made", 0, "container.create b, volumes.prepare");
    scene_begin(0);
    scene_end(end, 0);
    expect("s0 a=made", 0, "");
    expect("s0 a=made", 1000, "volumes.prepare");
    scene_begin(1000);
    end.code = 0;
    scene_end(end, 1000);
    expect("s0 a=made b=made", 1000, "container.start a");
}

FACT(a_volume_that_only_an_ephemeral_container_uses_holds_back_only_that_container)
{
    scene_use(SPEC("'volumes':[{'name':'u'},{'name':'v'},{'name':'w'},{'name':'unused'}],"
                   "'containers':[{'name':'a','image':'i','volumeMounts':[{'name':'u'}]}],'ephemeralContainers':["
                   "{'name':'e','image':'i','volumeMounts':[{'name':'v'}]},"
                   "{'name':'f','image':'i','volumeDevices':[{'name':'w'}]}]"));
    const struct k8s_volume *specs = scene.pod->spec.volumes.items;
    struct volume_result volumes[] = { { .spec = &specs[0] },
                                       { .spec = &specs[1] },
                                       { .spec = &specs[2], .is_set_up = true } };
    struct pod_result end = { .act = ACT_VOLUMES_PREPARE, .code = -ENOENT, .volumes = volumes, .volumes_len = 3 };
    scene_see("s0 +images -volumes", 0);
    scene_end(end, 0);
    expect("s0", 0, "");
    volumes[0].is_set_up = true;
    scene_end(end, 0);
    expect("s0", 0, "container.create a, container.create f");
    volumes[1].is_set_up = true;
    end.code = 0;
    scene.record->live.volumes_stale = false;
    scene_end(end, 0);
    expect("s0 a=run f=run", 0, "container.create e");
    (void)map_remove(&scene.record->live.volume_readiness, "v"); /* as if e had been added after that prepare */
    expect("s0 a=run f=run", 0, "volumes.prepare");
}

FACT(an_ephemeral_container_is_retried_only_when_its_target_has_started)
{
    scene_use(SPEC("'initContainers':[{'name':'i','image':'i'}],'containers':[{'name':'a','image':'i'}],"
                   "'ephemeralContainers':[{'name':'e','image':'i','targetContainerName':'a'}]"));
    expect("s0 i=run +images", 0, "container.create e");
    scene_end((struct pod_result){ .act = ACT_CONTAINER_CREATE, .container = "e", .code = -EIO, .message = "no" }, 0);
    expect("s0 i=run +images", 60000, "");
    expect("s0 i=exit a=run +images", 60000, "container.create e");
    scene_see("s0 i=exit a=exit:1 +images", 60000);
    assert_null(strstr(scene_plan(60000), "container.create e"));
}

FACT(such_a_retry_skips_a_run_of_the_target_that_is_being_stopped)
{
    scene_use(SPEC("'containers':[{'name':'a','image':'i'}],"
                   "'ephemeralContainers':[{'name':'e','image':'i','targetContainerName':'a'}]"));
    scene_see("s0 a=made +images", 0);
    scene_end((struct pod_result){ .act = ACT_CONTAINER_CREATE, .container = "e", .code = -EIO, .message = "no" }, 0);
    expect("s0 a=run +images", 60000, "container.create e");
    assert_true(record_probe_result(scene.record, "a", 0, PROBE_LIVENESS, PROBE_FAILED));
    scene_see("s0 a=run +images", 60000);
    assert_null(strstr(scene_plan(60000), "container.create e"));
}

FACT(a_run_that_a_reboot_has_ended_during_its_post_start_hook_counts)
{
    scene_use(SPEC("'containers':[{'name':'a','image':'i','lifecycle':{'postStart':{'sleep':{'seconds':9}}}},"
                   "{'name':'b','image':'i'}]"));
    scene_see("s0 a=made b=made", 0);
    scene_see("", 1000);
    assert_int_equal(scene.record->containers[0].next_attempt, 1);
    assert_int_equal(scene.record->containers[0].current->exit_code, 255);
    assert_int_equal(scene.record->containers[1].next_attempt, 0);
}

FACT(volumes_outlive_the_processes_in_a_shared_pid_namespace)
{
    static const char *const pods[] = { DELETED("'hostPID':true," ONE), DELETED("'shareProcessNamespace':true," ONE) };

    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        scene_use("%s", pods[i]);
        expect("s0 a=exit +saved", 1000, "container.remove a, sandbox.stop");
        scene_begin(1000);
        expect("s0 a=exit +saved", 1000, "");
        scene_end((struct pod_result){ .act = ACT_CONTAINER_REMOVE, .container = "a", .code = i ? -EBUSY : 0 }, 1000);
        expect(i ? "s0 a=exit +saved" : "s0 +saved", 1000, "volumes.teardown");
    }
}

FACT(no_folder_is_made_before_the_record_is_on_disk)
{
    scene.record->live.on_disk = false;
    expect("-volumes", 0, "sandbox.create");
}

FACT(no_sandbox_has_users_before_the_record_is_on_disk)
{
    scene_use("{'spec':{'hostUsers':false,'containers':[{'name':'a','image':'i'}]}}");
    scene.record->live.on_disk = false;
    expect("-volumes", 0, "");
    scene.record->live.on_disk = true;
    expect("-volumes", 0, "volumes.prepare, sandbox.create");
}

FACT(always_means_always_but_first_it_is_known_whose_policy_that_is)
{
    scene_use(SPEC("'containers':[" C("a") ",{'name':'b','image':'i','imagePullPolicy':'Always'}]"));
    expect("s0", 0, "image.check a, image.check b");
    for (size_t i = 0; i < 2; i++)
        scene_end((struct pod_result){ .act = ACT_IMAGE_CHECK, .container = i ? "b" : "a", .image_id = "sha256:1" }, 0);
    expect("s0", 0, "container.create a, image.pull b");
}

FACT(only_a_pull_waits_for_a_pull_secret_that_may_still_be_created)
{
    scene_use(SPEC("'containers':[" C("a") "]"));
    scene_see("s0 -images", 0);
    scene.seen.dependencies.awaits_pull_secret = true;
    assert_string_equal(scene_plan(0), "");
    scene_see("s0 +images", 0);
    scene.seen.dependencies.awaits_pull_secret = true;
    assert_string_equal(scene_plan(0), "container.create a");
}

FACT(one_pull_serves_the_containers_of_one_image)
{
    scene_use(SPEC("'containers':[" C("a") "," C("b") ",{'name':'c','image':'j'}]"));
    expect("s0 -images", 0, "image.pull a, image.pull c");
    scene_begin(0);
    expect("s0", 0, "");
    scene_end((struct pod_result){ .act = ACT_IMAGE_PULL, .container = "a", .image_id = "sha256:1" }, 1);
    expect("s0", 1, "container.create a, image.check b");
}

FACT(an_image_volume_brings_its_image_before_the_container_is_made)
{
    scene_use("{'spec':{'containers':[{'name':'a','image':'i','volumeMounts':[{'name':'v'},{'name':'w'},{'name':'v'}]},"
              "{'name':'b','image':'v'}],'volumes':[{'name':'v','image':{'reference':'v','pullPolicy':'Always'}},"
              "{'name':'w','emptyDir':{}}]}}");
    scene.record->containers[1].live.image = IMAGE_ABSENT;
    expect("s0", 0, "image.check a, image.pull b");
    scene_end((struct pod_result){ .act = ACT_IMAGE_CHECK, .container = "a", .image_id = "sha256:1" }, 0);
    scene_end((struct pod_result){ .act = ACT_IMAGE_CHECK, .container = "a", .image_id = "sha256:1" }, 0);
    expect("s0", 0, "image.pull a"); /* whose policy is another */
    scene_end((struct pod_result){ .act = ACT_IMAGE_PULL, .container = "a", .image_id = "sha256:2" }, 0);
    expect("s0", 0, "container.create a, image.check b");
    assert_string_equal(scene.record->containers[0].live.image_id, "sha256:1");
}

FACT(what_volumes_show_is_brought_up_to_date_and_failing_at_that_takes_nothing_away)
{
    struct pod_result end = { .act = ACT_VOLUMES_PREPARE, .code = -ENOENT, .message = "configmap gone" };
    scene.record->live.volumes_stale = true;
    expect("s0 a=run b=run", 0, "volumes.prepare");
    scene_begin(0);
    scene.record->live.volumes_stale = true; /* once more, while it is under way */
    assert_string_equal(scene_plan(0), "");
    scene_end(end, 0);
    assert_true(scene.record->live.volumes_ready);
    assert_string_equal(scene_plan(0), "");
    assert_string_equal(scene_plan(60000), "volumes.prepare");
    scene_begin(60000);
    end.code = 0;
    scene_end(end, 0);
    assert_string_equal(scene_plan(60000), "");
}

FACT(a_mount_that_ends_during_a_prepare_needs_no_back_off)
{
    const struct pod_result waiting = { .act = ACT_VOLUMES_PREPARE, .code = -EINPROGRESS, .message = "waiting" };

    expect("s0 -volumes", 0, "volumes.prepare");
    scene_begin(0);
    scene.record->live.volumes_stale = true;
    scene_end(waiting, 0);
    assert_string_equal(scene_plan(0), "volumes.prepare");
    scene_begin(0);
    scene_end(waiting, 0);
    assert_string_equal(scene_plan(0), "");
}

FACT(contents_are_refreshed_while_another_volume_waits_or_fails)
{
    const struct pod_result refreshed = { .act = ACT_VOLUMES_REFRESH, .code = -ENOSPC };
    scene_use(SPEC("'volumes':[{'name':'v','configMap':{'name':'m'}}],'containers':[" C("a") "]"));
    struct pod_live *live = &scene.record->live;
    live->volumes_stale = live->contents_stale = true;
    expect("s0 a=run", 0, "volumes.prepare");
    scene_begin(0);
    assert_string_equal(scene_plan(0), "");
    live->volumes_stale = live->contents_stale = true;
    assert_string_equal(scene_plan(0), "volumes.refresh");
    scene_begin(0);
    scene_end(refreshed, 0);
    assert_string_equal(scene_plan(0), "");
    scene_end((struct pod_result){ .act = ACT_VOLUMES_PREPARE, .code = -EIO, .message = "no token" }, 0);
    assert_string_equal(scene_plan(0), "volumes.refresh");
    scene_begin(0);
    scene_end(refreshed, 0);
    assert_string_equal(scene_plan(0), "");
    assert_string_equal(scene_plan(60000), "volumes.prepare");
}

FACT(only_the_credentials_of_a_terminating_pod_are_refreshed)
{
    scene_use(DELETED("'volumes':[{'name':'v','configMap':{'name':'m'}}],'containers':[" C("a") "]"));
    scene.record->live.contents_stale = true;
    expect("s0 a=run +saved", 0, "container.stop a");
    scene_use(DELETED("'volumes':[{'name':'v','projected':{'sources':[{'serviceAccountToken':{'path':'t'}}]}}],"
                      "'containers':[" C("a") "]"));
    scene.record->live.contents_stale = true;
    expect("s0 a=run +saved", 0, "container.stop a, volumes.refresh");
}

FACT(containers_come_in_the_order_of_the_spec)
{
    scene_use(SPEC("'containers':[" C("z") "," C("a") "]"));
    struct container_record *z = &scene.record->containers[0], *a = &scene.record->containers[1];
    a->live.image = IMAGE_PRESENT;
    expect("s0", 0, "image.check z"); /* z is not being made yet */
    expect("s0 +images", 0, "container.create z, container.create a");
    scene_begin(0);
    a->live.in_flight = ACT_NONE; /* a is quicker */
    expect("s0 a=made", 1, "");
    z->live.in_flight = ACT_NONE;
    expect("s0 a=made z=made", 2, "container.start z");
    scene_begin(2);
    assert_string_equal(scene_plan(3), "");
    z->live.in_flight = ACT_NONE;
    expect("s0 a=made z=run", 4, "container.start a");
}

FACT(who_has_failed_holds_up_nobody)
{
    struct container_record *a = &scene.record->containers[0];
    scene_see("s0 +images", 0);
    scene_end((struct pod_result){ .act = ACT_IMAGE_PULL, .container = "a", .code = -EIO, .message = "no" }, 0);
    assert_string_equal(scene_plan(0), "container.create b");
    retry_clear(&a->live.pull);
    scene_see("s0 +images", 0);
    scene_end((struct pod_result){ .act = ACT_CONTAINER_CREATE, .container = "a", .code = -EIO, .message = "no" }, 0);
    assert_string_equal(scene_plan(0), "container.create b");
    assert_string_equal(scene_plan(1000), "image.check a, container.create b");
    retry_clear(&a->live.create);
    a->backoff_ms = 20000;
    a->backoff_wall_ns = fixture_now(0).wall_ns;
    expect("s0 a.1=exit b=made", 2000, "container.start b");
}

FACT(a_container_whose_image_has_gone_since_its_creation_failed_waits_for_the_image)
{
    scene_see("s0 b=run +images", 0);
    scene_end((struct pod_result){ .act = ACT_CONTAINER_CREATE, .container = "a", .code = -EIO, .message = "no" }, 0);
    scene_end((struct pod_result){ .act = ACT_IMAGE_CHECK, .container = "a" }, 1000);
    assert_string_equal(scene_plan(1000), "image.pull a");
    scene_end((struct pod_result){ .act = ACT_IMAGE_PULL, .container = "a", .code = -EIO, .message = "no" }, 1000);
    scene_tells(1000, "'reason':'ErrImagePull'");
}

FACT(a_crash_loop_goes_on_where_another_image_was_asked_for_and_never_ran)
{
    struct container_record *a = &scene.record->containers[0];
    a->backoff_ms = 20000;
    a->backoff_wall_ns = fixture_now(0).wall_ns;
    record_string(&a->backoff_image, "another");
    expect("s0 a.1=exit b=run", 2000, "");
    expect("s0 a.1=exit b=run", 30000, "image.check a");
}

FACT(an_unhealthy_container_is_stopped_and_comes_again_whatever_its_exit_code)
{
    static const struct {
        const char *policy, *probes;
        int64_t grace_ms;
        const char *after;
        enum probe_kind kind;
    } cases[] = {
        { "OnFailure", "'livenessProbe':{'terminationGracePeriodSeconds':7}", 7000, "image.check a", PROBE_LIVENESS },
        { "Always", "'startupProbe':{}", 40000, "image.check a", PROBE_STARTUP },
        { "Never", "'livenessProbe':{}", 40000, "", PROBE_LIVENESS },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{'terminationGracePeriodSeconds':40,'restartPolicy':'%s','containers':"
                  "[{'name':'a','image':'i',%s},{'name':'b','image':'i'}]}}",
                  cases[i].policy, cases[i].probes);
        expect("s0 a=run b=run", 0, "");
        assert_true(record_probe_result(scene.record, "a", 0, cases[i].kind, PROBE_FAILED));
        expect("s0 a=run b=run +saved", 0, "container.stop a");
        scene_begin(0);
        assert_int_equal(scene.record->containers[0].live.in_flight_stop_ms, cases[i].grace_ms);
        scene_end((struct pod_result){ .act = ACT_CONTAINER_STOP, .container = "a" }, 1000);
        scene_see("s0 a=exit b=run", 1000);
        assert_string_equal(scene_plan(60000), cases[i].after);
    }
}

static void use_without_remains(const char *json)
{
    scene_use("%s", json);
    scene.record->may_have_volumes = scene.record->may_have_directory = false;
}

FACT(a_sidecar_leaves_at_once_and_is_stopped_in_its_turn)
{
    scene_use(DELETED("'initContainers':[{'name':'s','image':'i','restartPolicy':'Always',"
                      "'lifecycle':{'preStop':{'sleep':{'seconds':3}}}}]," ONE));
    expect("s0 a=run s=run", 0, "container.stop a, container.leave s");
    scene_begin(0);
    expect("s0 a=exit s=run", 1000, ""); /* its hook has its time */
    scene_end((struct pod_result){ .act = ACT_CONTAINER_PRE_STOP, .container = "s" }, 3000);
    expect("s0 a=exit s=run", 3000, "container.stop s");
}

FACT(a_deleted_pod_is_cleaned_then_its_end_told_and_the_object_deleted)
{
    use_without_remains(DELETED(ONE));
    scene.record->may_have_directory = true;
    expect("s0!", 1000, "sandbox.remove");
    expect("", 1000, "remains.remove");
    scene.record->may_have_directory = false;
    expect("", 1000, ""); /* its end has not been told */
    scene.record->phase = PHASE_FAILED;
    scene.record->live.status_delivered = true;
    expect("", 1000, "api.delete");
    expect("-source", 1000, "forget");
}

FACT(a_full_disk_keeps_no_pod_that_is_to_go)
{
    use_without_remains(SPEC("'restartPolicy':'Never'," ONE));
    scene.record->live.save_failures = SAVE_FAILURES_PERSISTENT;
    expect("s0! a=exit", 0, ""); /* it has ended, and nobody wants it gone */
    use_without_remains(DELETED(ONE));
    scene.record->live.save_failures = 1;
    expect("s0! a=exit", 0, ""); /* it may take it the next time */
    scene.record->live.save_failures = SAVE_FAILURES_PERSISTENT;
    expect("s0! a=exit", 0, "container.remove a");
}

FACT(without_a_grace_there_is_no_time_for_a_hook_but_a_second_when_the_end_is_asked_for)
{
    scene_use("{'spec':{'terminationGracePeriodSeconds':0,'containers':[{'name':'a','image':'another'}]}}");
    expect("s0 a=run +saved", 0, "container.stop a");
    scene_begin(0);
    assert_int_equal(scene.record->containers[0].live.in_flight_stop_ms, 0);
    record_stop(scene.record, STOP_EVICTED, 0, &(struct now){ .wall_ns = fixture_now(0).wall_ns });
    scene.record->containers[0].live.in_flight = ACT_NONE;
    expect("s0 a=run", 0, "container.stop a");
    scene_begin(0);
    assert_int_equal(scene.record->containers[0].live.in_flight_stop_ms, 1000);
}

FACT(a_shorter_grace_is_told_a_stop_under_way_and_a_longer_is_not)
{
    static const struct {
        int64_t grace_s;
        const char *plan;
    } cases[] = { { 30, "" }, { 600, "" }, { 5, "container.stop a" } };
    scene_use(DELETED(ONE));
    scene_see("s0 a=run", 0);
    scene_begin(0);
    struct k8s_pod pod = *scene.pod;
    scene.pod = &pod;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        pod.metadata.deletion_grace_period_seconds.value = cases[i].grace_s;
        expect("s0 a=run", 1000, cases[i].plan);
    }
}

FACT(an_orphan_is_stopped_only_when_the_sources_are_ready)
{
    pod_record_free(scene.record);
    scene.record = pod_record_new("u1", "ns", "p");
    scene.pod = NULL;
    expect("s0 a=run -source -sources", 0, "");
    expect("s0 a=run -source", 0, "container.stop a");
}

FACT(stages_in_which_nothing_is_done)
{
    use_without_remains(SPEC(ONE));
    expect("?", 0, "");
    assert_int_equal(pod_stage(scene.pod, scene.record, &scene.seen), STAGE_UNKNOWN);
    record_unsupported(scene.record, "spec.x is not supported");
    expect("", 0, "");
    assert_int_equal(pod_stage(scene.pod, scene.record, &scene.seen), STAGE_WAITING);
    scene.record->verdict = VERDICT_REJECTED;
    expect("", 0, "");
    assert_int_equal(pod_stage(scene.pod, scene.record, &scene.seen), STAGE_FINISHED);
}

FACT(a_restart_and_the_deadline_wake_the_pod)
{
    int64_t wake_ms;
    scene_see("s0 a=exit b=run +images", 1000);
    scene_begin(1000); /* the second run is made at once */
    scene.record->containers[0].live.in_flight = ACT_NONE;
    scene_see("s0 a.1=exit b=run +images", 1000);
    assert_string_equal(fixture_plan(scene.pod, scene.record, &scene.seen, 1000, &wake_ms), "");
    assert_int_equal(wake_ms, 10000);
    assert_string_equal(scene_plan(11000), "container.create a");
    scene_use(SPEC("'activeDeadlineSeconds':60," ONE));
    scene_see("s0 a=run", 20000);
    (void)fixture_plan(scene.pod, scene.record, &scene.seen, 20000, &wake_ms);
    assert_int_equal(wake_ms, 40000);
}

FACT(what_was_made_in_a_lost_sandbox_goes_though_a_sidecar_has_to_run_before_it)
{
    scene_use(SPEC("'initContainers':[" SIDECAR("s") "]," ONE));
    scene_see("s0! a=made s=exit +images +saved", 2000);
    scene_see("s0! a=made s=exit +saved", 2000);
    assert_non_null(strstr(scene_plan(2000), "container.remove a"));
}

FACT(whoever_sets_the_clock_makes_no_time_longer_or_shorter)
{
    static const int64_t jumps_ms[] = { 0, 7200000, -7200000, INT64_C(-9000) * 86400000 };
    for (size_t i = 0; i < ARRAY_LEN(jumps_ms); i++) {
        scene_setup();
        struct container_record *a;
        scene_use(SPEC("'activeDeadlineSeconds':60," ONE));
        scene_see("s0 a=run", 1000);
        fixture_clock_off_ms = jumps_ms[i];
        expect("s0 a=run", 59000, "");
        expect("s0 a=run +saved", 60000, "container.stop a");

        scene_setup();
        scene_use("{'spec':{'terminationGracePeriodSeconds':40," ONE "}}");
        scene_see("s0 a=run", 1000);
        scene_see("s0 a=run -source", 2000);
        fixture_clock_off_ms = jumps_ms[i];
        scene_see("s0 a=run -source", 12000);
        scene_begin(12000);
        assert_int_equal(scene.record->containers[0].live.in_flight_stop_ms, 30000);

        scene_setup();
        scene_use(SPEC(ONE));
        a = &scene.record->containers[0];
        a->backoff_ms = 20000;
        a->backoff_wall_ns = fixture_now(0).wall_ns;
        scene_see("s0 a.1=exit:1 +images", 1000);
        fixture_clock_off_ms = jumps_ms[i];
        expect("s0 a.1=exit:1 +images", 20000, "");
        expect("s0 a.1=exit:1 +images", 21000, "container.create a");
    }
}

/* A board without a battery began in another year; the clock was right when the agent was started anew. */
FACT(a_start_before_the_pod_was_made_is_none)
{
    scene_use("{'metadata':{'creationTimestamp':'2026-01-01T00:00:00Z'},'status':{'startTime':'2002-01-01T00:00:00Z'},"
              "'spec':{'activeDeadlineSeconds':60," ONE "}}");
    expect("s0 a=run", 59000, "");
    expect("s0 a=run +saved", 60000, "container.stop a");
}
