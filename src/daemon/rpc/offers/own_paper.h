/* SPDX-License-Identifier: MIT */
/* own_paper.h - gather the facts for the rules of person/paper.h, and carry out their decisions */
#ifndef PEERFS_OWN_PAPER_H
#define PEERFS_OWN_PAPER_H

#include "daemon/rpc/person_view.h"

struct own_paper_survey {
	struct paper paper;
	bool is_source_revoked;
	bool is_trusted; /* New folders and other computers get it. */
	char source_name[MEMBER_NAME_MAX + 1]; /* "" if it is unknown */
	size_t count; /* of the open folders */
	struct paper_folder folders[LOOP_FOLDERS_MAX];
	bool has_colleagues_key[LOOP_FOLDERS_MAX]; /* A colleague has made the owner key. */
	char names[LOOP_FOLDERS_MAX][LOCAL_TEXT_MAX + 1];
	struct folder_id ids[LOOP_FOLDERS_MAX];
};

/* Describe the paper and the view's folders.  The caller frees the result, which is NULL without
 * memory or without a view. */
struct own_paper_survey *own_paper_survey(struct daemon *d, const struct person_view *view);

/* Get the key that the message to a computer names.  Returns false if it names none. */
bool own_paper_told(struct daemon *d, const struct mine *m, bool is_trusted,
		    const struct device_id *to, struct device_id *ret);

/* Take the keys that the messages of other computers name, and make the paper the owner key
 * wherever paper_is_promoted() says so.  After a failure, the next review tries again.  Returns
 * true if the paper is trusted. */
bool own_paper_review(struct daemon *d, const struct person_view *view);

#endif
