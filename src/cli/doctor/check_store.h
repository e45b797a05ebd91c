/* SPDX-License-Identifier: MIT */
/* check_store.h - check the file system and the free space of a store */
#ifndef CHECK_STORE_H
#define CHECK_STORE_H

#include "cli/doctor/check.h"

/* Check the store of a folder. */
void check_store(struct check *c);

/* On a device without folders, check the place where new stores would be created. */
void check_store_default(struct check *c);

#endif
