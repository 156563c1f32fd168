/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kubelet_state.c - encodes cpu_manager_state and memory_manager_state, which tools such as KubeVirt read.
 *
 * The agent never reads them. Their checksum is 0, which a kubelet accepts as "not computed".
 */
#include "base/json_write.h"
#include "pinning_private.h"

static void write_node_ids(struct json_writer *w, const char *key, uint64_t nodes)
{
    json_write_key_array(w, key);
    nodes_each(id, nodes)
        json_write_int(w, id);
    json_write_end(w);
}

/* The sizes of all blocks must add up to the machine's state, so reused memory counts only for the init container. */
static void write_memory_blocks(struct json_writer *w, const struct container_assignment *c)
{
    json_write_key_array(w, c->name);
    for (enum memory_type type = 0; type < MEMORY_TYPES; type++) {
        if (!c->bytes.items[type])
            continue;
        json_write_object(w);
        write_node_ids(w, "numaAffinity", c->memory_nodes);
        json_write_key_string(w, "type", memory_type_name(type));
        json_write_key_int(w, "size", c->charged.items[type]);
        json_write_end(w);
    }
    json_write_end(w);
}

static void write_state_entries(struct json_writer *w, const struct pinning *p, bool of_memory)
{
    const struct pinned_pod *pod;

    json_write_key_object(w, "entries");
    map_each(pod, &p->pods) {
        bool is_open = false;

        if (!pod->assignment)
            continue;
        for (size_t i = 0; i < pod->assignment->containers.len; i++) {
            const struct container_assignment *c = &pod->assignment->containers.items[i];

            if (of_memory ? !c->memory_nodes : !c->cpus)
                continue;
            if (!is_open) {
                json_write_key_object(w, pod->assignment->uid);
                is_open = true;
            }
            if (of_memory)
                write_memory_blocks(w, c);
            else
                json_write_key_string(w, c->name, c->cpus);
        }
        if (is_open)
            json_write_end(w);
    }
    json_write_end(w);
    json_write_key_int(w, "checksum", 0);
}

void cpu_manager_state_encode(const struct pinning *p, struct buf *out)
{
    const struct cpuset pool = ledger_shared_pool(&p->ledger);
    AUTO(free) char *pool_text = cpuset_format(&pool);
    struct json_writer w = JSON_WRITER(out);

    json_write_object(&w);
    json_write_key_string(&w, "policyName", "static");
    json_write_key_string(&w, "defaultCpuSet", pool_text);
    write_state_entries(&w, p, false);
    json_write_end(&w);
}

static int64_t count_memory_blocks(const struct pinning *p, unsigned node)
{
    const struct pinned_pod *pod;
    int64_t count = 0;

    map_each(pod, &p->pods) {
        if (!pod->assignment)
            continue;
        for (size_t i = 0; i < pod->assignment->containers.len; i++) {
            const struct container_assignment *c = &pod->assignment->containers.items[i];

            for (size_t type = 0; type < c->bytes.len; type++)
                if (c->memory_nodes & NODE_BIT(node) && c->bytes.items[type])
                    count++;
        }
    }
    return count;
}

static void write_node_state(struct json_writer *w, const struct pinning *p, unsigned id)
{
    const struct ledger_node *node = &p->ledger.node[id];
    AUTO(free) char *key = xasprintf("%u", id);

    json_write_key_object(w, key);
    json_write_key_int(w, "numberOfAssignments", count_memory_blocks(p, id));
    json_write_key_object(w, "memoryMap");
    for (enum memory_type type = 0; type < MEMORY_TYPES; type++) {
        json_write_key_object(w, memory_type_name(type));
        json_write_key_int(w, "total", p->topology.node[id].total_bytes[type]);
        json_write_key_int(w, "systemReserved", p->policy.reserved_bytes[id][type]);
        json_write_key_int(w, "allocatable", node->allocatable[type]);
        json_write_key_int(w, "reserved", node->allocatable[type] - node->free[type]);
        json_write_key_int(w, "free", node->free[type]);
        json_write_end(w);
    }
    json_write_end(w);
    write_node_ids(w, "cells", node->group ? node->group : NODE_BIT(id));
    json_write_end(w);
}

void memory_manager_state_encode(const struct pinning *p, struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);

    json_write_object(&w);
    json_write_key_string(&w, "policyName", "Static");
    json_write_key_object(&w, "machineState");
    nodes_each(id, p->topology.nodes)
        write_node_state(&w, p, id);
    json_write_end(&w);
    write_state_entries(&w, p, true);
    json_write_end(&w);
}
