/* SPDX-License-Identifier: MIT */
/*
 * step.h - what every module of a running step needs: time, rows, the actions it fills in
 *
 * A step's journal payload is a run of entries: kind u8, length u32, body (peerfs-store(5)).
 */
#ifndef STEP_H
#define STEP_H

#include "base/rng.h"
#include "replica/step/event.h"

enum journal_kind {
	J_RECORDS = 1, /* own records of one operation */
	J_WORK = 2, /* a file begins to be written */
	J_WRITE = 3,
	J_TRUNCATE = 4,
	J_TOUCH = 5, /* its modification time was set */
	J_CUT = 6, /* a version is cut: dot, clock and vector are given */
	J_SEALED = 7, /* its manifest is known; the work is done */
	J_DISCARD = 8, /* a work without a name is dropped */
	J_OWN = 9, /* an own bundle, sealed */
	J_BUNDLE = 10, /* another's bundle, applied */
	J_NODE = 11, /* plaintext of a manifest node */
	J_ROSTER = 12, /* a roster record */
	J_INC = 13, /* an incarnation begins */
	J_TOKEN = 14, /* an invitation given out, or used */
	J_DATE = 15, /* the wall clock: what comes behind it was learnt then, or later */
	J_HELD = 16, /* another's bundle, held and not applied */
	J_BRAKE = 17, /* an incarnation is held by the brake, or no longer */
	J_BESIDE = 18, /* a work will be a file of its own, beside the place that its file lost */
	J_LIFE = 19, /* operations are counted anew, in the same incarnation */
	J_COPY = 20, /* a work goes on with contents that are stored */
	J_PIECES = 21, /* of a version that is not sealed to its end yet */
	J_USED = 24, /* a file or repository is in the working set */
	J_UNCUT = 22, /* a version that cannot be sealed is written on */
	J_SIDECAR = 25, /* the name and attributes of a SQLite journal file */
	J_HOLD = 26, /* a draft is that of a database with a hot journal */
	J_STAGED = 27, /* as J_SEALED, but the draft has not become a version */
	J_IMAGE = 28, /* an image of a held database was published */
	J_RELEASED = 31, /* a device that may not write has accepted held bundles for itself */
	J_CLOSED = 29, /* a draft was closed before it could be committed */
	J_GIT = 35, /* a git repository is queued for repair, or no longer */
	J_THIN = 40, /* the state of history thinning */
	J_CLOCKS = 30, /* the state of the expiry clock */
	J_SNAPSHOT = 50, /* begins a frame with the state that replaces earlier entries */
	J_DRAFT = 51, /* in a snapshot: a whole draft */
	J_PUBLISHED = 52, /* compacted J_OWN: only the bundle */
	J_KNOWN = 53, /* compacted block lists: fingerprints of the blocks that were stored */
	J_APPLIED = 54, /* compacted J_RECORDS of a private replica */
	J_PLAIN = 55, /* the checksum of a write to a plain file; only folder/plain.c uses it */
	J_CHECKPOINT = 60, /* the head of a checkpoint */
	J_PART = 61, /* one of its parts */
	J_REPORT = 62, /* a member's report about checkpoints */
	J_BASE = 63, /* a checkpoint that this device has verified becomes the base */
	J_FLOOR = 64, /* a new index starts from this checkpoint */
	J_LOADED = 65, /* the tree has been rebuilt from the floor */
	J_HISTORY = 66, /* a page of history that no bundle in the journal gives */
	J_RESCUE = 67, /* an edit that loading a checkpoint may lose */
	J_RESCUED = 68, /* such edits are safe */
	J_BACKFILL = 69, /* the state of fetching the history */
	J_PURGE = 70, /* the state of purges */
	J_PIN = 23 /* a file or directory is pinned, or no longer */
};

struct step {
	struct kv *kv;
	struct rng *rng;
	struct actions *acts;
	uint64_t now; /* monotonic usec */
	int64_t wall_ms; /* the folder's time: node_clock.h */
	int64_t expiry_lag_ms; /* node_clock_expiry_ms() is so far behind it */
	bool clock_is_behind; /* expiry_is_behind() */
	int64_t stamp_lag_ms; /* new timestamps stay so far behind it, while it is in doubt */
	uint64_t journal_at;
	bool replaying; /* changes come from the journal: write none, act not */
};

/* A new zeroed action of that kind to fill in; NULL without memory (acts->bad). */
struct action *step_act(struct step *s, enum action_kind kind);
/* ACT_SEND of that message.  ERR_NOMEM. */
enum err step_send(struct step *s, uint64_t peer, const struct wire_message *m) MUST_USE;
enum err step_free(struct step *s, const struct hash *name, uint64_t addr, uint32_t len,
		   enum free_reason reason) MUST_USE; /* ACT_FREE; ERR_NOMEM */
/* ACT_REPORT, printf-like. */
void step_report(struct step *s, bool warn, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* The same for a warning about a mass change or held changes. */
void step_alert(struct step *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Open an entry, write its body to acts->journal, close it.  While replaying, NULL. */
struct wr *step_entry(struct step *s, enum journal_kind kind, size_t *mark);
void step_entry_end(struct step *s, size_t mark);
void step_entry_is(struct step *s, size_t mark, enum journal_kind kind); /* after all */
/* ERR_NOMEM if the journal or the actions ran out of memory. */
enum err step_sound(const struct step *s) MUST_USE;

/* Rows with small keys: a table letter and the bytes of key. */
#define STEP_KEY_MAX 80
struct step_key {
	uint8_t at[STEP_KEY_MAX];
	size_t len;
};
static inline struct bytes step_key_view(const struct step_key *k)
{
	return (struct bytes){k->at, k->len};
}
void step_key_init(struct step_key *k, uint8_t table);
void step_key_u8(struct step_key *k, uint8_t v);
void step_key_u64(struct step_key *k, uint64_t v); /* big-endian */
void step_key_raw(struct step_key *k, const void *at, size_t len);

#endif
