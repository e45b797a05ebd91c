/* SPDX-License-Identifier: MIT */
/*
 * roster_edit.h - write to the roster of a folder that a person_view describes
 *
 * A view is a copy, so its folder may have closed since.  The caller holds no folder's lock.
 */
#ifndef PEERFS_ROSTER_EDIT_H
#define PEERFS_ROSTER_EDIT_H

#include "daemon/rpc/person_view.h"

/* Get the open folder, to be released with loop_put().  Returns NULL if it has closed. */
struct folder *roster_edit_open(struct daemon *d, const struct membership *folder);

/* Describe the result of a change of the members.  ERR_OK gives EXIT_DONE. */
enum exits roster_edit_conclude(const struct membership *folder, enum err e,
				struct folders_say *say);

/* Run an event that writes a record. */
enum exits roster_edit_step(struct daemon *d, const struct membership *folder, struct event *ev,
			    struct folders_say *say);

/* Write a MEMBER_PEOPLE record. */
enum exits roster_edit_write(struct daemon *d, const struct membership *folder,
			     const struct people_record *record, struct folders_say *say);

#endif
