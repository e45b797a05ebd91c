/* SPDX-License-Identifier: MIT */
/* boot_id.h - tell one boot of the machine from another */
#ifndef PEERFS_BOOT_ID_H
#define PEERFS_BOOT_ID_H

#include <stdint.h>

/* Return a number, never 0, that changes at each boot.  If the kernel does not tell, it is always
 * the same. */
uint64_t boot_id_get(void);

#endif
