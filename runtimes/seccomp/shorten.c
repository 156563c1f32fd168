/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shorten.c - a program that says the same in a quarter of the instructions.
 *
 * libseccomp compares with the number of each call, but neighbours mostly share their verdict. The kernel translates
 * every instruction at each start of a container. So the program is run here for one range of numbers after the other,
 * and a search tree over the ranges takes its place. What looks at a call's arguments is copied.
 *
 * The new program is written from its end, because all jumps lead forward. A label is a distance from that end.
 */
#include <linux/seccomp.h>
#include <stddef.h>

#include "base/cleanup.h"
#include "base/mem.h"
#include "compile.h"

enum { NR, ARCH, WORDS }; /* the first two of struct seccomp_data; arguments follow */
enum { JUMP_MAX = UINT8_MAX };
#define BEYOND (UINT64_C(1) << 32)
_Static_assert(offsetof(struct seccomp_data, nr) == NR * 4 && offsetof(struct seccomp_data, arch) == ARCH * 4, "");

struct shortener {
    const struct sock_filter *old;
    struct sock_filter backwards[BPF_MAXINSNS];
    size_t len;
    size_t copy_of[BPF_MAXINSNS];     /* by place in the old program: its label; 0: none yet */
    size_t nearest[BPF_MAXINSNS + 1]; /* by label: the latest that leads there */
    uint64_t word[WORDS];             /* what the old program is run for */
    uint64_t until[WORDS];            /* from these values on it may run another way */
    bool failed;                      /* it does something that is not known here, or grows too long */
};
struct range {
    uint32_t from;
    size_t label;
};

static size_t put(struct shortener *s, struct sock_filter f)
{
    if (s->len == BPF_MAXINSNS)
        s->failed = true;
    else
        s->backwards[s->len++] = f;
    return s->nearest[s->len] = s->len;
}

/* A label that leads there, and that the next instruction reaches by skipping at most so many. */
static size_t within(struct shortener *s, size_t label, size_t most)
{
    if (s->len - s->nearest[label] > most) {
        size_t jump = put(s, (struct sock_filter)BPF_STMT(BPF_JMP | BPF_JA, (uint32_t)(s->len - label)));

        s->nearest[label] = jump;
    }
    return s->nearest[label];
}

static size_t put_branch(struct shortener *s, struct sock_filter f, size_t yes, size_t no)
{
    yes = within(s, yes, JUMP_MAX - 1); /* a jump for the other may come between */
    no = within(s, no, JUMP_MAX);
    f.jt = (uint8_t)(s->len - yes);
    f.jf = (uint8_t)(s->len - no);
    return put(s, f);
}

static size_t put_before(struct shortener *s, struct sock_filter f, size_t next)
{
    (void)within(s, next, 0);
    return put(s, f);
}

/* The old program from this place on. */
static size_t copy_from(struct shortener *s, size_t at)
{
    const struct sock_filter f = s->old[at];

    if (s->copy_of[at])
        return s->copy_of[at];
    if (BPF_CLASS(f.code) == BPF_RET) {
        s->copy_of[at] = put(s, f);
    } else if (f.code == (BPF_JMP | BPF_JA)) {
        s->copy_of[at] = copy_from(s, at + 1 + f.k);
    } else if (BPF_CLASS(f.code) == BPF_JMP) {
        size_t yes = copy_from(s, at + 1 + f.jt), no = copy_from(s, at + 1 + f.jf);

        s->copy_of[at] = put_branch(s, f, yes, no);
    } else {
        s->copy_of[at] = put_before(s, f, copy_from(s, at + 1));
    }
    return s->copy_of[at];
}

/* Runs the old program for s->word. Returns the place of its verdict, or of its first look at an argument. */
static size_t run_old(struct shortener *s)
{
    for (size_t at = 0, loaded = WORDS;; at++) {
        const struct sock_filter f = s->old[at];
        const bool loads = f.code == (BPF_LD | BPF_W | BPF_ABS);
        const uint64_t k = f.k, a = loaded < WORDS ? s->word[loaded] : 0;
        uint64_t until;

        if (f.code == (BPF_RET | BPF_K) || (loads && k / 4 >= WORDS))
            return at;
        if (loads || f.code == (BPF_JMP | BPF_JA)) {
            loaded = loads ? k / 4 : loaded;
            at += loads ? 0 : k;
            continue;
        }
        if (loaded < WORDS && f.code == (BPF_JMP | BPF_JEQ | BPF_K)) {
            at += a == k ? f.jt : f.jf;
            until = a < k ? k : k + 1;
        } else if (loaded < WORDS && (f.code == (BPF_JMP | BPF_JGT | BPF_K) || f.code == (BPF_JMP | BPF_JGE | BPF_K))) {
            until = BPF_OP(f.code) == BPF_JGT ? k + 1 : k;
            at += a >= until ? f.jt : f.jf;
        } else {
            s->failed = true;
            return at;
        }
        if (until > a && until < s->until[loaded])
            s->until[loaded] = until;
    }
}

static size_t put_tree(struct shortener *s, const struct range *r, size_t len)
{
    if (len == 1)
        return r->label;
    size_t above = put_tree(s, r + len / 2, len - len / 2), below = put_tree(s, r, len / 2);
    return put_branch(s, (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, r[len / 2].from, 0, 0), above, below);
}

/* A search for this word: for the architecture, and within each for the number. */
static size_t put_search(struct shortener *s, unsigned which)
{
    AUTO(free) struct range *ranges = NULL;
    size_t len = 0, cap = 0;

    for (s->word[which] = 0; s->word[which] < BEYOND && !s->failed; s->word[which] = s->until[which]) {
        s->until[which] = BEYOND;
        size_t label = which == ARCH ? put_search(s, NR) : copy_from(s, run_old(s));

        if (len > 0 && ranges[len - 1].label == label)
            continue;
        ranges = xgrow(ranges, &cap, len + 1, sizeof(*ranges));
        ranges[len++] = (struct range){ (uint32_t)s->word[which], label };
    }
    if (len <= 1)
        return len ? ranges->label : 0;
    return put_before(s, (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS, which * 4), put_tree(s, ranges, len));
}

void seccomp_shorten(struct buf *program)
{
    AUTO(free) struct shortener *s = NEW(struct shortener);
    const size_t old_len = program->len / sizeof(*s->old);

    if (old_len == 0 || old_len > BPF_MAXINSNS)
        return;
    s->old = (const struct sock_filter *)(const void *)program->data;
    (void)within(s, put_search(s, ARCH), 0);
    if (s->failed || s->len >= old_len)
        return;
    buf_clear(program);
    while (s->len > 0)
        buf_add(program, &s->backwards[--s->len], sizeof(*s->backwards));
}
