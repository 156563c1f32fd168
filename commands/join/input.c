/* SPDX-License-Identifier: Apache-2.0 */
/* input.c - finds the address and the token, and recognizes the kind of cluster. A misplaced token can be in any
 * argument, so errors quote none. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "base/duration.h"
#include "base/file.h"
#include "base/str.h"
#include "join/join.h"
#include "pki/pki.h"

static bool looks_like_token(const char *text)
{
    const bool is_k3s_token = k3s_token_has_prefix(text) && strstr(text, "::");

    return k0s_token_has_prefix(text) || is_k3s_token || discovery_is_token(text);
}

static bool has_kubeadm_option(const struct join *j)
{
    return j->hashes || j->any_authority || j->discovery_file || j->discovery_token || j->bootstrap_token;
}

static int join_read_arguments(struct join *j, struct err *err)
{
    j->token_source = "--token";
    for (char **name = j->line.names; *name; name++) {
        if (!j->token && looks_like_token(*name)) {
            j->token = *name;
            j->token_source = "the argument";
        } else if (!j->address && !looks_like_token(*name)) {
            j->address = *name;
        } else {
            (void)fputs("warning: an extra argument is ignored\n", stderr);
        }
    }
    if (j->is_confirmed && !j->replaces)
        return err_set(err, -EINVAL, "--yes is only for --replace");
    if (j->token && j->token_file)
        return err_set(err, -EINVAL, "expected either a token or --token-file, got both");
    return 0;
}

static const char *join_variable(struct join *j, const char *program, const char *name)
{
    return str_or(getenv(arena_printf(j->arena, "%s_%s", program, name)), NULL);
}

static void join_read_token_variables(struct join *j)
{
    static const char *const programs[] = { "K3S", "RKE2", "K0S" };

    for (size_t i = 0; i < ARRAY_LEN(programs); i++) {
        if (j->token || j->token_file)
            return;
        j->token_file = join_variable(j, programs[i], "TOKEN_FILE");
        j->token = join_variable(j, programs[i], "TOKEN");
        j->token_source = arena_printf(j->arena, "%s_TOKEN", programs[i]);
    }
}

static int join_read_token(struct join *j, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_JOIN_TOKEN_BYTES);

    if (j->token_file) {
        if (looks_like_token(j->token_file))
            return err_set(err, -EINVAL, "--token-file: expected a file, got a token: use --token");
        j->token_source = str_eq(j->token_file, "-") ? "/dev/stdin" : j->token_file;
        if (file_read(AT_FDCWD, j->token_source, &text, err) < 0)
            return err_wrap(err, "cannot read the token");
    } else if (j->token) {
        buf_puts(&text, j->token);
    } else {
        return 0;
    }
    if (join_token_normalize(buf_str(&text), text.len, j->arena, &j->token, err) < 0)
        return err_wrap(err, "%s", j->token_source);
    return 0;
}

/* A short k3s token is sent to an unverified server, so kubeadm's line without its hash must not count as one. Only k3s
 * writes its address as a URL. */
static const struct join_kind *join_recognize(const struct join *j)
{
    if (k0s_token_has_prefix(j->token))
        return &join_k0s;
    if (k3s_token_has_prefix(j->token))
        return &join_k3s;
    if (!has_kubeadm_option(j) && j->address && strstr(j->address, "://"))
        return &join_k3s;
    return &join_kubeadm;
}

static void join_read_name_variables(struct join *j)
{
    const char *name = str_or(join_variable(j, "K3S", "NODE_NAME"), join_variable(j, "RKE2", "NODE_NAME"));

    if (name)
        join_add_default_flag(j, arena_printf(j->arena, "--hostname-override=%s", name));
}

/* The address may come from those files too, so a short token counts as k3s's without one. */
static bool may_be_for_k3s(const struct join *j)
{
    if (has_kubeadm_option(j) || k0s_token_has_prefix(j->token))
        return false;
    return !j->address || join_recognize(j) == &join_k3s;
}

static int join_find_files_of_k3s(struct join *j, struct err *err)
{
    const bool prefers_rke2 = j->address && str_has_suffix(j->address, ":9345");

    if (!may_be_for_k3s(j))
        return 0;
    if (join_read_former_files(j, &former_agents[prefers_rke2 ? FORMER_RKE2 : FORMER_K3S], err) < 0)
        return err->code;
    if (*j->former.files)
        return 0;
    return join_read_former_files(j, &former_agents[prefers_rke2 ? FORMER_K3S : FORMER_RKE2], err);
}

static int join_take_former_token(struct join *j, struct err *err)
{
    if (j->token || j->replace.agent == &former_agents[FORMER_K0S]) /* k0s empties its token's file. */
        return 0;
    j->token_file = j->former.settings.token_file;
    j->token = j->former.settings.token;
    j->token_source = "the former agent's token";
    return join_read_token(j, err);
}

int join_read_input(struct join *j, struct err *err)
{
    if (join_read_arguments(j, err) < 0)
        return err->code;
    if (!has_kubeadm_option(j))
        join_read_token_variables(j);
    if (join_read_token(j, err) < 0)
        return err->code;
    if (!j->address && !has_kubeadm_option(j) && !k0s_token_has_prefix(j->token))
        j->address = str_or(join_variable(j, "K3S", "URL"), join_variable(j, "RKE2", "URL"));
    if (j->replaces && replace_find_agent(j, err) < 0)
        return err->code;
    if (j->replaces && !j->token && !has_kubeadm_option(j))
        replace_use_former_identity(j);
    if (!j->replace.agent && join_find_files_of_k3s(j, err) < 0)
        return err->code;
    if (may_be_for_k3s(j)) {
        j->address = str_or(j->address, j->former.settings.server);
        if (join_take_former_token(j, err) < 0)
            return err->code;
    }
    if (!j->token && !has_kubeadm_option(j))
        return err_set(err, -EINVAL,
                       "expected a token in --token, --token-file, K3S_TOKEN, RKE2_TOKEN or K0S_TOKEN "
                       "(set variables after sudo): see oarsman help join");
    j->kind = join_recognize(j);
    if (j->kind != &join_kubeadm && has_kubeadm_option(j))
        return err_set(
            err, -EINVAL,
            "the options --discovery-file, --discovery-token* and --tls-bootstrap-token are only for kubeadm's tokens");
    if (j->kind != &join_k0s && j->profile)
        return err_set(err, -EINVAL, "--profile is only for the tokens of k0s");
    if (j->address) {
        j->address = join_server_url(j->address, j->arena);
        if (!j->address)
            return err_set(err, -EINVAL, "the server's address is malformed: expected HOST:PORT or https://HOST:PORT");
    }
    if (duration_parse(str_or(j->timeout, j->kind == &join_kubeadm ? "0s" : "1m"), &j->timeout_ns) < 0)
        return err_set(err, -EINVAL, "--discovery-timeout: expected a duration such as 5m");
    if (j->kind == &join_k3s)
        join_read_name_variables(j);
    return j->kind->parse(j, err);
}
