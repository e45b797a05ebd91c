/* SPDX-License-Identifier: MIT */
/*
 * mine.h - which computers are the user's own
 *
 * mine_decide() is a function of struct mine_facts.  The caller stores the answers, endings, known
 * computers and sharing of the result, and passes them in again next time.  README.md has the
 * rules.
 */
#ifndef PEERFS_MINE_H
#define PEERFS_MINE_H

#include "person/membership.h"

#define MINE_COMPUTERS_MAX 64

/* How an answer was given.  These numbers are stored. */
enum mine_origin {
	MINE_TYPED, /* with "peerfs own", or in release 0.6.0 */
	MINE_INVITED, /* while this computer was inviting the other */
	MINE_JOINED, /* while the other was inviting this one */
	MINE_SERVED, /* by the other's printed invitation; nobody was asked here (R9) */
	MINE_INHERITED, /* on a computer that has been retired since (R7) */
	MINE_ORIGINS
};

struct mine_answer { /* to the question "Is it your own computer?" */
	struct device_id device;
	enum role role; /* that it gets in new folders; ROLE_NONE: it is not the user's */
	uint64_t stamp_ms; /* its time, but after all objections that were known (R1) */
	enum mine_origin origin;
	struct device_id source; /* MINE_INHERITED: the retired computer */
	uint8_t invitations; /* 1 if it has invited this computer.  STORED(0.11.0): or 2 */
};

struct mine_report { /* one answer in the latest message of another computer */
	struct device_id from, device;
	enum role role;
	uint64_t stamp_ms; /* 0 if it is a yes that its subject has not returned (R15) */
	bool is_inherited;
};

/* These numbers are stored. */
enum mine_cause {
	MINE_REVOKED, /* by one of the user's computers (R3) */
	MINE_PARTED, /* it no longer shares a folder with this computer (R4) */
	MINE_CAUSES
};

struct mine_ending { /* a removal that has ended "mine", and that outlasts its folder here */
	struct device_id device; /* the other computer, even if this one was removed */
	enum mine_cause cause;
	struct folder_id folder;
	char folder_name[LOCAL_TEXT_MAX + 1];
	struct membership_removal removal;
};

struct mine_known { /* a computer that is the user's, or has stopped being so without an answer */
	struct device_id device, introducer;
};

/* Whom this computer serves (R6).  These numbers are stored. */
enum mine_sharing { MINE_ONE_PERSON, MINE_SEVERAL_PEOPLE, MINE_NOBODY_ASKED, MINE_SHARINGS };

struct mine_facts {
	struct device_id self;
	const struct device_id *paper; /* the public key of the user's paper, or NULL */
	bool keeps_offers; /* this computer joins offered folders unasked, as a NAS does */
	bool lacks_folders; /* some could not be opened */
	bool is_upgraded; /* STORED(0.11.0): that release has stored neither sharing nor known */
	enum mine_sharing sharing;
	const struct membership *folders;
	const struct mine_answer *answers; /* at most one for each device */
	const struct mine_report *reports;
	const struct mine_ending *endings;
	const struct hash *dismissed; /* the revocations that the user has overruled here */
	const struct mine_known *known;
	size_t folders_count, answers_count, reports_count, endings_count, dismissed_count;
	size_t known_count;
};

/* Visit the elements of one of those arrays. */
#define EACH_FACT(element, facts, array)                                                           \
	for (typeof(*(facts)->array) *(element) = (facts)->array;                                  \
	     (element) && (element) < (facts)->array + (facts)->array##_count; (element)++)

/* If several apply, the last counts.  Offers need STANDING_MEMBER. */
enum mine_standing {
	STANDING_UNKNOWN, /* to the open folders */
	STANDING_FORMER, /* it has shared a folder with this computer */
	STANDING_MEMBER, /* it shares one */
	STANDING_REVOKED, /* in some folder, even if it is still a member of others */
};

struct mine_device { /* what all folders together say about a device */
	struct device_id device;
	enum mine_standing standing;
	const char *name, *folder; /* the first folder that gives it this standing; or "" */
	enum role lowest_role, highest_role; /* in the shared folders */
};

struct mine_computer {
	struct device_id device;
	enum role role; /* as answered, but no higher than it is now in some folder */
	const struct mine_answer *answer; /* NULL if another computer has introduced it */
	bool is_only_served; /* R9 */
	bool needs_return; /* R15 */
	uint64_t stamp_ms;
	struct device_id introducer; /* this computer, if the answer was given here */
	const struct mine_answer *root; /* the answer here from which this knowledge follows */
};

struct mine_set {
	size_t count;
	struct mine_computer at[MINE_COMPUTERS_MAX];
};

struct mine {
	struct mine_facts facts; /* with all that the caller stores; the rest is borrowed */
	bool is_shared; /* this computer may serve several people (R6) */
	struct mine_set own; /* the user's other computers */
	struct mine_set returned; /* those of them that may get a new .env (R15) */
	struct mine_set voices; /* those whose removals count; some may have left since (R3) */
	struct mine_set claimed; /* the same, with the revoked ones */
	struct wr answers, endings, known; /* the memory of those arrays */
};

enum mine_whose { /* Each value is trusted more than those before it. */
		  WHOSE_REFUSED, /* A no separates it from the user's computers. */
		  WHOSE_REVOKED,
		  WHOSE_UNKNOWN,
		  WHOSE_SERVED, /* This computer only keeps its folders (R9). */
		  WHOSE_ONE_OF_SEVERAL, /* This and the later ones may get private folders. */
		  WHOSE_UNRETURNED, /* This and the next are the same person's. */
		  WHOSE_SAME_PERSON,
};

/* Apply the rules.  Returns NULL if memory runs out. */
struct mine *mine_decide(const struct mine_facts *facts);
void mine_free(struct mine *m); /* accepts NULL */

/* Returns NULL if the device is not in the set. */
const struct mine_computer *mine_find(const struct mine_set *set, const struct device_id *device);

/* Return the answer about a device that was given or inherited here, or NULL. */
const struct mine_answer *mine_find_answer(const struct mine *m, const struct device_id *device);

/* Return a computer that was the user's at some decision and has had no answer since, or NULL. */
const struct mine_known *mine_find_known(const struct mine *m, const struct device_id *device);

/* Return true if one computer has called another its own. */
bool mine_is_reported(const struct mine *m, const struct device_id *from,
		      const struct device_id *device);

/* Return true if a device and this computer are members of one folder, even if it is revoked in
 * another. */
bool mine_shares_folder(const struct mine *m, const struct device_id *device);

/* Return true if an admin has made the latest admission of a device to some folder. */
bool mine_has_admitted(const struct mine *m, const struct device_id *admin,
		       const struct device_id *device);

/* Return the time of the newest removal that has ended "mine" for a device in that way, or 0. */
uint64_t mine_ended_ms(const struct mine *m, const struct device_id *device, enum mine_cause cause);

/* Return true if a computer has ever parted from this one, and no recovery has undone that (R4). */
bool mine_has_parted(const struct mine *m, const struct device_id *device);

/* Say whether a device belongs to the same person as this computer. */
enum mine_whose mine_whose(const struct mine *m, const struct device_id *device);

/* Return true if that result is at least WHOSE_ONE_OF_SEVERAL. */
bool mine_includes(const struct mine *m, const struct device_id *device);

/* Describe a device.  This computer and recovery keys have STANDING_UNKNOWN. */
struct mine_device mine_describe(const struct mine *m, const struct device_id *device);

/* Return true if a present or former computer of the user's may have been stolen, so that neither
 * its answers nor its paper can be trusted. */
bool mine_is_discredited(const struct mine *m, const struct device_id *device);

/* Return true if a removal's author has left that folder, and has become the user's only since
 * (R3). */
bool mine_is_by_former_user(const struct mine *m, const struct membership *folder,
			    const struct membership_removal *r);

/* Return true if the user has said no here after that time, which ends an offer as admin (R2). */
bool mine_is_disowned_since(const struct mine *m, const struct device_id *device, int64_t wall_ms);

/* Return true if a removal is remembered as the ending of a device, with that cause (R8). */
bool mine_remembers(const struct mine *m, const struct device_id *device, enum mine_cause cause,
		    const struct membership_removal *r);

/* Return true if the user has overruled a revocation on this computer. */
bool mine_is_dismissed(const struct mine *m, const struct hash *record);

/* Return the time of the newest removal of a device, or of this computer from one of that device's
 * folders.  Returns 0 if there is none. */
uint64_t mine_newest_removal_ms(const struct mine_facts *facts, const struct device_id *device);

#endif
