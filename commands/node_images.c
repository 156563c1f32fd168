/* SPDX-License-Identifier: Apache-2.0 */
#include "node_images.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "config/config.h"
#include "config/image_flags.h"
#include "convert/shell_text.h"
#include "instance/registry.h"
#include "join/files.h"

/* A later source beats an earlier one. */
enum node_source { SOURCE_NONE, SOURCE_STOPPED_AGENT, SOURCE_SERVICE, SOURCE_RUNNING_AGENT };

struct node_search {
    enum node_images_use use;
    const char *state_dir;
    bool has_default_state_dir;

    unsigned rank;
    enum node_source source;
    char **flags;
};

static void search_offer(struct node_search *search, const struct config *node, enum node_source source)
{
    AUTO(free) char *state_dir = path_clean(node->state_dir);
    const bool is_same_store = str_eq(state_dir, search->state_dir);
    const unsigned rank = 2 * source + is_same_store;

    if (rank <= search->rank || (!is_same_store && !search->has_default_state_dir))
        return;
    search->rank = rank;
    search->source = source;

    AUTO(strv_free) char **flags = config_image_flags(node);
    strv_truncate(search->flags, 1);
    for (char **flag = flags; *flag; flag++)
        strv_push(&search->flags, *flag);
    if (search->use == NODE_IMAGES_STORE) {
        strv_pushf(&search->flags, "--state-dir=%s", state_dir);
        strv_pushf(&search->flags, "--root-dir=%s", node->root_dir);
    }
}

static int search_on_instance(void *user, const struct instance_info *instance)
{
    if (!instance->config.guest)
        search_offer(user, &instance->config, instance->alive ? SOURCE_RUNNING_AGENT : SOURCE_STOPPED_AGENT);
    return 0;
}

/* Appends the arguments that the service gives the agent. */
static int service_arguments(char ***argv, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(map_done) struct map variables = MAP_INIT;

    const int presence = path_presence(JOIN_CONFIG, err);
    if (presence < 0)
        return presence;
    if (presence == PATH_PRESENT)
        strv_push(argv, "--config=" JOIN_CONFIG);

    if (file_read_optional(AT_FDCWD, JOIN_FLAGS_FILE, &text, err) < 0)
        return err->code;
    shell_read_variables(buf_str(&text), arena, &variables);

    AUTO(strv_free) char **words = shell_split_words(str_or(map_get(&variables, "OARSMAN_FLAGS"), ""));
    for (char **word = words; *word; word++)
        strv_push(argv, *word);
    return 0;
}

static int search_service(struct node_search *search, struct err *err)
{
    AUTO(config_done) struct config node = { 0 };
    AUTO(strv_free) char **argv = strv_new();

    config_init(&node);
    strv_push(&argv, "agent");
    if (service_arguments(&argv, err) < 0)
        return err->code;
    if (!argv[1])
        return 0;
    if (config_parse(&node, (int)strv_len(argv), argv, NULL, err) < 0)
        return err_wrap(err, "the node's settings");
    search_offer(search, &node, SOURCE_SERVICE);
    return 0;
}

/* own has only the command's flags. A command with its own file needs no valid files of the service. */
static int search_run(struct node_search *search, const struct config *own, struct err *err)
{
    if (instances_each(INSTANCE_REGISTRY, search_on_instance, search, err) < 0)
        return err->code;
    if (search->source == SOURCE_RUNNING_AGENT || !str_empty(own->config_file))
        return 0;
    return search_service(search, err);
}

int node_images_parse(struct config *c, enum node_images_use use, char *const *argv, const struct config_warn *warn,
                      struct err *err)
{
    const int argc = (int)strv_len(argv);
    AUTO(config_done) struct config own = { 0 };

    config_init(&own);
    own.guest = c->guest;
    /* Only root can write to the node's store. */
    if (geteuid() != 0 || config_parse(&own, argc, argv, NULL, NULL) < 0)
        return config_parse(c, argc, argv, warn, err);

    AUTO(free) char *state_dir = path_clean(own.state_dir);
    struct node_search search = {
        .use = use,
        .state_dir = state_dir,
        .has_default_state_dir = str_eq(own.state_dir, c->state_dir),
        .flags = strv_new(),
    };
    strv_push(&search.flags, "node");

    int r = search_run(&search, &own, err);
    if (r == 0 && search.flags[1])
        r = config_parse(c, (int)strv_len(search.flags), search.flags, NULL, err);
    (void)strv_free(search.flags);
    return r < 0 ? r : config_parse(c, argc, argv, warn, err);
}
