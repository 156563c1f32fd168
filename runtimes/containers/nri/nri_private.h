/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include <sys/stat.h>

#include "base/list.h"
#include "base/loop.h"
#include "mux.h"
#include "nri/nri.h"

#define LOG_MODULE "nri"

enum {
    LIMIT_NRI_PLUGINS = 64,
    LIMIT_NRI_QUEUED_CALLS = 4096, /* for one plugin, which is disconnected beyond that */
    LIMIT_NRI_UPDATES = 16384,     /* in progress; further ones fail */
};

struct nri_listener {
    int fd;
    bool is_taken;    /* Another runtime serves the socket. */
    struct stat file; /* It identifies the socket, which another runtime may replace. */
    struct loop_fd watch;
    struct loop_timer retry;
};

struct nri {
    struct loop *loop;
    struct nri_config config;
    struct nri_listener listener;
    struct list plugins, programs, batches;
    struct map deliveries; /* pod ID → its first event; container ID → its creation, while that waits for updates */
    uint32_t joins;        /* counts the plugins that have joined */
    uint64_t messages;     /* numbers the messages with updates in the order of their arrival */
    size_t updates_len;
    struct loop_timer scan_retry;
};

/* ---- connection.c: the socket of a plugin, and the calls on it ---- */

struct nri_plugin;
struct nri_call {
    struct list node;
    enum nri_event_type event;
    const char *method;
    struct json_bytes request; /* borrowed until done() */
    /* response is NULL if the plugin has failed, or has turned out not to subscribe to the event. */
    void (*done)(struct nri_call *call, struct nri_plugin *plugin, const struct ttrpc_response *response);
};

enum nri_plugin_state { NRI_REGISTERING, NRI_CONFIGURING, NRI_SYNCHRONIZING, NRI_READY };

struct nri_plugin {
    struct nri *nri;
    struct list node;
    struct nri_program *program; /* NULL: the plugin has connected by itself. */
    char *name;                  /* "10-logger"; NULL until it registers */
    char *config;
    enum nri_plugin_state state;
    uint32_t events;        /* Bit 0 stands for event 1. */
    uint32_t joined;        /* the value of nri->joins from which on it gets events; 0: it gets none yet */
    bool uses_state_change; /* It predates the separate methods for notifications. */
    char *failure;          /* If this is set, the plugin is about to be freed. */

    int fd;
    struct loop_fd watch;
    struct nri_mux input;
    struct buf output;
    struct loop_timer deadline;
    struct loop_defer close;
    struct list queue;
    size_t queue_len;
    struct nri_call *current, handshake;
    uint32_t stream; /* of the current call */

    struct {
        char **ids; /* of the pods, and then of the containers */
        size_t pods_len, next;
        struct buf request;
        struct loop_timer step;
    } sync;
};

void nri_connection_open(struct nri_plugin *p, int fd);
void nri_connection_close(struct nri_plugin *p);
void nri_connection_call(struct nri_plugin *p, struct nri_call *call); /* No other call may be in progress. */
void nri_connection_queue(struct nri_plugin *p, struct nri_call *call);
void nri_connection_respond(struct nri_plugin *p, uint32_t stream, const struct ttrpc_response *response);
/* Disconnects the plugin in a later callback. */
__attribute__((format(printf, 2, 3))) void nri_connection_fail(struct nri_plugin *p, const char *format, ...);

/* ---- plugin.c: registration, synchronization, and the calls of a plugin ---- */

struct nri_plugin *nri_plugin_new(struct nri *nri, int fd); /* It takes the descriptor. */
void nri_plugin_free(struct nri_plugin *p);
/* The plugin is synchronized with the objects that exist now, and gets the events from now on. */
void nri_plugin_join(struct nri_plugin *p);
bool nri_plugin_subscribes(const struct nri_plugin *p, enum nri_event_type type);
void nri_plugin_on_request(struct nri_plugin *p, uint32_t stream, const struct ttrpc_request *request);
bool nri_plugin_has_index(const char *name); /* Pure */

/* ---- updates.c ---- */

struct nri_batch {
    struct nri *nri;
    struct list node;
    struct arena *arena;
    size_t pending, prompt;    /* The prompt ones concern running containers, so no creation delays them. */
    struct err err;            /* the first failure */
    struct nri_plugin *caller; /* It gets the result as the response on this stream. */
    uint32_t stream;
    struct loop_timer *waiter; /* It is made to fire after the prompt ones. */
};
/* Starts the updates and evictions, which are in the arena, and logs their failures. The batch lives as long as the
 * arena, and is complete when nothing is pending. */
struct nri_batch *nri_batch_start(struct nri *nri, const struct nri_changes *changes, uint64_t message,
                                  struct arena *arena);
void nri_batch_report(struct nri_batch *batch);

/* ---- event.c, launch.c, listener.c ---- */

/* Keeps the older updates of events that are still with other plugins from undoing this one. */
void nri_deliveries_supersede(struct nri *nri, const struct nri_update *newer, uint64_t message);
void nri_deliveries_abandon(struct nri *nri);
void nri_programs_start(struct nri *nri);
void nri_programs_stop(struct nri *nri);
void nri_program_on_disconnect(struct nri_program *program);
void nri_listener_start(struct nri *nri);
void nri_listener_stop(struct nri *nri);
