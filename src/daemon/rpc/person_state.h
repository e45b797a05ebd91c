/* SPDX-License-Identifier: MIT */
/*
 * person_state.h - the stored answers, endings and pairings, as typed values
 *
 * They are rows of offer_state.h.  Each function that reads appends structs to a buffer, and skips
 * rows that are damaged.
 */
#ifndef PEERFS_PERSON_STATE_H
#define PEERFS_PERSON_STATE_H

#include "person/mine.h"

#define PERSON_STATE_FOLDERS_MAX 64

/* Append each struct mine_answer.  Those of release 0.6.0 have PERSON_STATE_NO_STAMP. */
#define PERSON_STATE_NO_STAMP UINT64_MAX
void person_state_read_answers(struct wr *list);
enum err person_state_put_answer(const struct mine_answer *answer) MUST_USE;

/* Append each struct mine_report in the stored messages of other devices. */
void person_state_read_reports(struct wr *list);

/* Append the struct hash of each revocation that the user has overruled here. */
void person_state_read_dismissed(struct wr *list);

void person_state_read_endings(struct wr *list);

/* Append each struct mine_known. */
void person_state_read_known(struct wr *list);

/* Returns false if it has never been stored. */
bool person_state_read_sharing(enum mine_sharing *ret);
enum err person_state_put_sharing(enum mine_sharing sharing) MUST_USE;

/* Store what a decision must remember, in place of the old state. */
enum err person_state_write(const struct mine *decision) MUST_USE;

/* Forget all of that, and the pairings. */
void person_state_clear(void);

struct person_pairing { /* the user's answer about a device that has not joined yet */
	struct hash token; /* of its invitation */
	int64_t expires_ms;
	bool is_own;
	enum mine_sharing if_second; /* as in struct person_answer */
	size_t folders_count;
	struct folder_id folders[PERSON_STATE_FOLDERS_MAX]; /* to offer when it has joined */
};

void person_state_read_pairings(struct wr *list);
enum err person_state_put_pairing(const struct person_pairing *pairing) MUST_USE;
void person_state_remove_pairing(const struct person_pairing *pairing);

struct person_promise { /* a folder that the user has chosen for a computer at its pairing */
	struct device_id device;
	struct folder_id folder;
};

void person_state_read_promises(struct wr *list);
enum err person_state_put_promise(const struct person_promise *promise) MUST_USE;
void person_state_remove_promise(const struct person_promise *promise);

#endif
