/* SPDX-License-Identifier: MIT */
/* past_census_method.h - "past_census": what a new member could read besides the current files */
#ifndef PEERFS_PAST_CENSUS_METHOD_H
#define PEERFS_PAST_CENSUS_METHOD_H

#include "daemon/rpc/method.h"

extern const struct method past_census_methods[];

#endif
