/* SPDX-License-Identifier: MIT */
/* personal_circle.h - who may read the sealed copies of personal files, and whose copies count */
#ifndef PEERFS_PERSONAL_CIRCLE_H
#define PEERFS_PERSONAL_CIRCLE_H

#include "codec/personal_copy.h"
#include "person/mine.h"
#include "person/paper.h"
#include "person/personal_history.h"

constexpr size_t PERSONAL_PAPERS_MAX = 8;

struct personal_peer { /* another computer of the user's */
	struct device_id device, introducer;
	uint64_t answer_ms; /* of the yes that the user has given here, or 0 */
	uint32_t removals; /* from this folder, which a later yes has overruled */
	bool has_other_label; /* The folder calls it another person's. */
	bool is_doubted; /* The caller sets this, from its pin. */
};

struct personal_circle { /* of this computer, in one folder */
	/* It seals for each of these, if that one accepts it in turn. */
	struct device_id computers[MINE_COMPUTERS_MAX];
	/* These may seal for it. */
	struct personal_peer accepted[MINE_COMPUTERS_MAX];
	/* It seals for these too: the user's paper, or else recovery keys of the folder. */
	struct device_id papers[PERSONAL_PAPERS_MAX];
	/* A doubt about one of these computers extends to the key at its position.  Some are zeros.
	 */
	struct device_id printers[PERSONAL_PAPERS_MAX];
	size_t computers_count, accepted_count, papers_count;
	bool papers_are_folder_keys;
	/* Nobody objects to these, so a copy that one of them can open stays so. */
	struct device_id unopposed_computers[MEMBERS_MAX];
	struct device_id unopposed_papers[PERSONAL_PAPERS_MAX];
	struct device_id unopposed_printers[PERSONAL_PAPERS_MAX];
	size_t unopposed_computers_count, unopposed_papers_count;
};

/* Apply R17. */
void personal_circle_decide(const struct mine *m, const struct paper *paper,
			    const struct membership *folder, struct personal_circle *ret);

/* Return true if the paper reads no new save until the user confirms it here with its words. */
bool personal_circle_awaits_words(const struct mine *m, const struct paper *paper,
				  const struct membership *folder);

/* Return the pin of a computer that has a sealing key now (R17).  old is its previous pin or NULL,
 * and logs is the number of logs that it has begun in the folder. */
struct personal_pin personal_circle_pin(const struct personal_peer *peer,
					const struct personal_pin *old,
					const struct device_id *sealing_key, uint32_t logs);

/* Return true if the key of a computer is doubted, or that of one which has introduced it. */
bool personal_circle_doubts(const struct personal_circle *circle, const struct device_id *device);

/* Judge the signer of a copy (R18).  has_present_key says that the copy is stored under the sealing
 * key which that computer has now, and so is not from before a "leave".  is_doubted is the result
 * of personal_circle_doubts(), here and below. */
enum personal_standing personal_circle_judge(const struct mine *m, const struct membership *folder,
					     const struct device_id *writer, bool has_present_key,
					     bool is_doubted);

/* Return true if this computer lets the user's paper open those copies of a writer that it can open
 * itself (R17). */
bool personal_circle_passes_on(const struct mine *m, const struct paper *paper,
			       const struct membership *folder, const struct device_id *writer);

/* Return true if the user is told that a device has removed her copies. */
bool personal_circle_blames(const struct mine *m, const struct membership *folder,
			    const struct device_id *device, bool is_doubted);

enum personal_gap_reason { /* The later ones are likelier to be what the user lacks. */
			   PERSONAL_GAP_NONE,
			   PERSONAL_GAP_BOTH, /* neither computer has an answer about the other */
			   /* The member has said yes, and yet does not accept this computer.  It is
			    * shared (R6), or it doubts this computer's key and needs another yes.
			    */
			   PERSONAL_GAP_DESPITE_YES,
			   PERSONAL_GAP_THERE, /* the member does not count this computer as its
						  user's */
			   PERSONAL_GAP_HERE, /* it does, but nobody has confirmed that here */
			   PERSONAL_GAP_REASONS
};

struct personal_gap { /* "peerfs own ABOUT yes" has not been run on a computer */
	enum personal_gap_reason reason;
	struct device_id on, about;
};

/* Find the answer without which this computer and a member do not restore each other's copies.
 * accepts_self says that the member's key record names this computer.  It is only advice. */
struct personal_gap personal_circle_find_gap(const struct mine *m, const struct membership *folder,
					     const struct membership_seat *seat, bool accepts_self,
					     bool is_doubted);

#endif
