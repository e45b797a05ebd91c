/* SPDX-License-Identifier: MIT */
/*
 * person_name.h - let a person's name stand for all her computers in a command that takes a DEVICE
 *
 * A name that a member has, or once had, means that device.  Errors are reported.
 */
#ifndef PEERFS_PERSON_NAME_H
#define PEERFS_PERSON_NAME_H

#include "cli/client/command.h"
#include <jansson.h>

/* Return the answer to the method "person", to be released, or NULL.  folder may be NULL. */
json_t *person_name_find(const char *word, const char *folder);

/* Return true if that answer is about a person.  The name of a removed device is free for a person,
 * except in a command that removes: repeating that command must not remove more. */
bool person_name_is_person(const json_t *found, bool removes);

/* After a command that has acted on a device, name the other computers of the person who has the
 * same name.  If rest is not NULL, it is the part of the command that follows DEVICE. */
void person_name_mention_others(const char *word, const char *folder, const char *command,
				const char *rest);

struct person_command {
	enum exits (*run)(const struct call *call); /* for one device, in the first argument */
	int folder_index; /* of the argument FOLDER */
	/* The list in the answer that has the folders where there is something to do, if those are
	 * not all of a computer's folders. */
	const char *due;
	bool removes;
	bool needs_one_folder;
};

/* Run a command for the device that it names, or for each computer of the person.  A failure does
 * not stop the others, and gives EXIT_PARTLY if one of them succeeds. */
enum exits person_name_run(const struct call *call, const struct person_command *command);

#endif
