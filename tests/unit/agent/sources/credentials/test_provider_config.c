/* SPDX-License-Identifier: Apache-2.0 */
#include "credentials_private.h"

#include "fact.h"

#define HEAD "apiVersion: kubelet.config.k8s.io/v1\nkind: CredentialProviderConfig\nproviders:\n"
#define API  "apiVersion: credentialprovider.kubelet.k8s.io/v1"
#define GOOD "{name: p, " API ", matchImages: ['*.io'], defaultCacheDuration: 12h"

static char names[64];
static int record_name(void *user, const struct provider_spec *spec, struct err *err)
{
    (void)user, (void)err;
    strcat(strcat(names, spec->name), " ");
    return 0;
}

static int read_text(const char *name, const char *text, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 << 20);
    names[0] = '\0';
    return provider_config_read(fact_file(name, text), arena, record_name, NULL, err);
}

FACT(files_are_read_or_refused_with_the_field)
{
#define TOKEN(more) HEAD "- " GOOD ", tokenAttributes: {" more "}}"
    static const struct {
        const char *text, *names, *error;
    } cases[] = {
        { HEAD "- " GOOD "}\n- " GOOD ", args: [get], env: [{name: A, value: b}]}", "p p ", NULL },
        { "{\"apiVersion\":\"kubelet.config.k8s.io/v1beta1\",\"kind\":\"CredentialProviderConfig\",\"providers\":[{"
          "\"name\":\"p\",\"matchImages\":[\"a.b\"],\"defaultCacheDuration\":\"0s\","
          "\"apiVersion\":\"credentialprovider.kubelet.k8s.io/v1alpha1\"}]}",
          "p ", NULL },
        { TOKEN("serviceAccountTokenAudience: a, requireServiceAccount: true, cacheType: Token"), "p ", NULL },
        { "kind: Pod\napiVersion: v1", "", "expected kind CredentialProviderConfig" },
        { HEAD "  []", "", "providers: Required value" },
        { HEAD "- " GOOD ", matchImage: x}", "", "providers[0].matchImage: unknown field" },
        { HEAD "- {name: ../p, " API ", matchImages: [a], defaultCacheDuration: 1s}", "", "providers[0]: name: " },
        { HEAD "- {name: p, apiVersion: v1, matchImages: [a], defaultCacheDuration: 1s}", "",
          "providers[0]: apiVersion: " },
        { HEAD "- {name: p, " API ", defaultCacheDuration: 1s}", "", "providers[0]: matchImages: Required value" },
        { HEAD "- {name: p, " API ", matchImages: [a]}", "", "providers[0]: defaultCacheDuration: Required value" },
        { HEAD "- {name: p, " API ", matchImages: [a], defaultCacheDuration: -1s}", "", "got \"-1s\"" },
        { TOKEN("requireServiceAccount: true, cacheType: Token"), "", "serviceAccountTokenAudience: Required value" },
        { TOKEN("serviceAccountTokenAudience: a, cacheType: Token"), "", "requireServiceAccount: Required value" },
        { TOKEN("serviceAccountTokenAudience: a, requireServiceAccount: true"), "", "cacheType: expected" },
        { TOKEN("serviceAccountTokenAudience: a, requireServiceAccount: true, cacheType: Token, "
                "requiredServiceAccountAnnotationKeys: [k], optionalServiceAccountAnnotationKeys: [k]"),
          "", "annotation key \"k\" cannot be both required and optional" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;
        int r = read_text("c.yaml", cases[i].text, &err);
        if ((r == 0) != !cases[i].error || !str_eq(names, cases[i].names) ||
            (r < 0 && (!strstr(err.msg, cases[i].error) || !strstr(err.msg, "c.yaml"))))
            fail_msg("%s\n%d \"%s\" %s", cases[i].text, r, names, err.msg);
    }
}

FACT(a_directory_is_read_in_name_order)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 << 20);
    struct err err = ERR_INIT;
    assert_int_equal(provider_config_read(fact_folder(), arena, record_name, NULL, &err), -ENOENT);
    (void)read_text("b.json", HEAD "- {name: two, " API ", matchImages: [a], defaultCacheDuration: 1s}", &err);
    (void)read_text("a.yml", HEAD "- {name: one, " API ", matchImages: [a], defaultCacheDuration: 1s}", &err);
    (void)read_text("0.txt", "rubbish", &err);
    names[0] = '\0';
    assert_int_equal(provider_config_read(fact_folder(), arena, record_name, NULL, &err), 0);
    assert_string_equal(names, "one two ");
}
