/* SPDX-License-Identifier: Apache-2.0 */
#include "manifest/manifest.h"

#include "fact.h"

#define DIGEST "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcde"
#define ENTRY(n, name, arch)                                                                                       \
    "{\"digest\":\"" DIGEST n "\",\"platform\":{\"os\":\"linux\",\"architecture\":\"" arch "\"},\"annotations\":{" \
    "\"org.opencontainers.image.ref.name\":\"" name "\"}}"
#define BARE(n) "{\"digest\":\"" DIGEST n "\"}"

FACT(entries_for_several_platforms_are_one_image)
{
    static const struct rt_platform amd = { "linux", "amd64", NULL };
    static const struct {
        const char *manifests, *kept; /* last digits; NULL: none of one image is for us */
    } cases[] = {
        { ENTRY("1", "a:1", "amd64") "," ENTRY("2", "a:1", "arm64"), "1" },
        { ENTRY("1", "a:1", "arm64") "," ENTRY("2", "a:1", "amd64") "," ENTRY("3", "b:1", "arm64"), "23" },
        { ENTRY("1", "", "arm64") "," ENTRY("2", "", "x86_64"), "2" },
        { ENTRY("1", "a:1", "arm64"), "1" }, /* alone it is taken for what it is */
        { ENTRY("1", "a:1", "arm64") "," ENTRY("2", "a:1", "s390x"), NULL },
        { BARE("1") "," BARE("2"), "12" },
        { BARE("1") "," ENTRY("2", "a:1", "arm64"), "12" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_unref) struct arena *arena = arena_new(MIB);
        AUTO(free) char *text = xasprintf("{\"manifests\":[%s]}", cases[i].manifests);
        struct image_document layout, ours;
        struct err err = ERR_INIT;
        char kept[8] = "";
        if (manifest_decode(text, strlen(text), arena, &layout, &err) < 0)
            fail_msg("%s", err.msg);
        int rc = layout_for_us(&layout, (struct platform_order){ &amd, 1 }, arena, &ours, &err);
        for (size_t k = 0; rc == 0 && k < ours.manifests.len; k++)
            kept[k] = ours.manifests.items[k].digest[strlen(DIGEST)];
        if (cases[i].kept ? rc != 0 || !str_eq(kept, cases[i].kept) : rc != -ENOENT)
            fail_msg("case %zu: %d '%s'", i, rc, kept);
    }
}
