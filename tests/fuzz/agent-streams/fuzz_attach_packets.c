/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_attach_packets.c - the packets that a supervisor sends to an attach session. A newline ends each packet.
 *
 * The client must get exactly the data of the output packets, and then one status that is valid JSON. So no packet can
 * write to another channel.
 */
#include <assert.h>
#include <sys/socket.h>

#include "base/json.h"
#include "base/limits.h"
#include "base/loop.h"
#include "fuzz.h"
#include "input.h"
#include "operation/task.h"
#include "rt/attach.h"
#include "streams/streams.h"

enum { CHANNEL_STDOUT = 1, CHANNEL_STDERR = 2, CHANNEL_STATUS = 3, CHANNELS = 5 };
enum { PACKETS_MAX = 64, INPUT_BYTES = 16 * KIB }; /* All packets fit into the socket at once. */
enum { OPCODE_MASK = 0x0f, OPCODE_BINARY = 2, OPCODE_CLOSE = 8, LENGTH_16_BITS = 126 };

#define STATUS_FIELDS(F) F(value, const char *, status, "status", JSON_REQUIRED)
JSON_DEFINE(status, STATUS_FIELDS);

static struct loop *loop;
static struct rt_task task;
static int agent_fd;

static void free_task(struct rt_task *t)
{
    (void)t;
}

static void pass_socket(struct rt_task *t)
{
    const struct rt_attach_result result = {
        .streams = { .stdin_fd = -1, .stdout_fd = agent_fd, .stderr_fd = -1, .terminal_fd = -1, .packets = true },
        .hold_fd = -1,
    };

    rt_task_end(t, NULL, &result);
}

static struct rt_op *attach(struct rt_containers *cs, const char *id, bool with_input, const struct rt_call *call)
{
    struct rt_op *op = rt_task_init(&task, loop, call, 0, free_task);

    (void)cs;
    (void)id;
    (void)with_input;
    rt_task_start(&task, NULL, pass_socket);
    return op;
}

static bool is_running(struct rt_containers *cs, const char *id)
{
    (void)cs;
    (void)id;
    return false;
}

/* Returns the agent's end of a socket whose supervisor has sent its packets and exited. */
static int send_packets(struct input in, struct buf expected[CHANNELS])
{
    int fds[2];
    const int r = socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds);

    assert(r == 0);
    for (int i = 0; i < PACKETS_MAX && in.len > 0; i++) {
        const struct input packet = input_take(&in, "\n");
        const ssize_t n = send(fds[1], packet.data, packet.len, 0);

        assert(n == (ssize_t)packet.len);
        if (packet.len == 0) /* The agent cannot tell this from the end. */
            break;
        if (packet.data[0] == RT_PACKET_STDOUT)
            buf_add(&expected[CHANNEL_STDOUT], packet.data + 1, packet.len - 1);
        if (packet.data[0] == RT_PACKET_STDERR)
            buf_add(&expected[CHANNEL_STDERR], packet.data + 1, packet.len - 1);
    }
    (void)close(fds[1]);
    return fds[0];
}

/* Moves the complete WebSocket frames to their channels. Returns true after the close frame. */
static bool take_frames(struct buf *raw, struct buf received[CHANNELS])
{
    while (raw->len >= 2) {
        const uint8_t *frame = (const uint8_t *)raw->data;
        const size_t head_len = frame[1] == LENGTH_16_BITS ? 4 : 2;

        if (raw->len < head_len)
            break;
        const size_t len = frame[1] == LENGTH_16_BITS ? (size_t)(frame[2] << 8 | frame[3]) : frame[1];
        if (raw->len < head_len + len)
            break;
        if ((frame[0] & OPCODE_MASK) == OPCODE_CLOSE)
            return true;
        assert((frame[0] & OPCODE_MASK) == OPCODE_BINARY && len > 0 && frame[head_len] < CHANNELS);
        buf_add(&received[frame[head_len]], frame + head_len + 1, len - 1);
        buf_consume(raw, head_len + len);
    }
    return false;
}

static void run_session(struct buf received[CHANNELS])
{
    static const struct rt_containers_ops ops = { .name = "fuzz", .attach = attach, .is_running = is_running };
    struct rt_containers containers = { .ops = &ops };
    const struct remote_command command = {
        .containers = &containers, .container_id = "c", .out = true, .error_out = true
    };
    AUTO(buf_done) struct buf raw = BUF_TEXT;
    struct streams streams;
    int fds[2];
    const int r = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds);

    assert(r == 0);
    streams_init(&streams, loop);
    remote_command_start(&streams, &command,
                         &(struct stream_connection){ .transport = STREAM_WEBSOCKET, .version = 5, .fd = fds[0] });
    while (!take_frames(&raw, received)) {
        char data[4 * KIB];

        (void)loop_once(loop, 0);
        const ssize_t n = read(fds[1], data, sizeof(data));
        assert(n != 0);
        if (n > 0)
            buf_add(&raw, data, (size_t)n);
    }
    streams_done(&streams);
    (void)close(fds[1]);
    while (loop_once(loop, 0))
        continue;
}

static void check_status(const struct buf *text)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct status status;
    const int r = json_decode(&status_type, buf_str(text), text->len, NULL, arena, &status, NULL);

    assert(r == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct buf expected[CHANNELS];
    struct buf received[CHANNELS];

    if (len > INPUT_BYTES)
        return 0;
    if (!loop) {
        const int r = loop_new(&loop, NULL);
        assert(r == 0);
    }
    for (int i = 0; i < CHANNELS; i++) {
        expected[i] = (struct buf)BUF_TEXT;
        received[i] = (struct buf)BUF_TEXT;
    }
    agent_fd = send_packets((struct input){ (const char *)data, len }, expected);
    run_session(received);

    check_status(&received[CHANNEL_STATUS]);
    for (int i = 0; i < CHANNELS; i++) {
        if (i != CHANNEL_STATUS) {
            assert(received[i].len == expected[i].len);
            assert(memcmp(buf_str(&received[i]), buf_str(&expected[i]), expected[i].len) == 0);
        }
        buf_done(&expected[i]);
        buf_done(&received[i]);
    }
    return 0;
}
