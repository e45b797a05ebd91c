/* SPDX-License-Identifier: MIT */
/* metered_stream.h - the control method "metered", by which the daemon hears from NetworkManager */
#ifndef PEERFS_METERED_STREAM_H
#define PEERFS_METERED_STREAM_H

#include "daemon/folders.h"
#include "os/ctl.h"

/* Serve a request, and the further ones on its connection.  Returns when that has ended. */
void metered_stream_serve(struct daemon *d, const json_t *parameters, struct ctl *c);

#endif
