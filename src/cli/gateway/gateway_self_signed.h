/* SPDX-License-Identifier: MIT */
/* gateway_self_signed.h - the certificate that "peerfs web on" makes for itself */
#ifndef PEERFS_GATEWAY_SELF_SIGNED_H
#define PEERFS_GATEWAY_SELF_SIGNED_H

#include "os/paths.h"

/* Return the path of the gateway's own certificate and key, or NULL.  They are created if they are
 * missing or about to expire.  The result is valid until the next call. */
const char *gateway_self_signed_path(const struct paths *p);

#endif
