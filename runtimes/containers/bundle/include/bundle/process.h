/* SPDX-License-Identifier: Apache-2.0 */
/* process.h - the process of a container, from its configuration and its image: command line, environment, users. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "rt/runtime.h"

#define PROCESS_DEFAULT_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* command replaces the image's entry point and with it the image's arguments; args replaces the image's
 * arguments. Caller owns, strv_free(). -EINVAL: nothing to run. Pure. */
int process_args(const struct rt_strings *command, const struct rt_strings *args,
                 const struct rt_strings *image_entrypoint, const struct rt_strings *image_cmd, char ***ret,
                 struct err *err);

struct process_env_input {
    const struct rt_strings *image;    /* "K=V" */
    const struct json_pair *container; /* wins */
    size_t container_len;
    const char *hostname; /* HOSTNAME, unless the container says otherwise */
    const char *home;     /* HOME, if it is unset or empty; NULL: the runtime looks it up */
    bool tty;             /* sets TERM, unless the image or the container does */
};
/* "K=V" each name once, in order of first appearance; PATH is always there. Caller owns. Pure. */
char **process_env(const struct process_env_input *in);

/* Which ids a container runs with: what its security context says, else its image's user, looked up in the /etc/passwd
 * and /etc/group of the image, which anybody may have written. */
struct user_ids {
    int64_t uid, gid;
    /* The groups of the image and of the security context are sorted, as containerd reports them. They include gid, so
     * that a setgid program cannot shed a restriction on that group. Caller frees */
    int64_t *groups;
    size_t groups_len;
    char *home; /* caller frees; "/" when passwd has none */
};
void user_ids_done(struct user_ids *u);
struct rt_user user_as_rt(const struct user_ids *u); /* borrows the groups. Pure */
DEFINE_CLEANUP_DONE(struct user_ids, user_ids_done)

/*
 * passwd, group: the files' text, "" when absent
 * image_user:    "user", "uid", "user:group", …; "" or NULL: root
 * Returns 0; -EINVAL: a name that the image does not know. Pure.
 */
int user_resolve(const struct rt_security *security, const char *image_user, const char *passwd, const char *group,
                 struct user_ids *ret, struct err *err);
/* The home directory of a user in the text of a passwd file, or "/". Caller frees. Pure. */
char *user_home(const char *passwd, int64_t uid);
/* user_resolve() with the files below root_fd. Blocking. */
int user_resolve_in(int root_fd, const struct rt_security *security, const char *image_user, struct user_ids *ret,
                    struct err *err);
