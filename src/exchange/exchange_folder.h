/* SPDX-License-Identifier: MIT */
/* exchange_folder.h - keep the tree of one side equal to its directory, by the daemon's feed */
#ifndef PEERFS_EXCHANGE_FOLDER_H
#define PEERFS_EXCHANGE_FOLDER_H

#include "config/conf.h"
#include "exchange/exchange_daemon.h"
#include "exchange/exchange_local.h"

struct exchange_folder {
	struct exchange_daemon *daemon;
	struct exchange_queue *queue;
	enum exchange_side side;
	char name[CONF_FOLDER_NAME_MAX + 1]; /* on this computer */
	char id[2 * HASH_LEN + 1];
	struct inode_id directory;
	bool lists_trash; /* Otherwise the tree may lack the entries in it. */

	/* The remaining fields are results.  The caller clears the flags. */
	char *top; /* the directory's path in the folder, or NULL */
	uint64_t incarnation;
	json_t *clocks; /* the position up to which the changes have been read, or NULL */
	uint64_t news; /* counts the replies of the feed that had changes */
	json_t *mass_change; /* the name of its author, or NULL */
	uint64_t accepted_usec; /* of the reading that has found a mass change accepted, or 0 */
	uint64_t rules_hash; /* of the ignore rules that any guests have replaced */
	uint64_t local_lookups; /* of files outside the folder, whose changes no feed reports */
	bool has_personal; /* a member has a .env file that stays on its computer */
	bool head_may_differ; /* git's HEAD may have changed */
	bool index_may_differ; /* git's index may have changed */
	bool rules_differ; /* a rule file in the directory has changed */

	char position[40]; /* in the feed; private, like the next three */
	uint64_t adopted_rules_hash, acceptances;
	struct map *outside; /* the entries outside the directory that were asked for */
};

enum exchange_reading { EXCHANGE_READ, EXCHANGE_MISSING, EXCHANGE_UNREADABLE };

void exchange_folder_fini(struct exchange_folder *f);

/* Choose the directory by its path in the folder.  Returns false if it cannot be found. */
bool exchange_folder_set_directory(struct exchange_folder *f, const char *path);

/* Bring the tree up to date.  Unless that succeeds, the tree must not be used. */
enum exchange_reading exchange_folder_follow(struct exchange_folder *f, uint64_t now_usec);

/* Make the folder's changes durable.  Returns false after a failure. */
bool exchange_folder_flush(struct exchange_folder *f);

/* Return true if the folder has all changes of a connected member, or has no other member. */
bool exchange_folder_has_caught_up(struct exchange_folder *f);

/* Wait until the files that this computer has closed in the directory have their versions. */
void exchange_folder_await_saves(struct exchange_folder *f);

/* Read one path again. */
bool exchange_folder_reread(struct exchange_folder *f, struct bytes path, uint64_t now_usec);

/* Tell the queue's git where the directory is, and give it the ignore rules that the guests of
 * other shares have replaced, on any computer.  Returns false after a failure. */
bool exchange_folder_load_rules(struct exchange_folder *f);

/* Find and read files as struct exchange_files does, in the folder or on this computer. */
bool exchange_folder_find_for_git(struct exchange_folder *f, struct bytes path,
				  struct exchange_entry *ret);
bool exchange_folder_read_for_git(const struct exchange_folder *f, struct bytes path,
				  const struct exchange_entry *file, struct wr *to);

/* Append the target of a link, unless it has changed. */
bool exchange_folder_read_link(struct exchange_folder *f, struct bytes path,
			       const struct exchange_entry *link, struct wr *to);

/* Set a parameter to a path in the directory, as the daemon's methods take it. */
void exchange_folder_put_path(const struct exchange_folder *f, json_t *o, const char *key,
			      struct bytes path);

/* Return the parameters for a change of a path, which confine it to the directory. */
json_t *exchange_folder_request(const struct exchange_folder *f, struct bytes path);

#endif
