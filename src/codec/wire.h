/* SPDX-License-Identifier: MIT */
/*
 * wire.h - messages between two devices of a folder, inside the Noise session: peerfs-wire(5)
 *
 * A message is one type byte and a body; net/link cuts it into frames of at most 64 KiB and puts
 * it together again, so a message is at most WIRE_BYTES_MAX.  Decoded pointers are borrowed.
 */
#ifndef WIRE_H
#define WIRE_H

#include "base/vector.h"
#include "codec/gossip.h"
#include "codec/member.h"
#include "codec/patch_wire.h"
#include "codec/receipt.h"

#define WIRE_VERSION 2
#define WIRE_BYTES_MAX (6u << 20)
#define WIRE_NAMES_MAX 256 /* pieces asked for in one WANT */
#define WIRE_BELOW_MAX (2u << 20) /* bytes of a file that one NEED may ask for */
#define WIRE_ROSTER_MAX 1024
#define WIRE_HEADS_MAX 256
#define WIRE_CARDS_MAX WIRE_ROSTER_MAX
#define WIRE_CARD_PREFIX 8 /* bytes of a device id in a card index */
#define WIRE_CARD_ENTRY (WIRE_CARD_PREFIX + 8)
#define WIRE_ADDR_MAX 256
#define WIRE_HEAD 8
#define WIRE_TEXT_MAX 256 /* of a REFUSE */
#define WIRE_INVITATION_VERSION 1

enum wire_type {
	WIRE_JOIN = 1, /* joiner -> inviter, first message of a joiner */
	WIRE_REFUSE = 2, /* code u8, text; then the link closes */
	WIRE_ROSTER = 3, /* roster records, parents before children */
	WIRE_VECTOR = 4, /* what the sender has applied: greeting and acknowledgement */
	WIRE_BUNDLE = 5, /* one whole bundle */
	WIRE_WANT = 6, /* names of pieces wanted, in order of urgency */
	WIRE_DATA = 7, /* one sealed piece; its name is its hash */
	WIRE_NO = 8, /* names of pieces wanted that the sender does not hold */
	WIRE_CANCEL = 9, /* names no longer wanted */
	WIRE_PING = 10, /* number u64 */
	WIRE_PONG = 11,
	WIRE_ACK = 12, /* what some member has applied, signed by it: codec/ack */
	WIRE_OFFER = 13, /* names of pieces that the sender stores, and a number */
	WIRE_LACK = 14, /* its answer: those of them that this side does not */
	WIRE_NEED = 15, /* as WANT, but somebody waits; of one node also a range below it */
	WIRE_CLOCK = 16, /* the sender's wall clock */
	WIRE_HEADS = 20, /* asks for missing roster records */
	WIRE_CARDS = 21, /* address cards (codec/card.h), listed like the records of WIRE_ROSTER */
	WIRE_CARD_DIGEST = 22, /* the hash of the sender's card index */
	WIRE_CARD_INDEX = 23, /* the cards that the sender has; it asks for all others */
	WIRE_LIST_ASK = 17, /* a helper asks for a list of live blocks */
	WIRE_LIST = 18, /* the answer */
	WIRE_COLLECT = 19, /* a writer suggests that a helper collect garbage */
	WIRE_DELTA = 25, /* a VECTOR, as its difference from the previous one */
	WIRE_PULL = 26, /* a request for all bundles that the sender lacks */
	WIRE_CONTACTS = 27, /* the members with which the sender has sessions */
	WIRE_ACK_INDEX = 28, /* which acknowledgements the sender has, or wants */
	/* The next one uses names: */
	WIRE_FORWARD = 30, /* blocks to fetch from others; the number is 1 if a program waits */
	WIRE_FULL = 32, /* replaces LACK if a helper is full */
	WIRE_KEEP_CHECK = 33, /* a writer asks a helper that is a keeper whether it has blocks */
	WIRE_KEEP_STATE = 34, /* the helper's state, which may also answer a check */
	WIRE_KEEP_PROMISE = 35, /* the promise that the writer has signed for the helper */
	/* Only with RULE_CHECKPOINTS; both use data: */
	WIRE_CHECKPOINT = 40, /* codec/checkpoint_format.h */
	WIRE_HISTORY = 41, /* replica/parts/load/node_backfill.h */
	/* The next two use names: */
	WIRE_HEADER_ASK = 42, /* asks for the headers of blocks */
	WIRE_HEADERS = 43, /* the answer: the last 32 bytes of each header, or zeros */
	/* The next three use about: */
	WIRE_STORE_CHECK = 44, /* asks a keeper to read from its disk, or answers that it has */
	WIRE_STORE_STATE = 45, /* the state of a keeper's store */
	WIRE_HEARD = 46, /* when some member last had a session with a device */
	WIRE_RECEIPT_ASK = 47, /* asks a device to read blocks from its disk */
	WIRE_RECEIPT = 48, /* the answer: which of them are intact */
	/* The next one uses names: */
	WIRE_BLOCK_STATE = 49, /* the number is an enum wire_block_state */
	/* 50 is OFFER_WIRE_TYPE.  The next two need FEATURE_PATCHES: */
	WIRE_PATCH_ASK = 51, /* like WANT, but it names the bases of each block */
	WIRE_PATCH = 52, /* like DATA, but the block is described by its difference from them */
	/* The next one uses names: */
	WIRE_DRAFT = 53, /* chunks of a growing file; the number is their mean stored length */
};
#define WIRE_UNREAD_MAX 16384 /* manifest nodes in a LIST */
#define WIRE_CLOCK_MAX_MS INT64_C(9000000000000) /* the year 2255: nanoseconds still fit */
enum wire_clock_trust { WIRE_CLOCK_WRONG, WIRE_CLOCK_UNCONFIRMED, WIRE_CLOCK_CONFIRMED };
/* The upper half of the number of a PONG that answers nothing and carries the sender's features. */
#define WIRE_FEATURES_TAG UINT32_C(0xfea70001)
#define WIRE_OFFER_NEWS 0 /* as that number: no answer is due */
#define WIRE_OFFER_PAGE 1 /* an answer without names asks for the next */
#define WIRE_STAYS ((struct hash){{0}}) /* as a name in it: only who is leaving lacks that */
enum refuse_code {
	REFUSE_UNKNOWN = 1,
	REFUSE_USED,
	REFUSE_EXPIRED,
	REFUSE_ROLE,
	REFUSE_VERSION, /* the joiner lacks a tree rule on which the history depends */
	REFUSE_REVOKED,
	/* A warning to a member that its key runs elsewhere.  The session goes on. */
	REFUSE_DUPLICATE,
	REFUSE_STRANGER, /* a stand-in shares no folder with the device that an offer names */
	REFUSE_ENDED /* the date of the receiver's access has passed */
};

/* The state of a block on the sender. */
enum wire_block_state {
	WIRE_BLOCK_ABSENT,
	WIRE_BLOCK_STORED,
	WIRE_BLOCK_REQUESTED, /* from a distant peer */
	WIRE_BLOCK_WANTED, /* it is about to be requested, unless a nearby peer fetches it */
	WIRE_BLOCK_ASK, /* WANTED, and the receiver answers with its own state */
	WIRE_BLOCK_PEEK, /* ABSENT, and the receiver answers with its own state */
	WIRE_BLOCK_BACKLOG, /* a helper is fetching many blocks, such as this one */
	WIRE_BLOCK_STATES
};

static inline bool wire_block_is_question(enum wire_block_state state)
{
	return state == WIRE_BLOCK_ASK || state == WIRE_BLOCK_PEEK;
}

enum store_state {
	STORE_WORKS,
	STORE_DAMAGED, /* some blocks are damaged, and have not been fetched again */
	STORE_FULL,
	STORE_BUCKET_FAILS,
	/* From here on, the folder has stopped until its daemon is restarted. */
	STORE_STOPPED, /* for a cause other than the next two */
	STORE_DISK_FAILED,
	STORE_GONE,
	STORE_STATES
};

struct wire_about {
	struct device_id device;
	int64_t ms; /* STORE_STATE: when the state began; HEARD */
	enum store_state state; /* STORE_STATE */
	bool is_answer; /* STORE_CHECK */
};
struct wire_join {
	struct device_id device;
	struct bytes name; /* the device's */
	struct hash proof; /* keyed hash under the token's secret of the session's hash */
	struct hash token; /* hash of the token's secret */
	const uint8_t *signature; /* people_record_sign(), or NULL */
};
struct wire_list_ask {
	uint64_t salt; /* of the filter (codec/block_filter.h); it also identifies the request */
	uint8_t order; /* of the filter */
	bool thorough; /* fetch the manifest nodes that are missing */
	struct hash membership; /* a digest of the membership records that the helper holds */
	struct bytes held; /* its bundles: a valid encoded vector */
};
struct wire_list {
	uint64_t salt;
	struct bytes unread; /* ids of manifest nodes whose children are not in the filter */
	bool more_unread; /* there are other such nodes */
	struct bytes filter;
};
struct wire_keep {
	uint64_t generation; /* it changes whenever the helper may have lost a block */
	uint64_t number; /* of a CHECK, and of the STATE that answers it; otherwise 0 */
	struct bytes names; /* CHECK: 1 to WIRE_NAMES_MAX block ids */
	uint64_t promise; /* STATE: ack_promise_tag() of the helper's promise */
	bool full; /* STATE: the helper has no space for more blocks */
	struct bytes missing; /* STATE: WIRE_NAMES_MAX bits, one for each block of the check */
	struct bytes signature, through; /* PROMISE: SIG_LEN bytes, and a valid encoded vector */
};
struct wire_message {
	uint8_t type;
	union {
		struct wire_join join;
		struct {
			uint8_t code;
			struct bytes text;
		} refuse;
		struct {
			uint32_t count;
			struct bytes
				rest; /* count times: length u32, bytes; use wire_roster_next() */
		} roster;
		struct {
			struct vector *applied; /* the decoder's caller owns it */
			struct hash roster; /* of the sorted roster heads */
			/* For each entry the first WIRE_HEAD bytes of that bundle's hash. */
			struct bytes heads;
		} vector;
		struct {
			uint32_t records; /* in the sender's roster */
			struct bytes hashes; /* of 1 to WIRE_HEADS_MAX of them */
		} heads;
		struct hash card_digest;
		struct bytes card_index; /* entries: the start of a device id, and a counter */
		struct bytes bundle;
		struct {
			uint32_t count;
			const uint8_t *at; /* count times HASH_LEN */
			uint64_t number; /* OFFER, LACK; only a LACK may be without names */
			struct span below; /* NEED; from the node's first byte; len 0: none */
		} names; /* WANT, NO, CANCEL, OFFER, LACK, NEED */
		struct {
			int64_t wall_ms;
			enum wire_clock_trust trust;
			bool ask; /* for an answer */
		} clock;
		struct wire_list_ask list_ask;
		struct wire_list list;
		struct wire_keep keep;
		struct wire_about about;
		struct receipt_ask receipt_ask;
		struct receipt receipt;
		struct patch_ask patch_ask;
		struct patch patch;
		struct gossip gossip; /* DELTA, CONTACTS, ACK_INDEX */
		bool urgent; /* COLLECT: a user waits for it */
		struct bytes data;
		struct bytes ack;
		uint64_t number; /* PING, PONG */
	};
};
/* ERR_VERSION: the type is unknown, and the message is to be skipped.  ERR_MALFORMED. */
enum err wire_decode(struct bytes from, struct wire_message *ret) MUST_USE;
bool wire_roster_next(struct bytes *rest, struct bytes *ret);
void wire_encode(struct wr *w, const struct wire_message *m);

/* An invitation: "peerfs1:" and base64url of version, folder, admin, expiry, role, secret, address,
 * folder name, checksum. */
struct invitation {
	struct folder_id folder;
	struct device_id admin;
	int64_t expires_ms;
	uint8_t role;
	uint8_t secret[32];
	char addr[WIRE_ADDR_MAX]; /* "host:port" list, by commas */
	char folder_name[MEMBER_NAME_MAX + 1];
};
#define INVITATION_TEXT_MAX 1024
enum err invitation_print(const struct invitation *i, char text[INVITATION_TEXT_MAX]) MUST_USE;
enum err invitation_parse(const char *text,
			  struct invitation *ret) MUST_USE; /* ERR_MALFORMED, ERR_VERSION */

#endif
