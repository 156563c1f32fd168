/* SPDX-License-Identifier: Apache-2.0 */
/*
 * offline_dns.c - runs oarsman-dns and redirects the queries to it.
 *
 * The agent holds the sockets for as long as the rules exist, so no other process can bind their ports. Everything ends
 * with the agent's process, so nothing is recorded.
 */
#include "dns/offline_dns.h"

#include <ctype.h>
#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/log.h"
#include "base/proc.h"
#include "base/str.h"
#include "records.h"
#include "responder/protocol.h"

static const char mod[] = "dns";

enum { CHECK_RESOLV_CONF_MS = 2000, BACKLOG = 128 };
enum { ARG_PROGRAM, ARG_DOMAIN, ARG_RESOLV_CONF };

struct offline_dns {
    struct loop *loop;
    const struct offline_dns_config *config;
    char **argv;
    char *bridge;
    struct dns_objects objects;
    struct dns_objects next;         /* They replace the objects while nothing is open. items NULL: none */
    struct fiber *fiber;             /* It frees this struct after its cancellation. */
    struct fiber_event interruption; /* The responder has failed, or there are new objects. */
    struct err responder_err;
    struct loop_timer timer;
    struct backoff retry;
    struct proc responder;
    struct file_stamp resolv_conf;
    /* A worker's job owns the following fields while it runs. */
    struct rt_dns_redirect redirect;
    struct dns_omissions omissions;
    int zone_fd, rules_fd, sockets[RT_DNS_TRANSPORT_NR];
};

/* ---- on a worker ---- */

/* Makes the socket report each packet's destination address. An IPv6 socket also accepts IPv4. Fails with errno. */
static int set_dns_socket_options(int fd, bool ipv6)
{
    const int off = 0, on = 1;

    if (!ipv6)
        return setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &on, sizeof(on));
    if (setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)) < 0)
        return -1;
    return setsockopt(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof(on));
}

/* The socket serves both families if the kernel has IPv6. */
static int open_dns_socket(enum rt_dns_transport transport, uint16_t *ret_port, struct err *err)
{
    const int type = (transport == RT_DNS_UDP ? SOCK_DGRAM : SOCK_STREAM) | SOCK_NONBLOCK | SOCK_CLOEXEC;
    AUTO(close) int fd = socket(AF_INET6, type, 0);
    const bool ipv6 = fd >= 0 || errno != EAFNOSUPPORT;
    struct sockaddr_in6 any = { .sin6_family = ipv6 ? AF_INET6 : AF_INET }; /* Both have the port at one offset. */
    socklen_t len = sizeof(any);

    if (!ipv6)
        fd = socket(AF_INET, type, 0);
    int r = fd;
    if (r >= 0)
        r = set_dns_socket_options(fd, ipv6);
    if (r >= 0)
        r = bind(fd, (struct sockaddr *)&any, len);
    if (r >= 0)
        r = getsockname(fd, (struct sockaddr *)&any, &len);
    if (r >= 0 && transport == RT_DNS_TCP)
        r = listen(fd, BACKLOG);
    if (r < 0)
        return err_errno(err, errno, "open a DNS socket");
    *ret_port = ntohs(any.sin6_port);
    return TAKE_FD(fd);
}

static int write_zone(struct offline_dns *dns, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_DNS_ZONE_BYTES);

    dns->omissions = dns_records_write(dns->objects, dns->argv[ARG_DOMAIN], &text);
    dns->zone_fd = memfd_create("zone", MFD_CLOEXEC);
    if (dns->zone_fd < 0)
        return err_errno(err, errno, "create the zone file");
    return file_write_all(dns->zone_fd, text.data, text.len, err);
}

static int open_dns(void *user, struct err *err)
{
    struct offline_dns *dns = user;

    const int r = write_zone(dns, err);
    if (r < 0)
        return r;
    for (enum rt_dns_transport transport = 0; transport < RT_DNS_TRANSPORT_NR; transport++) {
        dns->sockets[transport] = open_dns_socket(transport, &dns->redirect.ports[transport], err);
        if (dns->sockets[transport] < 0)
            return err->code;
    }
    dns->rules_fd = rt_dns_redirect_install(&dns->redirect, err);
    return dns->rules_fd < 0 ? dns->rules_fd : 0;
}

static int close_dns(void *user, struct err *err)
{
    struct offline_dns *dns = user;

    (void)err;
    cleanup_close(&dns->rules_fd);
    cleanup_close(&dns->zone_fd);
    for (size_t i = 0; i < RT_DNS_TRANSPORT_NR; i++)
        cleanup_close(&dns->sockets[i]);
    return 0;
}

/* ---- on the loop ---- */

static void release_dns_objects(struct dns_objects *objects)
{
    while (objects->len > 0)
        k8s_object_unref(objects->items[--objects->len]);
    free(TAKE_PTR(objects->items));
}

static void offline_dns_free(struct offline_dns *dns)
{
    release_dns_objects(&dns->objects);
    release_dns_objects(&dns->next);
    strv_free(dns->argv);
    free(dns->bridge);
    free(dns);
}

static void on_responder_exit(struct proc *p, const struct proc_exit *exit)
{
    struct offline_dns *dns = container_of(p, struct offline_dns, responder);

    (void)err_set(&dns->responder_err, -EIO, "oarsman-dns exited with code %d: %s", exit->code,
                  str_or(buf_str(&p->error_out), "no error message"));
    fiber_event_set(&dns->interruption);
}

/* It replaces a running responder. Queries wait in the sockets meanwhile. */
static int start_responder(struct offline_dns *dns, struct err *err)
{
    const struct proc_fd fds[] = { { dns->zone_fd, DNS_ZONE_FD },
                                   { dns->sockets[RT_DNS_UDP], DNS_UDP_FD },
                                   { dns->sockets[RT_DNS_TCP], DNS_TCP_FD } };
    const struct proc_spec spec = { .path = dns->argv[ARG_PROGRAM],
                                    .argv = (const char *const *)dns->argv,
                                    .fds = fds,
                                    .fds_len = ARRAY_LEN(fds),
                                    .death_signal = SIGKILL };

    dns->resolv_conf = file_stamp(dns->argv[ARG_RESOLV_CONF]);
    proc_done(&dns->responder);
    proc_init(&dns->responder, dns->loop, "oarsman-dns", on_responder_exit);
    if (lseek(dns->zone_fd, 0, SEEK_SET) < 0)
        return err_errno(err, errno, "rewind the zone file");
    return proc_start(&dns->responder, &spec, &(struct proc_opts){ .capture_error = true }, err);
}

static void log_omitted_records(const struct dns_omissions *omissions)
{
    if (!omissions->largest)
        return;
    const struct k8s_service_meta *meta = &omissions->largest->metadata;
    AUTO(free) char *name = xasprintf("%s/%s", str_or(meta->namespace, ""), str_or(meta->name, ""));

    log_warn(mod, "some DNS records do not fit into their namespace's share, and are left out",
             "services=%zu largest=" LOG_Q, omissions->services, LOG_QUOTE(name));
}

static char **responder_arguments(const struct offline_dns_config *config, const struct rt_dns_redirect *redirect)
{
    const struct ip_endpoint *pod = &redirect->services[0].endpoints[RT_DNS_UDP];
    int domain_len = (int)strlen(config->domain);
    char **argv = strv_new();

    if (str_has_suffix(config->domain, "."))
        domain_len--;
    strv_push(&argv, config->program);
    strv_pushf(&argv, "%.*s", domain_len, config->domain);
    for (char *c = argv[ARG_DOMAIN]; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    strv_push(&argv, str_or(config->resolv_conf, ""));
    strv_push(&argv, pod->port ? IP_ADDRESS_TEXT(&pod->address) : "");
    strv_pushf(&argv, "%d", pod->port);
    for (size_t i = 0; i < redirect->services_len; i++)
        strv_push(&argv, IP_ADDRESS_TEXT(&redirect->services[i].address));
    return argv;
}

/* Returns false if they contain no DNS Service. */
static bool use_next_objects(struct offline_dns *dns)
{
    const struct offline_dns_config *config = dns->config;
    struct rt_dns_redirect *redirect = &dns->redirect;

    release_dns_objects(&dns->objects);
    dns->objects = TAKE(dns->next, (struct dns_objects){ .len = 0 });
    redirect->services_len = 0;
    for (size_t i = 0; i < strv_len(config->addresses) && redirect->services_len < LIMIT_DNS_SERVICES; i++)
        if (dns_service_find(dns->objects, config->addresses[i], config->node_name,
                             &redirect->services[redirect->services_len]))
            redirect->services_len++;
    strv_free(TAKE(dns->argv, responder_arguments(config, redirect)));
    return redirect->services_len > 0;
}

/* DHCP may name the node's resolvers long after the boot, and the responder cannot open files. */
static void offline_dns_check_resolv_conf(struct loop_timer *t)
{
    struct offline_dns *dns = container_of(t, struct offline_dns, timer);
    const struct file_stamp resolv_conf = file_stamp(dns->argv[ARG_RESOLV_CONF]);

    backoff_reset(&dns->retry);
    if (!file_stamp_eq(&resolv_conf, &dns->resolv_conf) && start_responder(dns, &dns->responder_err) < 0)
        fiber_event_set(&dns->interruption);
    else
        loop_timer_start(t, CHECK_RESOLV_CONF_MS);
}

/* Returns after a failure, a cancellation or the arrival of new objects. offline_dns_close() is due in each case. */
static int offline_dns_serve(struct offline_dns *dns, struct err *err)
{
    int r = fiber_run_on_worker(WORKER_RUNTIME, open_dns, dns, err);
    if (r < 0 || fiber_is_cancelled() || dns->next.items)
        return r;

    dns->interruption = (struct fiber_event){ 0 };
    err_clear(&dns->responder_err);
    r = start_responder(dns, err);
    if (r < 0)
        return r;

    log_omitted_records(&dns->omissions);
    rt_dns_redirect_delete_flows(&dns->redirect, dns->loop);
    log_info(mod, "answering DNS queries from the stored Services", "address=%s",
             IP_ADDRESS_TEXT(&dns->redirect.services[0].address));

    loop_timer_start(&dns->timer, CHECK_RESOLV_CONF_MS);
    (void)fiber_event_wait(&dns->interruption);
    loop_timer_stop(&dns->timer);
    err_copy(err, &dns->responder_err);
    return err->code;
}

static void offline_dns_close(struct offline_dns *dns)
{
    FIBER_UNCANCELLABLE;

    (void)fiber_run_on_worker(WORKER_RUNTIME, close_dns, dns, NULL);
    proc_done(&dns->responder);
    rt_dns_redirect_delete_flows(&dns->redirect, dns->loop);
}

static void offline_dns_run(void *user)
{
    struct offline_dns *dns = user;

    while (!fiber_is_cancelled()) {
        struct err err = ERR_INIT;

        if (dns->next.items && !use_next_objects(dns))
            break;
        if (offline_dns_serve(dns, &err) < 0 && log_is_news(clock_boot_ms(), "offline dns %d", err.code))
            log_warn(mod, "cannot answer DNS queries from the stored Services, retrying", "error=" LOG_Q,
                     LOG_QUOTE(err.msg));
        offline_dns_close(dns);
        if (!dns->next.items)
            (void)fiber_sleep(backoff_next_ms(&dns->retry, 0));
    }

    while (!fiber_is_cancelled()) /* The DNS Service is gone, but the owner still has its pointer. */
        (void)fiber_wait();
    offline_dns_free(dns);
}

static void hold_objects(struct dns_objects *objects, const struct k8s_watch *watch)
{
    struct k8s_object *object;

    objects->items = xrealloc(objects->items, (objects->len + k8s_watch_len(watch) + 1) * sizeof(struct k8s_object *));
    for (size_t i = 0; k8s_watch_next(watch, &i, &object);)
        objects->items[objects->len++] = k8s_object_ref(object);
}

void offline_dns_update(struct offline_dns *dns, const struct k8s_watch *services, const struct k8s_watch *slices)
{
    release_dns_objects(&dns->next);
    hold_objects(&dns->next, services);
    hold_objects(&dns->next, slices);
    fiber_event_set(&dns->interruption);
}

struct offline_dns *offline_dns_start(struct loop *loop, const struct offline_dns_config *config,
                                      const struct k8s_watch *services, const struct k8s_watch *slices)
{
    struct offline_dns *dns = NEW(struct offline_dns);

    *dns = (struct offline_dns){ .loop = loop,
                                 .retry = { .first_ms = 200, .max_ms = 30000 },
                                 .zone_fd = -1,
                                 .rules_fd = -1,
                                 .sockets = { -1, -1 } };
    loop_timer_init(&dns->timer, loop, "offline dns", offline_dns_check_resolv_conf);
    proc_init(&dns->responder, loop, "oarsman-dns", on_responder_exit);
    dns->config = config;
    dns->redirect.bridge = dns->bridge = xstrdup(config->bridge);
    offline_dns_update(dns, services, slices);
    if (str_empty(config->domain) || !use_next_objects(dns)) {
        offline_dns_free(dns);
        return NULL;
    }
    dns->fiber = fiber_start_detached(loop, "offline dns", offline_dns_run, dns);
    return dns;
}

struct offline_dns *offline_dns_stop(struct offline_dns *dns)
{
    if (!dns)
        return NULL;
    fiber_cancel(dns->fiber);
    fiber_wake_now(dns->fiber); /* Then it waits only for workers, so worker_drain() brings it to its end. */
    return NULL;
}
