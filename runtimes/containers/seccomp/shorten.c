/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shorten.c - rewrites a seccomp BPF program as an equivalent one with a quarter of the instructions.
 *
 * libseccomp emits a comparison for each system call, although adjacent numbers mostly have the same action. The kernel
 * translates every instruction at each container start. This code therefore interprets the program for each range of
 * numbers, and replaces it with a binary search over the ranges. Instructions that test arguments are copied.
 *
 * The new program is emitted backwards, because all jumps go forward. A label is a distance from the program's end.
 */
#include <linux/seccomp.h>
#include <stddef.h>

#include "base/cleanup.h"
#include "base/mem.h"
#include "compile.h"

enum { NR, ARCH, WORDS }; /* the first two 32-bit words of struct seccomp_data; the arguments come later */
enum { JUMP_MAX = UINT8_MAX };
#define WORD_LIMIT (UINT64_C(1) << 32)
_Static_assert(offsetof(struct seccomp_data, nr) == NR * 4 && offsetof(struct seccomp_data, arch) == ARCH * 4, "");

struct shortener {
    const struct sock_filter *old;
    struct sock_filter backwards[BPF_MAXINSNS];
    size_t len;
    size_t copy_of[BPF_MAXINSNS];     /* the label of each old instruction; 0: not copied yet */
    size_t nearest[BPF_MAXINSNS + 1]; /* for each label, the last emitted label that leads to it */
    uint64_t word[WORDS];             /* the input with which the old program is interpreted */
    uint64_t until[WORDS];            /* the lowest larger input that may take another branch */
    bool failed;                      /* An instruction is unsupported, or the result is too long. */
};
struct range {
    uint32_t from;
    size_t label;
};

static size_t emit_insn(struct shortener *s, struct sock_filter f)
{
    if (s->len == BPF_MAXINSNS)
        s->failed = true;
    else
        s->backwards[s->len++] = f;
    return s->nearest[s->len] = s->len;
}

/* Returns a label that leads to label, and that the next instruction reaches by skipping at most max_skip others. */
static size_t label_within_reach(struct shortener *s, size_t label, size_t max_skip)
{
    if (s->len - s->nearest[label] > max_skip) {
        size_t jump = emit_insn(s, (struct sock_filter)BPF_STMT(BPF_JMP | BPF_JA, (uint32_t)(s->len - label)));

        s->nearest[label] = jump;
    }
    return s->nearest[label];
}

static size_t emit_branch(struct shortener *s, struct sock_filter f, size_t yes, size_t no)
{
    yes = label_within_reach(s, yes, JUMP_MAX - 1); /* A jump for the other branch may be inserted in between. */
    no = label_within_reach(s, no, JUMP_MAX);
    f.jt = (uint8_t)(s->len - yes);
    f.jf = (uint8_t)(s->len - no);
    return emit_insn(s, f);
}

static size_t emit_before(struct shortener *s, struct sock_filter f, size_t next)
{
    (void)label_within_reach(s, next, 0);
    return emit_insn(s, f);
}

/* Copies the old program from the instruction with this index, and returns the label of the copy. */
static size_t copy_from(struct shortener *s, size_t at)
{
    const struct sock_filter f = s->old[at];

    if (s->copy_of[at])
        return s->copy_of[at];
    if (BPF_CLASS(f.code) == BPF_RET) {
        s->copy_of[at] = emit_insn(s, f);
    } else if (f.code == (BPF_JMP | BPF_JA)) {
        s->copy_of[at] = copy_from(s, at + 1 + f.k);
    } else if (BPF_CLASS(f.code) == BPF_JMP) {
        size_t yes = copy_from(s, at + 1 + f.jt), no = copy_from(s, at + 1 + f.jf);

        s->copy_of[at] = emit_branch(s, f, yes, no);
    } else {
        s->copy_of[at] = emit_before(s, f, copy_from(s, at + 1));
    }
    return s->copy_of[at];
}

/* Interprets the old program for s->word. Returns the index of its return instruction or its first argument load. */
static size_t interpret_old_program(struct shortener *s)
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

static size_t emit_search_tree(struct shortener *s, const struct range *r, size_t len)
{
    if (len == 1)
        return r->label;
    size_t above = emit_search_tree(s, r + len / 2, len - len / 2), below = emit_search_tree(s, r, len / 2);
    return emit_branch(s, (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, r[len / 2].from, 0, 0), above, below);
}

/* Emits a binary search on one word. The search on the architecture leads to searches on the system call number. */
static size_t emit_word_search(struct shortener *s, unsigned which)
{
    AUTO(free) struct range *ranges = NULL;
    size_t len = 0, cap = 0;

    for (s->word[which] = 0; s->word[which] < WORD_LIMIT && !s->failed; s->word[which] = s->until[which]) {
        s->until[which] = WORD_LIMIT;
        size_t label = which == ARCH ? emit_word_search(s, NR) : copy_from(s, interpret_old_program(s));

        if (len > 0 && ranges[len - 1].label == label)
            continue;
        ranges = xgrow(ranges, &cap, len + 1, sizeof(*ranges));
        ranges[len++] = (struct range){ (uint32_t)s->word[which], label };
    }
    if (len <= 1)
        return len ? ranges->label : 0;
    return emit_before(s, (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS, which * 4),
                       emit_search_tree(s, ranges, len));
}

void seccomp_shorten(struct buf *program)
{
    AUTO(free) struct shortener *s = NEW(struct shortener);
    const size_t old_len = program->len / sizeof(*s->old);

    if (old_len == 0 || old_len > BPF_MAXINSNS)
        return;
    s->old = (const struct sock_filter *)(const void *)program->data;
    (void)label_within_reach(s, emit_word_search(s, ARCH), 0);
    if (s->failed || s->len >= old_len)
        return;
    buf_clear(program);
    while (s->len > 0)
        buf_add(program, &s->backwards[--s->len], sizeof(*s->backwards));
}
