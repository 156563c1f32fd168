/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keep.c - a command that uses the store interfaces of Spin and wasmCloud.
 *
 *   keep [set KEY VALUE | get KEY | delete KEY | keys | add KEY N | open STORE | sql STATEMENT | variable NAME |
 *         gpu]...
 *
 * Each command prints a line, except gpu, which calls an unsupported interface.
 *
 * World: keeper
 * Adapter: command
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "abi.h"

#define KEYS      "fermyon:spin/key-value@2.0.0"
#define SQLITE    "fermyon:spin/sqlite@2.0.0"
#define VARIABLES "fermyon:spin/variables@2.0.0"
#define DRAFT     "wasi:keyvalue/store@0.2.0-draft"
#define ATOMICS   "wasi:keyvalue/atomics@0.2.0-draft"

struct call_result { /* This is result<…, error>. An error starts with its kind, and the last kind has a message. */
    uint8_t failed;
    union {
        int32_t handle;
        uint8_t yes;
        uint8_t kind;
        struct text text;
        struct list list;
        struct {
            uint8_t is_some;
            struct text value;
        } option;
        struct {
            uint8_t kind;
            struct text message;
        } error;
    };
};
struct value { /* an SQLite value */
    uint8_t kind;
    union {
        int64_t integer;
        double real;
        struct text text;
    };
};
struct row {
    const struct value *at;
    uint32_t len;
};
struct rows {
    uint8_t failed;
    struct list columns;
    const struct row *at;
    uint32_t len;
};
struct sum {
    uint8_t failed;
    uint64_t value;
};

IMPORT(KEYS, "[static]store.open") void store_open(const char *name, uint32_t len, struct call_result *ret);
IMPORT(KEYS, "[method]store.get") void store_get(int32_t self, const char *key, uint32_t len, struct call_result *ret);
IMPORT(KEYS, "[method]store.set")
void store_set(int32_t self, const char *key, uint32_t len, const char *value, uint32_t value_len,
               struct call_result *ret);
IMPORT(KEYS, "[method]store.delete")
void store_delete(int32_t self, const char *key, uint32_t len, struct call_result *ret);
IMPORT(KEYS, "[method]store.get-keys") void store_keys(int32_t self, struct call_result *ret);
IMPORT(DRAFT, "open") void bucket_open(const char *name, uint32_t len, struct call_result *ret);
IMPORT(ATOMICS, "increment")
void bucket_add(int32_t self, const char *key, uint32_t len, uint64_t delta, struct sum *ret);
IMPORT(SQLITE, "[static]connection.open") void database_open(const char *name, uint32_t len, struct call_result *ret);
IMPORT(SQLITE, "[method]connection.execute")
void database_execute(int32_t self, const char *statement, uint32_t len, const struct value *parameters, uint32_t count,
                      struct rows *ret);
IMPORT(VARIABLES, "get") void variable_get(const char *name, uint32_t len, struct call_result *ret);
IMPORT("fermyon:spin/gpu@2.0.0", "generate-embeddings")
void embed(const char *model, uint32_t len, const struct text *texts, uint32_t count, struct call_result *ret);

static int32_t open_store_or_report(const char *name)
{
    struct call_result a;
    store_open(name, (uint32_t)strlen(name), &a);
    if (a.failed)
        printf("store %s: error %d\n", name, a.error.kind);
    return a.failed ? -1 : a.handle;
}

static void print(const struct call_result *a)
{
    if (a->failed)
        printf("error %d %.*s\n", a->error.kind, (int)a->error.message.len,
               a->error.kind == 3 ? a->error.message.at : "");
    else
        printf("done\n");
}

static void print_value(const struct value *v)
{
    if (v->kind == 0)
        printf(" %lld", (long long)v->integer);
    else if (v->kind == 2)
        printf(" %.*s", (int)v->text.len, v->text.at);
    else
        printf(" (%d)", v->kind);
}

static void query(const char *statement)
{
    struct call_result database;
    struct rows rows;
    database_open("default", 7, &database);
    if (database.failed) {
        printf("database: error %d\n", database.error.kind);
        return;
    }
    database_execute(database.handle, statement, (uint32_t)strlen(statement), NULL, 0, &rows);
    printf(rows.failed ? "refused" : "rows:");
    for (uint32_t i = 0; !rows.failed && i < rows.len; i++)
        for (uint32_t k = 0; k < rows.at[i].len; k++)
            print_value(&rows.at[i].at[k]);
    printf("\n");
}

static int by_text(const void *a, const void *b)
{
    const struct text *x = a, *y = b;
    int r = memcmp(x->at, y->at, x->len < y->len ? x->len : y->len);
    return r ? r : (int)x->len - (int)y->len;
}

static char **run_store_command(char **arg, int32_t store)
{
    const char *command = *arg++, *key = *arg ? *arg : "";
    uint32_t len = (uint32_t)strlen(key);
    struct call_result a;
    struct sum sum;
    if (!strcmp(command, "keys")) {
        store_keys(store, &a);
        qsort((void *)(uintptr_t)a.list.at, a.list.len, sizeof(*a.list.at), by_text);
        for (uint32_t i = 0; i < a.list.len; i++)
            printf("%s%.*s", i ? " " : "", (int)a.list.at[i].len, a.list.at[i].at);
        printf("\n");
        return arg;
    }
    if (!strcmp(command, "gpu")) {
        embed("m", 1, NULL, 0, &a);
        return arg;
    }
    if (!strcmp(command, "set")) {
        store_set(store, key, len, arg[1], (uint32_t)strlen(arg[1]), &a);
        print(&a);
        return arg + 2;
    }
    if (!strcmp(command, "add")) {
        bucket_open("default", 7, &a);
        bucket_add(a.handle, key, len, strtoull(arg[1], NULL, 10), &sum);
        printf(sum.failed ? "no number\n" : "%llu\n", (unsigned long long)sum.value);
        return arg + 2;
    }
    if (!strcmp(command, "get")) {
        store_get(store, key, len, &a);
        printf("%.*s\n", a.option.is_some ? (int)a.option.value.len : 6,
               a.option.is_some ? a.option.value.at : "(none)");
    } else if (!strcmp(command, "delete")) {
        store_delete(store, key, len, &a);
        print(&a);
    } else if (!strcmp(command, "open")) {
        printf("%s\n", open_store_or_report(key) >= 0 ? "opened" : "not opened");
    } else if (!strcmp(command, "sql")) {
        query(key);
    } else if (!strcmp(command, "variable")) {
        variable_get(key, len, &a);
        printf("%.*s\n", a.failed ? 6 : (int)a.text.len, a.failed ? "(none)" : a.text.at);
    }
    return arg + 1;
}

int main(int argc, char **argv)
{
    char **arg = argv + 1;
    int32_t store = open_store_or_report("default");
    (void)argc;
    while (*arg) {
        arg = run_store_command(arg, store);
        (void)fflush(stdout);
    }
    return 0;
}
