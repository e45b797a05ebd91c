/* SPDX-License-Identifier: MIT */
/*
 * recovery.h - what a recovery with an owner key changes, and where it puts the folders
 *
 * A recovery sees the roster of one survivor, which may be out of date.  It can sign a complete
 * list of members.  That list undoes all that a thief has done, even what the survivor has not
 * heard of, but it also removes each honest member that the survivor has not heard of.  Only the
 * user can tell a theft from an accident, so her answers decide:
 *
 * I1  A folder gets a list only if she drops somebody there, or brings somebody back.
 * I2  One no to a device counts in every folder that is recovered.
 * I3  A folder is left out if a member whom she keeps has removed the survivor or this computer,
 *     unless that holds for all folders of the key.
 */
#ifndef PEERFS_RECOVERY_H
#define PEERFS_RECOVERY_H

#include "replica/members/roster.h"

/* ---- members ---- */

enum recovery_answer {
	RECOVERY_UNASKED, /* A present member stays, and a former one stays out. */
	RECOVERY_KEEP,
	RECOVERY_DROP, /* It may be stolen. */
	RECOVERY_DROP_ELSEWHERE, /* the same, given about the folders of which it is still a member
				  */
	RECOVERY_LEAVE_OUT, /* A former member is not to be brought back. */
};

struct recovery_member { /* a present member, or a former one that can return */
	struct device_id device;
	char name[MEMBER_NAME_MAX + 1];
	char person[MEMBER_NAME_MAX + 1]; /* empty if it is unknown; not set by recovery_list() */
	enum role role; /* that it has if it is kept */
	bool is_member;
	bool is_key; /* a recovery key, which never connects */
	bool is_needed; /* the owner key, the survivor or this computer */
	struct device_id removed_by; /* most recently; zeros if it never was */
	bool is_retired; /* by that removal, and not revoked */
	enum recovery_answer answer;
};

struct recovery_folder { /* zeroed if the key is not its owner key */
	struct recovery_member *at;
	uint32_t count;
};

/* List the members of a roster.  needed has the count devices that must stay.  Returns ERR_NOMEM.
 * The caller frees ret->at. */
enum err recovery_list(const struct roster *roster, const struct device_id *needed, size_t count,
		       struct recovery_folder *ret) MUST_USE;

/* Returns NULL if the device is not listed. */
struct recovery_member *recovery_find(const struct recovery_folder *folder,
				      const struct device_id *device);

bool recovery_keeps(const struct recovery_member *m);

/* Record the answer to the question about a device, which was asked for the folders in which it is
 * a member, or else for those in which it is not.  Earlier answers stay. */
void recovery_answer(struct recovery_folder *folder, const struct device_id *device,
		     bool is_asked_as_member, bool keeps);

/* Return true if the folder gets a signed list of members (I1). */
bool recovery_needs_list(const struct recovery_folder *folder);

/* Return the survivor or this computer if a member that stays has removed it, or NULL (I3).  The
 * user overrides that by naming the device. */
const struct recovery_member *recovery_find_unwanted(const struct recovery_folder *folder);

/* Return the survivor or this computer if it was retired and the user has not named it, or NULL.
 * The user or a thief may have done that, so only the user can say whether it returns. */
const struct recovery_member *recovery_find_retired(const struct recovery_folder *folder);

/* Return true if the user has said no to a device. */
bool recovery_drops(const struct recovery_member *m);

/* Return true if one of the count folders of a key is left out (I3). */
bool recovery_leaves_out(const struct recovery_folder *const *folders, size_t count, size_t index);

/* ---- DIR and --name, if one key has several folders ---- */

struct recovery_options {
	bool has_name;
	bool is_dir_of_folder; /* DIR is named like one of the folders, or is its mount point. */
	bool is_occupied; /* DIR has files. */
	bool lacks_first; /* The key's first folder is not being recovered. */
	bool is_first_here; /* This computer has that folder already. */
};

enum recovery_meaning {
	MEANS_PARENT, /* of all folders */
	MEANS_FIRST_FOLDER, /* This and the next put the others beside it. */
	MEANS_FOLDER_OF_DIR,
};

/* Say what the options mean. */
enum recovery_meaning recovery_interpret(const struct recovery_options *o);

#endif
