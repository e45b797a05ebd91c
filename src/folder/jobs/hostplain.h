/* SPDX-License-Identifier: MIT */
/* hostplain.h - connect the plain files of folder/plain.h to the host of ignored files */
#ifndef HOSTPLAIN_H
#define HOSTPLAIN_H

#include "folder/host.h"

/* Set up plain files if this is a store of ignored files.  Call it when the replica is loaded. */
enum err hostplain_start(struct host *h) MUST_USE;

/* Start a job that removes discarded plain files, and that encrypts the others if the device key
 * has a passphrase.  Call it from the timer, without the lock. */
void hostplain_look(struct host *h);

#endif
