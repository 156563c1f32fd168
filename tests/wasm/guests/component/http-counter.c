/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http-counter.c - an HTTP handler that counts the requests for each path in the default store, and responds with the
 * count.
 *
 * World: counter
 * Flags: -mexec-model=reactor
 */
#include "answer.h"

struct sum {
    uint8_t failed;
    union {
        uint64_t value;
        uint32_t error[3];
    };
};
struct bucket {
    uint8_t failed;
    union {
        int32_t handle;
        uint32_t error[3];
    };
};

IMPORT("wasi:keyvalue/store@0.2.0-draft", "open") void bucket_open(const char *name, uint32_t len, struct bucket *ret);
IMPORT("wasi:keyvalue/atomics@0.2.0-draft", "increment")
void bucket_add(int32_t self, const char *key, uint32_t len, uint64_t delta, struct sum *ret);

static uint64_t count(struct text key)
{
    struct bucket bucket;
    struct sum sum;
    bucket_open("default", 7, &bucket);
    if (bucket.failed)
        __builtin_trap();
    bucket_add(bucket.handle, key.at, key.len, 1, &sum);
    if (sum.failed)
        __builtin_trap();
    return sum.value;
}

EXPORT("wasi:http/incoming-handler@" WASI "#handle") void handle(int32_t request, int32_t outparam)
{
    struct option_text path;
    char digits[20];
    uint32_t start = sizeof digits;
    request_path(request, &path);
    for (uint64_t n = count(path.text); n > 0; n /= 10)
        digits[--start] = (char)('0' + n % 10);
    struct answer a = answer_begin(outparam, 200);
    answer_write(&a, digits + start, sizeof digits - start);
    answer_end(&a);
    request_drop(request);
}
