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

struct bucket_methods_request {
	const char *folder;
	bool check; /* only test whether this device may have a bucket */
	bool take_over;
};

/* Add the key "bucket" to an object, if the folder has one. */
void bucket_methods_add_facts(struct host *h, json_t *object);

/* Describe one folder, or with NULL all that have a bucket. */
enum exits bucket_methods_status(struct daemon *d, const char *folder, json_t **ret,
				 struct folders_say *say);

enum exits bucket_methods_set(struct daemon *d, const struct bucket_methods_request *request,
			      json_t **ret, struct folders_say *say);

enum exits bucket_methods_unset(struct daemon *d, const char *folder, json_t **ret,
				struct folders_say *say);

/* Wait briefly for the end of all transfers, and add "done" to the reply. */
enum exits bucket_methods_wait(struct daemon *d, const char *folder, json_t **ret,
			       struct folders_say *say);

/* Repeat the failed requests of all folders now. */
void bucket_methods_retry(struct daemon *d);

#endif
