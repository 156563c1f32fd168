/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nft_transaction.h - reads and changes an nftables table over netlink. Only new rules need the nft program, whose
 * start takes 5 ms of CPU time.
 *
 * Building a transaction is pure. The kernel applies it atomically and in order. While any process watches nftables,
 * the kernel holds a page for each changed element until the end, so a transaction should have at most a few thousand.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/cleanup.h"

struct err;

/* Keys and values have the kernel's layout: each field of a concatenation is padded to a multiple of four bytes. */
struct nft_set_element {
    const void *key;
    const void *key_end; /* The last key of a range in a concatenated interval set, or NULL. */
    size_t key_len;
    bool interval_end; /* The key is the first one after a range in a simple interval set. */
    const void *value; /* It is NULL in a set and in a verdict map. */
    size_t value_len;
    const char *chain; /* The verdict "goto CHAIN", or NULL. */
    bool jump;         /* The verdict is "jump CHAIN" instead. */
};

enum nft_object_kind { NFT_KIND_SET, NFT_KIND_CHAIN };

struct nft_transaction {
    uint8_t family;    /* an NFPROTO_ constant, for the changes that are added next */
    const char *table; /* borrowed */
    size_t len;        /* the number of changes */
    struct buf messages;
};
#define NFT_TRANSACTION_INIT(family_, table_)                        \
    {                                                                \
        .family = (family_), .table = (table_), .messages = BUF_TEXT \
    }
void nft_transaction_done(struct nft_transaction *t); /* It is empty afterwards, and can be used again. */
DEFINE_CLEANUP_DONE(struct nft_transaction, nft_transaction_done)

/* Adding an existing element fails only if its value differs. Deleting anything that is missing fails with -ENOENT. */
void nft_transaction_add_element(struct nft_transaction *t, const char *set, const struct nft_set_element *e);
void nft_transaction_delete_element(struct nft_transaction *t, const char *set, const struct nft_set_element *e);
void nft_transaction_flush(struct nft_transaction *t, enum nft_object_kind kind, const char *name);
void nft_transaction_delete(struct nft_transaction *t, enum nft_object_kind kind, const char *name);
void nft_transaction_delete_table(struct nft_transaction *t);

/* Returns a socket for commits, or -errno. Keep it open, because closing it can wait for an RCU grace period. */
int nft_socket_open(struct err *err);
/* Blocks for microseconds per change, and while another process commits. An empty transaction succeeds. */
int nft_transaction_commit(const struct nft_transaction *t, int fd, struct err *err);
/* The same, but it first opens *fd if that is -1. The caller closes it. */
int nft_transaction_commit_on(int *fd, const struct nft_transaction *t, struct err *err);

/* ---- for the watch, which must tell this process's transactions from others ---- */

/* The sockets of nft_socket_open() have port ids in an aligned range of this size. */
enum { NFT_OWN_PORTS = 256 };
uint32_t nft_first_own_port(void);
bool nft_port_is_own(uint32_t port);

/* The numbers of this process's commits, with those through nft and those that fail. They wrap around. Any thread. */
struct nft_own_commits {
    uint32_t started, ended;
};
struct nft_own_commits nft_own_commits(void);
void nft_own_commit_begin(void);
void nft_own_commit_end(void);

/* ---- listing ---- */

/* Both block, and treat a missing table or set as empty. The callbacks' arguments are valid during the call. */
typedef void (*nft_object_fn)(void *user, enum nft_object_kind kind, const char *name);
int nft_list_objects(uint8_t family, const char *table, nft_object_fn fn, void *user, struct err *err);
/* Only the key, the value and the chain are filled in. A catch-all element has an empty key. An element can appear
 * twice while the kernel resizes the set. */
typedef void (*nft_element_fn)(void *user, const struct nft_set_element *e);
int nft_list_elements(uint8_t family, const char *table, const char *set, nft_element_fn fn, void *user,
                      struct err *err);
/* Blocks. A missing chain is empty. It returns false after an error. */
bool nft_chain_is_empty(uint8_t family, const char *table, const char *chain);
/* Blocks. Adds the packets that the chain's rules have counted to *sum. A missing chain has none. fd is as for
 * nfnetlink_dump_on(). */
int nft_chain_packets(int *fd, uint8_t family, const char *table, const char *chain, uint64_t *sum);
