/* SPDX-License-Identifier: MIT */
/* hostdistrust.h - tell a folder whose copies do not count: replica/parts/keeping/node_distrust.h
 */
#ifndef HOSTDISTRUST_H
#define HOSTDISTRUST_H

#include "folder/host.h"

/*
 * Replace the set of members whose copies do not count.  Duplicates, this device and devices that
 * are not members are ignored.  Nothing is stepped if the set is unchanged.  Call it without the
 * lock.  Returns the error of host_step().
 */
enum err hostdistrust_set(struct host *h, const struct device_id *devices, uint32_t count) MUST_USE;

#endif
