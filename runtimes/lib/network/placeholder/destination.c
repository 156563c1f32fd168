/* SPDX-License-Identifier: Apache-2.0 */
#include "placeholder/destination.h"

#include <errno.h>
#include <linux/bpf.h>
#include <linux/if_packet.h>
#include <linux/pkt_cls.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/mem.h"
#include "kernel/netlink_tc.h"

/* The program writes mac into each frame that is classified as PACKET_HOST, and passes all frames to the next filter.
 * Returns its descriptor. */
static int load_destination_program(const uint8_t mac[NETLINK_MAC_BYTES], struct err *err)
{
    enum { MAC_ON_STACK = -8, STORE_INSTRUCTIONS = 8 };
    static const char license[] = "Apache-2.0";
    int32_t words[2] = { 0, 0 };

    memcpy(words, mac, NETLINK_MAC_BYTES);
    const struct bpf_insn program[] = {
        { BPF_LDX | BPF_MEM | BPF_W, BPF_REG_0, BPF_REG_1, offsetof(struct __sk_buff, pkt_type), 0 },
        { BPF_JMP | BPF_JNE | BPF_K, BPF_REG_0, 0, STORE_INSTRUCTIONS, PACKET_HOST },

        /* bpf_skb_store_bytes(frame, 0, mac, NETLINK_MAC_BYTES, 0) */
        { BPF_ST | BPF_MEM | BPF_W, BPF_REG_10, 0, MAC_ON_STACK, words[0] },
        { BPF_ST | BPF_MEM | BPF_W, BPF_REG_10, 0, MAC_ON_STACK + (int)sizeof(words[0]), words[1] },
        { BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_2, 0, 0, 0 },
        { BPF_ALU64 | BPF_MOV | BPF_X, BPF_REG_3, BPF_REG_10, 0, 0 },
        /* NOLINTNEXTLINE(misc-redundant-expression): BPF_ADD and BPF_K are both 0 */
        { BPF_ALU64 | BPF_ADD | BPF_K, BPF_REG_3, 0, 0, MAC_ON_STACK },
        { BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_4, 0, 0, NETLINK_MAC_BYTES },
        { BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_5, 0, 0, 0 },
        { BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_skb_store_bytes },

        { BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, TC_ACT_UNSPEC },
        { BPF_JMP | BPF_EXIT, 0, 0, 0, 0 },
    };
    union bpf_attr load;

    memset(&load, 0, sizeof(load)); /* The kernel checks the bytes that belong to other members. */
    load.prog_type = BPF_PROG_TYPE_SCHED_CLS;
    load.insn_cnt = ARRAY_LEN(program);
    load.insns = (uint64_t)(uintptr_t)program;
    load.license = (uint64_t)(uintptr_t)license;
    const int fd = (int)syscall(SYS_bpf, BPF_PROG_LOAD, &load, sizeof(load));
    return fd < 0 ? err_errno(err, errno, "load a BPF program") : fd;
}

/* Only an eBPF data plane needs the program, so the pods of other hosts must start without it. */
static bool is_bpf_unavailable(int code)
{
    return code == -ENOSYS || code == -EPERM || code == -EACCES || code == -EINVAL || code == -ENOENT;
}

int placeholder_correct_destinations(struct netlink *nl, const struct netlink_link *uplink, struct err *err)
{
    struct err cause = ERR_INIT;
    AUTO(close) int program_fd = load_destination_program(uplink->mac, &cause);
    const int r = program_fd < 0 ? program_fd : netlink_add_arrival_program(nl, uplink->index, program_fd, &cause);

    if (r == 0 || is_bpf_unavailable(r))
        return 0;
    err_copy(err, &cause);
    return r;
}
