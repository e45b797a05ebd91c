/* SPDX-License-Identifier: MIT */
/*
 * bucket_methods.h - the control methods for a folder's bucket
 *
 * The methods reply with a folder's "name" and "store", and with "bucket" if it has one.
 */
#ifndef BUCKET_METHODS_H
#define BUCKET_METHODS_H

#include "daemon/folders.h"
#include <jansson.h>

/* Add the key "bucket" to an object, if the folder has one. */
void bucket_methods_add_facts(struct host *h, json_t *object);

#endif
