/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mux.h - NRI's multiplexer, which carries two ttrpc connections on one socket. Pure.
 *
 * A chunk is a channel number, a length, and that many bytes of the channel's stream. Channel 1 has the runtime's
 * calls, and channel 2 the plugin's.
 */
#pragma once

#include "base/ttrpc.h"

struct nri_mux {
    unsigned char header[8];
    size_t header_len;
    uint32_t channel, remaining; /* of the current chunk */
    struct buf responses, requests;
};

void nri_mux_init(struct nri_mux *mux);
void nri_mux_done(struct nri_mux *mux);
int nri_mux_feed(struct nri_mux *mux, const void *data, size_t len, struct err *err);
/* Returns the plugin's next frame, as ttrpc_frame_take() does. */
int nri_mux_next(struct nri_mux *mux, struct arena *arena, struct ttrpc_frame *ret, struct err *err);
int nri_mux_write(const struct ttrpc_frame *frame, struct buf *out, struct err *err);
