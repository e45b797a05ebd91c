/* SPDX-License-Identifier: MIT */
/*
 * own_question.h - decide whether to ask "Is it your own computer?"
 *
 * Every command that meets another computer calls own_question_decide(), before anything depends on
 * the answer.  What an answer means later is up to person/mine.h.
 */
#ifndef PEERFS_OWN_QUESTION_H
#define PEERFS_OWN_QUESTION_H

#include "cli/term/audience.h"
#include "codec/member.h"
#include <jansson.h>

#define OWN_QUESTION_SAME_PERSON_EFFECT                                                            \
	"One person's computers get each other's new folders and .env files.\n"                    \
	"Answer no if several people use this computer, for example as their NAS."

enum own_door {
	OWN_SHOWS_CODE,
	OWN_PRINTS,
	OWN_ENTERS_CODE,
	OWN_ENTERS_INVITATION, /* a printed one, or an offer */
	OWN_RECOVERS, /* the other computer is a member of a recovered folder */
};

struct own_facts {
	enum own_door door;
	enum audience audience;
	bool has_option; /* --own, or --keep-offers of "serve" */
	bool is_known; /* as the user's own already */
	bool is_labelled_foreign; /* a recovered member has another person's label (R28) */
	enum role role; /* from --role, or of a recovered member; otherwise ROLE_NONE */
	bool is_for_others; /* an option says so, or lets several devices join */
	bool is_piped; /* the invitation goes to another program */
	bool is_claimed; /* the inviter calls this computer its own */
	bool keeps; /* --keep */
};

enum own_verdict {
	OWN_NOTHING, /* is asked or recorded */
	OWN_ASK,
	OWN_YES,
	OWN_NO,
	OWN_SERVED, /* this computer may keep its folders, and offers it none (R9) */
};

struct own_decision {
	enum own_verdict verdict;
	const char *reason;
};

struct own_decision own_question_decide(const struct own_facts *facts);

/* Ask about a computer, such as "it".  Returns OWN_NOTHING if the input ends. */
enum own_verdict own_question_ask(const char *computer);

/* Return the question whether a computer belongs to the same person as the others, or NULL if a yes
 * about it needs no such answer.  device is a member's name or ID, or an inviter's ID if
 * is_inviter. It is NULL for a computer that has not joined yet.  The next call overwrites the
 * text. */
const char *own_question_same_person(const char *device, bool is_inviter);

/* Ask that question if it is needed and somebody can answer.  Call this before recording a yes. */
void own_question_ask_same_person(const char *device, bool is_inviter);

/* After a recovery, ask about each member of some folders, and record each yes.  folders is an
 * object in which their names are true. */
void own_question_ask_members(const json_t *folders);

#endif
