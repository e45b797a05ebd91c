/* SPDX-License-Identifier: MIT */
/*
 * guest_report.h - the report in which an exchange tells the members of a folder what has crossed
 *
 * A report is a JSON object in a hidden attribute of the root (peerfs-merge(7), GUESTS).  The
 * original has one for each share.  The guest's folder has one that names nothing private.
 */
#ifndef PEERFS_GUEST_REPORT_H
#define PEERFS_GUEST_REPORT_H

#include "replica/guests.h"
#include "replica/root_attrs.h"
#include <jansson.h>

/* Write the name of the attribute: for the share with that guest folder, or with NULL for a guest's
 * folder itself. */
void guest_report_key(const struct folder_id *share, char ret[GUESTS_KEY_MAX]);

/* Return a new object with the known keys of a value that have the right types, or NULL if it is no
 * object.  Any writer can store anything in the attribute. */
json_t *guest_report_decode(struct bytes value);

/* Return the value for a report, to be freed, or NULL.  Long lists are shortened. */
char *guest_report_encode(const json_t *report);

/* Return the report under a key, or NULL.  *ret says who has written it, and when.  It needs the
 * lock. */
json_t *guest_report_load(struct node *n, const char *key, struct root_attr *ret);

#endif
