/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <sys/resource.h>

#include "base/file.h"
#include "fact.h"
#include "pods/cni/cni.h"

static void put(const char *name, const char *text)
{
    const char *path = fact_path("%s", name);
    assert_int_equal(file_write_atomic(AT_FDCWD, path, text, strlen(text), 0600, 0, NULL), 0);
}

FACT(only_the_first_file_by_name_is_taken)
{
    struct cni_found found;
    put("30-c.conf", "{\"cniVersion\":\"1.0.0\",\"name\":\"c\",\"type\":\"x\"}");
    put("20-b.conflist", "{\"cniVersion\":\"1.0.0\",\"name\":\"b\",\"plugins\":[{\"type\":\"x\"}]}");
    put("05-readme.txt", "{\"cniVersion\":\"1.0.0\",\"name\":\"txt\",\"type\":\"x\"}");
    put("10-a.json", "broken");
    cni_find(fact_folder(), &found);
    assert_null(found.arena);
    assert_non_null(strstr(found.message, "10-a.json: "));
    assert_int_equal(unlink(fact_path("10-a.json")), 0);
    cni_find(fact_folder(), &found);
    assert_non_null(found.arena);
    assert_string_equal(found.config->name, "b");
    assert_string_equal(found.message, "");
    arena_unref(found.arena);
}

FACT(without_a_good_file_the_first_error_is_reported)
{
    struct cni_found found;
    cni_find("/tmp/oarsman-no-such-folder", &found);
    assert_null(found.arena);
    assert_string_equal(found.message, "no configuration in /tmp/oarsman-no-such-folder");
    put("20-b.conf", "{}");
    put("10-a.conf", "broken");
    cni_find(fact_folder(), &found);
    assert_null(found.arena);
    assert_non_null(strstr(found.message, "10-a.conf: "));
}

static void stop_loop_if_found(struct cni_watch *w)
{
    if (w->found.arena)
        loop_stop(w->loop);
}

static void assert_later_configuration_is_found(rlim_t descriptors_at_start, const char *file)
{
    AUTO(loop_free) struct loop *loop = NULL;
    struct cni_watch watch;
    struct rlimit limit;

    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ descriptors_at_start, limit.rlim_max }), 0);
    cni_watch_start(&watch, loop, fact_path("cni/net.d"), stop_loop_if_found);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    (void)fact_file(file, fact_json("{'cniVersion':'1.0.0','name':'a','type':'x'}"));
    loop_run(loop);
    assert_non_null(watch.found.arena);
    cni_watch_stop(&watch);
}

FACT(a_directory_is_watched_before_it_exists)
{
    assert_later_configuration_is_found(256, "cni/net.d/10-a.conf");
}

FACT(a_directory_behind_a_dangling_link_is_found_when_it_appears)
{
    assert_int_equal(path_mkdirs(fact_path("volume"), 0700, NULL), 0);
    assert_int_equal(symlink("volume/cni", fact_path("cni")), 0);
    assert_later_configuration_is_found(256, "volume/cni/net.d/10-a.conf");
}

FACT(the_watch_starts_without_inotify)
{
    (void)fact_folder();
    assert_later_configuration_is_found(0, "cni/net.d/10-a.conf");
}

FACT(a_file_that_is_too_big_is_refused)
{
    struct cni_found found;
    AUTO(free) char *text = xcalloc(1, 300 * 1024);
    memset(text, ' ', 300 * 1024 - 1);
    put("10-a.conf", text);
    cni_find(fact_folder(), &found);
    assert_null(found.arena);
}

static void assert_plugins(const char *list, const char *types)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct cni_found found;
    put("10-a.conflist", fact_json(list));
    cni_find(fact_folder(), &found);
    for (size_t i = 0; found.arena && i < found.config->plugins_len; i++)
        buf_puts(&text, found.config->plugins[i].type);
    arena_unref(found.arena);
    assert_string_equal(buf_str(&text), types);
}

FACT(files_in_the_directory_of_the_network_add_plugins)
{
    (void)fact_file("n/20-c.conf", fact_json("{'type':'c'}"));
    (void)fact_file("n/10-b.conf", fact_json("{'type':'b'}"));
    (void)fact_file("n/15-x.json", fact_json("{'type':'x'}"));
    assert_plugins("{'cniVersion':'1.1.0','name':'n','plugins':[{'type':'a'}]}", "abc");
    assert_plugins("{'cniVersion':'1.1.0','name':'n'}", "bc");
    assert_plugins("{'cniVersion':'1.1.0','name':'n','loadOnlyInlinedPlugins':true,'plugins':[{'type':'a'}]}", "a");
    assert_plugins("{'cniVersion':'1.1.0','name':'other','plugins':[{'type':'a'}]}", "a");
    (void)fact_file("n/30-d.conf", fact_json("{'type':'d'},{'type':'e'}"));
    assert_plugins("{'cniVersion':'1.1.0','name':'n','plugins':[{'type':'a'}]}", "");
}
