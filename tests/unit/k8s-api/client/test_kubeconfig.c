/* SPDX-License-Identifier: Apache-2.0 */
#include "k8s/kubeconfig.h"

#include "fact.h"

#define CONFIG(cluster, user)                                                                                      \
    "apiVersion: v1\nkind: Config\nclusters:\n- name: c\n  cluster: " cluster "\nusers:\n- name: u\n  user: " user \
    "\ncontexts:\n- name: x\n  context: {cluster: c, user: u, namespace: ns}\ncurrent-context: x\n"
#define SERVER "{server: 'https://10.0.0.1:6443/'}"

/* Bad input is one line that names file, field and reason. */
FACT(errors_name_file_field_and_reason)
{
    static const struct {
        const char *text, *context, *error;
    } cases[] = {
        { "", NULL, "kubeconfig f: the file is empty" },
        { "a: [", NULL, "kubeconfig: f:2: did not find expected node content" },
        { "a: *x", NULL, "kubeconfig: f:1: there is no anchor x in this document" },
        { "clusters: 3", NULL, "kubeconfig f: clusters: expected list, got number" },
        { "clusters: [{name: c, cluster: {server: [1]}}]", NULL,
          "kubeconfig f: clusters[0].cluster.server: expected string, got list" },
        { "kind: Pod", NULL, "kubeconfig f: kind: expected Config, got Pod" },
        { "apiVersion: v2", NULL, "kubeconfig f: apiVersion: expected v1, got v2" },
        { "kind: Config", NULL, "kubeconfig f: current-context: not set; name a context" },
        { "current-context: w", NULL, "kubeconfig f: current-context: there is no context \"w\"" },
        { CONFIG(SERVER, "{}"), "z", "kubeconfig f: contexts: there is no context \"z\"" },
        { "contexts: [{name: x, context: {}}]", "x", "kubeconfig f: contexts[0].context.cluster: not set" },
        { "contexts: [{name: x, context: {cluster: c}}]", "x",
          "kubeconfig f: contexts[0].context.cluster: there is no cluster \"c\"" },
        { "{clusters: [{name: c}], contexts: [{name: x, context: {cluster: c, user: u}}]}", "x",
          "kubeconfig f: contexts[0].context.user: there is no user \"u\"" },
        { CONFIG("{}", "{}"), NULL, "kubeconfig f: clusters[0].cluster.server: not set" },
        { CONFIG("{server: '10.0.0.1:6443'}", "{}"), NULL,
          "kubeconfig f: clusters[0].cluster.server: \"10.0.0.1:6443\" is not a URL such as https://HOST:6443" },
        { CONFIG(SERVER, "{token: t, auth-provider: {}}"), NULL,
          "kubeconfig f: users[0].user.auth-provider: not supported; use a client certificate or a token" },
        { CONFIG(SERVER, "{exec: {args: [token]}}"), NULL,
          "kubeconfig f: users[0].user.exec: command must be specified for u to use exec authentication plugin" },
        { CONFIG(SERVER, "{exec: {command: aws}}"), NULL,
          "kubeconfig f: users[0].user.exec: apiVersion must be specified for u to use exec authentication plugin" },
        { CONFIG(SERVER, "{exec: {command: aws, apiVersion: client.authentication.k8s.io/v1alpha1}}"), NULL,
          "kubeconfig f: users[0].user.exec: exec plugin: invalid apiVersion "
          "\"client.authentication.k8s.io/v1alpha1\"" },
        { CONFIG(SERVER, "{exec: {command: aws, apiVersion: client.authentication.k8s.io/v1}}"), NULL,
          "kubeconfig f: users[0].user.exec: interactiveMode must be specified for u to use exec authentication "
          "plugin" },
        { CONFIG(SERVER, "{exec: {command: aws, apiVersion: client.authentication.k8s.io/v1beta1, interactiveMode: "
                         "Sometimes}}"),
          NULL, "kubeconfig f: users[0].user.exec: invalid interactiveMode for u: \"Sometimes\"" },
        { CONFIG(SERVER, "{exec: {command: aws, apiVersion: client.authentication.k8s.io/v1, env: [{value: a}]}}"),
          NULL,
          "kubeconfig f: users[0].user.exec: env variable name must be specified for u to use exec authentication "
          "plugin" },
        { CONFIG(SERVER, "{auth-provider: {name: gcp}}"), NULL,
          "kubeconfig f: users[0].user.auth-provider: not supported; use a client certificate or a token" },
        { CONFIG(SERVER, "{username: a, password: b}"), NULL,
          "kubeconfig f: users[0].user.username: API servers no longer accept passwords; use a certificate or a token" },
        { CONFIG(SERVER, "{username: '', as-groups: [a]}"), NULL,
          "kubeconfig f: users[0].user.as: not set, but as-uid, as-groups or as-user-extra is" },
        { CONFIG(SERVER, "{as: \"a\\nb\"}"), NULL,
          "kubeconfig f: users[0].user: the value for Impersonate-User contains a line break" },
        { CONFIG("{server: 'https://h', certificate-authority: missing.crt}", "{}"), NULL,
          "kubeconfig f: clusters[0].cluster: certificate-authority: read /nowhere/missing.crt: No such file or directory" },
        { CONFIG("{server: 'https://h', certificate-authority-data: '!!'}", "{}"), NULL,
          "kubeconfig f: clusters[0].cluster.certificate-authority-data: not base64" },
        { CONFIG("{server: 'https://h', certificate-authority-data: aGVsbG8=}", "{}"), NULL,
          "kubeconfig f: clusters[0].cluster: certificate authority: no PEM certificate found" },
        { CONFIG("{server: 'https://h', certificate-authority-data: aGVsbG8=, insecure-skip-tls-verify: true}", "{}"),
          NULL,
          "kubeconfig f: clusters[0].cluster: insecure-skip-tls-verify: must not be true if "
          "certificate-authority is set" },
        { CONFIG(SERVER, "{client-certificate-data: aGVsbG8=}"), NULL,
          "kubeconfig f: users[0].user: client-key: not set, but client-certificate is" },
        { CONFIG(SERVER, "{client-key-data: aGVsbG8=}"), NULL,
          "kubeconfig f: users[0].user: client-certificate: not set, but client-key is" },
        { CONFIG(SERVER, "{token: 'a b'}"), NULL, "kubeconfig f: users[0].user.token: contains white space" },
        { CONFIG(SERVER, "{tokenFile: token}"), NULL,
          "kubeconfig f: users[0].user.tokenFile: read /nowhere/token: No such file or directory" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct k8s_access *a = NULL;
        struct err err = ERR_INIT;
        int ret =
            k8s_kubeconfig_parse("f", "/nowhere", cases[i].text, strlen(cases[i].text), cases[i].context, &a, &err);
        if (ret >= 0 || a)
            fail_msg("accepted: %s", cases[i].text);
        assert_string_equal(err.msg, cases[i].error);
    }
}

/* Files of other tools and versions, as kubectl takes them. */
FACT(unknown_and_empty_fields_are_ignored)
{
    static const char *const cases[] = {
        CONFIG(SERVER,
               "{token: t, username: '', password: \"\", as: '', as-uid: '', as-groups: [], as-user-extra: {}}"),
        CONFIG(SERVER, "{token: t, exec: null, auth-provider: null}"),
        CONFIG("{server: 'HTTPS://10.0.0.1:6443'}", "{token: t}"),
        CONFIG("{server: 'https://10.0.0.1:6443', provider: minikube}",
               "{token: t, colour: [red]}") "last-modified: now\n",
        CONFIG(SERVER, "{token: old, token: t}") "current-context: z\ncurrent-context: x\n",
        "clusters: [{cluster: " SERVER "}]\nusers: [{user: {token: t}}]\ncontexts: [{context: {namespace: ns}}]\n",
        "clusters: [{name: c, cluster: " SERVER "}]\nusers: [{name: u, user: {token: t}}]\n"
        "contexts: [{context: {cluster: c, user: u, namespace: ns}}]\ncurrent-context: ''\n",
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(k8s_access_free) struct k8s_access *a = NULL;
        struct err err = ERR_INIT;
        if (k8s_kubeconfig_parse("f", "/", cases[i], strlen(cases[i]), NULL, &a, &err) < 0)
            fail_msg("%s\n%s", cases[i], err.msg);
        assert_string_equal(a->server, "https://10.0.0.1:6443");
        assert_string_equal(a->authorization, "Bearer t");
        assert_string_equal(a->namespace, "ns");
    }
}

FACT(impersonation_becomes_headers)
{
    static const char text[] = CONFIG(SERVER, "{as: u, as-uid: '7', as-groups: [a, b], as-user-extra: {x.io/k: [v]}}");
    AUTO(k8s_access_free) struct k8s_access *a = NULL;
    AUTO(buf_done) struct buf headers = BUF_TEXT;
    assert_int_equal(k8s_kubeconfig_parse("f", "/", text, strlen(text), NULL, &a, NULL), 0);
    for (char **header = a->impersonation; *header; header += 2)
        buf_printf(&headers, "%s=%s ", header[0], header[1]);
    assert_string_equal(buf_str(&headers), "Impersonate-User=u Impersonate-Uid=7 Impersonate-Group=a "
                                           "Impersonate-Group=b Impersonate-Extra-x.io%2Fk=v ");
}

FACT(a_context_selects_cluster_user_and_namespace)
{
    static const char text[] =
        CONFIG("{server: 'https://10.0.0.1:6443/', proxy-url: 'http://p:1', extensions: [{x: 1}]}", "{token: abc}");
    struct k8s_access *a = NULL;
    struct err err = ERR_INIT;
    if (k8s_kubeconfig_parse("f", "/", text, strlen(text), NULL, &a, &err) < 0)
        fail_msg("%s", err.msg);
    assert_string_equal(a->server, "https://10.0.0.1:6443");
    assert_string_equal(a->proxy, "http://p:1");
    assert_string_equal(a->namespace, "ns");
    assert_string_equal(a->context, "x");
    assert_string_equal(a->authorization, "Bearer abc");
    k8s_access_free(a);
}

FACT(a_missing_file_is_named)
{
    struct k8s_access *a = NULL;
    struct err err = ERR_INIT;
    assert_int_equal(k8s_kubeconfig_load("/nowhere/config", NULL, &a, &err), -ENOENT);
    assert_string_equal(err.msg, "kubeconfig: read /nowhere/config: No such file or directory");
}
