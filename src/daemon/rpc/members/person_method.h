/* SPDX-License-Identifier: MIT */
/* person_method.h - the control method "person": what a word in place of a DEVICE means */
#ifndef PEERFS_PERSON_METHOD_H
#define PEERFS_PERSON_METHOD_H

#include "daemon/rpc/method.h"

enum exits person_method_run(struct asked *a);

#endif
