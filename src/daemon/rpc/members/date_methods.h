/* SPDX-License-Identifier: MIT */
/* date_methods.h - the control method "until", and the date of an invitation */
#ifndef PEERFS_DATE_METHODS_H
#define PEERFS_DATE_METHODS_H

#include "daemon/rpc/method.h"

/* Read the optional "until_ms" of a request for an invitation with this role, and check it. */
enum exits date_methods_read_terms(struct asked *a, enum role role, int64_t *ret_until_ms);

extern const struct method date_methods[];

/* Return true if a device shares folders with this one, and its access has ended in all of them. */
bool date_methods_has_ended_everywhere(struct daemon *d, const struct device_id *device);

#endif
