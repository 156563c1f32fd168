/* SPDX-License-Identifier: Apache-2.0 */
/* dbus.h - as much of the D-Bus wire format as a client of logind needs. Pure. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

enum { DBUS_FIXED_HEADER_BYTES = 16, DBUS_MESSAGE_MAX_BYTES = 64 * 1024 };
enum dbus_type { DBUS_METHOD_CALL = 1, DBUS_METHOD_RETURN, DBUS_ERROR, DBUS_SIGNAL };

struct dbus_call {
    const char *destination, *path, *interface, *member;
    const char *strings[5]; /* the arguments, up to the first NULL */
    bool has_number;        /* An INT32 follows them. */
    int32_t number;
};
void dbus_write_call(struct buf *out, const struct dbus_call *call, uint32_t serial);

struct dbus_message { /* Its strings point into the input, and are NULL if the message lacks them. */
    uint8_t type;     /* enum dbus_type, or an unknown one */
    uint32_t reply_serial;
    const char *interface, *member, *error_name, *destination;
    /* The first argument, if it is a string, a BOOLEAN, or a variant with a UINT64 */
    const char *text;
    bool has_number;
    uint64_t number;
};
/* Returns the size of the whole message that begins with this header, or an error. */
int dbus_message_size(const uint8_t header[DBUS_FIXED_HEADER_BYTES], struct err *err);
int dbus_message_parse(const uint8_t *data, size_t len, struct dbus_message *ret, struct err *err);
