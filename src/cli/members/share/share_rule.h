/* SPDX-License-Identifier: MIT */
/*
 * share_rule.h - decide what an invitation gives away
 *
 * A member gets a folder's whole history, from any other member.  Neither withholding nor purging
 * it works while one of them is off, so the only way to share less is a guest's folder.
 */
#ifndef PEERFS_SHARE_RULE_H
#define PEERFS_SHARE_RULE_H

enum share_recipient {
	SHARE_TO_UNKNOWN,
	SHARE_TO_OWN, /* the user's own computer, or a helper, which cannot read */
	SHARE_TO_OTHER,
};

enum share_option { SHARE_NO_OPTION, SHARE_AS_GUEST, SHARE_WITH_HISTORY };

/* What a member would get besides the current files. */
enum share_extras { SHARE_UNEXAMINED, SHARE_NO_EXTRAS, SHARE_HAS_EXTRAS };

struct share_facts {
	enum share_recipient recipient;
	enum share_option option;
	bool can_ask;
	bool names_person; /* by --for, or by --to with a colleague's computer */
	bool is_directory; /* the user has named one inside the folder */
	bool has_colleagues;
	bool is_guest_folder;
	bool names_its_guest; /* the invitation is for a further computer of that guest */
	enum share_extras extras;
};

enum share_verdict {
	SHARE_WHOLE,
	SHARE_WHOLE_TEAM, /* and say that this includes the history */
	SHARE_WHOLE_LISTED, /* and list the extras */
	SHARE_WHOLE_FOR_DIRECTORY, /* and say that this is more than the directory */
	SHARE_GUEST,
	SHARE_EXAMINE, /* Find the extras, and decide again. */
	SHARE_ASK_OWNER, /* Ask whose computer it is, and decide again. */
	SHARE_ASK_EXTRAS, /* A yes means SHARE_WHOLE, and a no SHARE_GUEST. */
	SHARE_REFUSE_DIRECTORY,
	SHARE_REFUSE_EXTRAS,
	SHARE_REFUSE_GUEST_FOLDER,
	SHARE_REFUSE_OWN_GUEST,
};

enum share_verdict share_rule_decide(const struct share_facts *facts);

#endif
