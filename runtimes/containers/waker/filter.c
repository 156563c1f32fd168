/* SPDX-License-Identifier: Apache-2.0 */
/* filter.c - selects the packets that the waker receives, as a classic BPF program. */
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include "base/mem.h"
#include "rt/runtime.h"
#include "waker_private.h"

enum { AT_IPV4 = 5, AT_IPV6 = 15, AT_TCP = 23, AT_ACCEPT = 36, AT_IGNORE = 37 };

#define LOAD(size, offset) BPF_STMT(BPF_LD | (size) | BPF_ABS, (uint32_t)(offset))
/* The targets are indexes here, and NEXT is the following instruction. */
#define IF(test, value, then, otherwise) BPF_JUMP(BPF_JMP | (test) | BPF_K, value, then, otherwise)
#define NEXT                             0

/*
 * These packets wake a pod but do not keep it awake:
 *   - a probe's, because the pod's own probes pause during sleep;
 *   - a reset, because the node's kernel sends those for closed probes without their TTL;
 *   - those on loopback, which connects the containers, but also carries port-forward.
 */
unsigned short traffic_filter(bool is_frozen, bool is_loopback, struct sock_filter ret[TRAFFIC_FILTER_MAX])
{
    const unsigned char if_for_host = is_loopback && !is_frozen ? AT_IGNORE : NEXT;
    const unsigned char if_probe = is_frozen ? NEXT : AT_IGNORE;
    const unsigned char if_reset = is_frozen ? AT_ACCEPT : AT_IGNORE;
    const struct sock_filter program[TRAFFIC_FILTER_MAX] = {
        LOAD(BPF_W, SKF_AD_OFF + SKF_AD_PKTTYPE),
        IF(BPF_JEQ, PACKET_HOST, if_for_host, AT_IGNORE),
        LOAD(BPF_W, SKF_AD_OFF + SKF_AD_PROTOCOL),
        IF(BPF_JEQ, ETH_P_IP, AT_IPV4, NEXT),
        IF(BPF_JEQ, ETH_P_IPV6, AT_IPV6, AT_IGNORE),

        /* Both families leave the TTL in A, the offset of the TCP header in X, and the packet's length in M[0]. */
        [AT_IPV4] = LOAD(BPF_B, 9),
        IF(BPF_JEQ, IPPROTO_ICMP, AT_IGNORE, NEXT),
        IF(BPF_JEQ, IPPROTO_TCP, NEXT, AT_ACCEPT),
        LOAD(BPF_H, 6),
        IF(BPF_JSET, 0x3fff, AT_ACCEPT, NEXT), /* a fragment */
        LOAD(BPF_H, 2),
        BPF_STMT(BPF_ST, 0),
        BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0),
        LOAD(BPF_B, 8),
        IF(BPF_JEQ, 0, AT_TCP, AT_TCP),

        [AT_IPV6] = LOAD(BPF_B, 6),
        IF(BPF_JEQ, IPPROTO_ICMPV6, AT_IGNORE, NEXT),
        IF(BPF_JEQ, IPPROTO_TCP, NEXT, AT_ACCEPT),
        LOAD(BPF_H, 4),
        BPF_STMT(BPF_ALU | BPF_ADD | BPF_K, 40),
        BPF_STMT(BPF_ST, 0),
        BPF_STMT(BPF_LDX | BPF_IMM, 40),
        LOAD(BPF_B, 7),

        [AT_TCP] = BPF_STMT(BPF_ALU | BPF_SUB | BPF_K, RT_PROBE_TTL - PROBE_HOPS_MAX),
        IF(BPF_JGT, PROBE_HOPS_MAX, NEXT, if_probe),
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, 13),
        IF(BPF_JSET, TH_RST, if_reset, NEXT),
        IF(BPF_JSET, TH_SYN | TH_FIN | TH_PUSH, AT_ACCEPT, NEXT),
        /* What remains is data, unless it is empty or has the single byte of some systems' keep-alives. The length 0
         * of a packet above 64 KiB wraps around. */
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, 12),
        BPF_STMT(BPF_ALU | BPF_RSH | BPF_K, 4),
        BPF_STMT(BPF_ALU | BPF_LSH | BPF_K, 2),
        BPF_STMT(BPF_ALU | BPF_ADD | BPF_X, 0),
        BPF_STMT(BPF_MISC | BPF_TAX, 0),
        BPF_STMT(BPF_LD | BPF_MEM, 0),
        BPF_STMT(BPF_ALU | BPF_SUB | BPF_X, 0),
        IF(BPF_JGT, 1, AT_ACCEPT, AT_IGNORE),

        [AT_ACCEPT] = BPF_STMT(BPF_RET | BPF_K, PACKET_HEAD_BYTES),
        [AT_IGNORE] = BPF_STMT(BPF_RET | BPF_K, 0),
    };

    for (size_t i = 0; i < ARRAY_LEN(program); i++) {
        ret[i] = program[i];
        ret[i].jt = ret[i].jt == NEXT ? 0 : (uint8_t)(ret[i].jt - i - 1);
        ret[i].jf = ret[i].jf == NEXT ? 0 : (uint8_t)(ret[i].jf - i - 1);
    }
    return ARRAY_LEN(program);
}
