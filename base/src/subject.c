/* SPDX-License-Identifier: Apache-2.0 */
#include "base/subject.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"

static _Thread_local _Atomic uint64_t current; /* A signal handler and a monitoring thread read it. */
static struct map tenants;                     /* subject → uint64_t */

uint64_t subject_of(const char *name)
{
    return str_hash(name, strlen(name));
}

uint64_t subject_current(void)
{
    return atomic_load_explicit(&current, memory_order_relaxed);
}

uint64_t subject_swap(uint64_t subject)
{
    const uint64_t previous = subject_current();

    atomic_store_explicit(&current, subject, memory_order_relaxed);
    atomic_signal_fence(memory_order_seq_cst);
    return previous;
}

const _Atomic uint64_t *subject_variable(void)
{
    return &current;
}

struct subject_key subject_key(uint64_t subject)
{
    struct subject_key key;

    str_hex(&subject, sizeof(subject), key.text);
    return key;
}

void subject_set_tenant(uint64_t subject, uint64_t tenant)
{
    const struct subject_key key = subject_key(subject);

    if (!tenant) {
        free(map_remove(&tenants, key.text));
        if (map_len(&tenants) == 0)
            map_done(&tenants);
        return;
    }
    uint64_t *value = map_get(&tenants, key.text);

    if (!value) {
        value = NEW(uint64_t);
        (void)map_put(&tenants, key.text, value);
    }
    *value = tenant;
}

uint64_t subject_tenant(uint64_t subject)
{
    if (!subject) /* The loops of other threads have no other subject. */
        return 0;
    const uint64_t *tenant = map_get(&tenants, subject_key(subject).text);

    return tenant ? *tenant : subject;
}
