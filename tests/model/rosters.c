// SPDX-License-Identifier: MIT
/*
 * rosters.c - evaluate histories of roster records for rosters.py
 *
 * Each line describes one record, in the order of arrival at the device nas:
 *
 *	KIND AUTHOR SUBJECT ROLE PARENTS RANK CUTOFF UNDER SIGNED ROLES
 *
 * PARENTS is a mask of positions, and UNDER is a position.  The hashes get the order of the ranks.
 * ROLES has one digit for each device.  The line "end" prints the result and starts a new history.
 * Each history begins with the same five records, which found the folder and admit four members.
 *
 * A second roster loads the stored records, and must give the same result.
 */
#include "fake_suite.h"
#include "replica/members/roster_owner.h"
#include "replica/members/seats.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define DEVICES 7
#define OBSERVER 2
#define FIRST_KEY 3 /* this device and the next are recovery keys */
#define FOUNDING 5
#define RECORDS_MAX 32
#define RANKS 16
#define LOG 7 /* the incarnation in every vector */
#define FIRST_EPOCH 100

struct line {
	char kind[16], roles[DEVICES + 1];
	unsigned author, subject, role, parents, rank, cutoff, under, is_signed;
};

static struct sign_pair devices[DEVICES];
static struct folder_id folder;
static struct wr founding[2 * FOUNDING];
static uint32_t founding_count;

static struct history {
	struct kv *kv;
	struct roster *roster;
	struct line lines[RECORDS_MAX];
	struct hash hashes[RECORDS_MAX];
	uint32_t count;
} history;

static void require(bool condition, const char *what)
{
	if (condition)
		return;
	(void)fprintf(stderr, "rosters: %s\n", what);
	exit(1);
}

static uint8_t kind_of(const struct line *l)
{
	static const char *const names[] = {
		[MEMBER_FOUND] = "found",   [MEMBER_ADD] = "admit",      [MEMBER_ROLE] = "role",
		[MEMBER_REMOVE] = "revoke", [MEMBER_RETIRE] = "retire",  [MEMBER_KEYS] = "key",
		[MEMBER_ACCEPT] = "accept", [MEMBER_RULES] = "rules",    [MEMBER_OWNER] = "owner",
		[MEMBER_PIN] = "pin",       [MEMBER_RECOVER] = "recover"};

	for (size_t k = 0; k < ARRAY_LEN(names); k++)
		if (names[k] && strcmp(names[k], l->kind) == 0)
			return (uint8_t)k;
	require(false, "unknown kind");
	return 0;
}

static void encode_owner_body(const struct line *l, struct wr *body)
{
	struct owner_record o = {.key = devices[l->subject].pub};
	struct wr members = {0};

	if (l->under)
		o.under = history.hashes[l->under];
	if (l->is_signed)
		owner_record_appoint(&o, &devices[l->author].pub,
				     &devices[history.lines[l->under].subject]);
	for (size_t k = 0; k < DEVICES; k++)
		if (l->roles[k] != '0')
			owner_record_add_member(&members, &devices[k].pub,
						(enum role)(l->roles[k] - '0'));
	owner_record_sort(&members);
	o.members = wr_view(&members);
	owner_record_encode(body, kind_of(l), &o);
	wr_fini(&members);
}

static int compare_hashes(const void *a, const void *b)
{
	return memcmp(a, b, HASH_LEN);
}

/* Try times until the hash has the rank.  A rank of RANKS accepts any hash. */
static void encode(const struct line *l, struct wr *w, struct hash *ret)
{
	static const uint8_t box[BOX_OVERHEAD];
	const bool is_key = l->subject == FIRST_KEY || l->subject == FIRST_KEY + 1;
	struct member_record m = {.folder = folder,
				  .kind = kind_of(l),
				  .author = devices[l->author].pub,
				  .subject = devices[l->subject].pub,
				  .role = (uint8_t)l->role,
				  .epoch = FIRST_EPOCH + history.count,
				  .rules = RULES_SUPPORTED,
				  .name = bytes_text("name"),
				  .text = bytes_text("folder"),
				  .box = BYTES_OF(box),
				  .token = is_key ? ROSTER_SHEET : (struct hash){{0}},
				  .vec = vector_new(&(struct where){LOG, l->cutoff}, 1)};
	struct wr body = {0};

	for (uint32_t k = 0; k < history.count; k++)
		if (l->parents & (1U << k))
			m.parents[m.parents_count++] = history.hashes[k];
	qsort(m.parents, m.parents_count, sizeof(m.parents[0]), compare_hashes);
	if (m.kind >= MEMBER_OWNER)
		encode_owner_body(l, &body);
	m.unknown = wr_view(&body);
	do {
		wr_reset(w);
		m.wall_ms++;
		member_encode(w, &m, &devices[l->author]);
		hash_blake(wr_view(w), ret);
	} while (l->rank < RANKS && ret->b[0] / (256 / RANKS) != l->rank);
	vector_unref(m.vec);
	wr_fini(&body);
}

/* A statement of rules follows each founding record, and takes its place as a parent. */
static void found(void)
{
	for (unsigned k = 0; k < DEVICES; k++)
		sign_pair_init(&devices[k], (uint8_t[32]){(uint8_t)(k + 1)});
	for (unsigned k = 0; k < FOUNDING; k++) {
		struct line l = {.kind = "admit", .subject = k, .rank = RANKS, .cutoff = 1};

		l.role = k == OBSERVER ? ROLE_WRITER : ROLE_ADMIN;
		l.parents = k ? 1U << (k - 1) : 0;
		if (k == 0)
			memcpy(l.kind, "found", sizeof("found"));
		history.lines[history.count++] = l;
		encode(&l, &founding[founding_count++], &history.hashes[k]);
		if (k == 0)
			memcpy(folder.b, history.hashes[0].b, HASH_LEN);
		memcpy(l.kind, "rules", sizeof("rules"));
		l.parents = 1U << k;
		encode(&l, &founding[founding_count++], &history.hashes[k]);
	}
}

static void add(struct bytes record)
{
	bool is_new = false;

	require(!roster_add(history.roster, record, &is_new) && is_new, "a record was refused");
}

static void begin(void)
{
	history.kv = kv_new_map();
	history.roster = roster_new(history.kv, &folder, &devices[OBSERVER]);
	history.count = FOUNDING;
	for (uint32_t k = 0; k < founding_count; k++)
		add(wr_view(&founding[k]));
}

static bool counts(const struct roster *r, const struct hash *record)
{
	struct hash hash;

	for (uint32_t k = 0; roster_next_said(r, &k, &hash);)
		if (memcmp(&hash, record, sizeof(hash)) == 0)
			return true;
	return false;
}

static bool vouches(const struct roster *r, uint64_t cutoff)
{
	const struct vector *vec;

	for (uint32_t k = 0; (vec = roster_grant(r, &k, false, NULL));)
		if (vector_get(vec, LOG) == cutoff)
			return true;
	return false;
}

static void describe_record(struct roster *r, uint32_t position, FILE *to)
{
	const struct line *l = &history.lines[position];
	const struct hash *hash = &history.hashes[position];
	const uint8_t kind = kind_of(l);

	(void)fputc(' ', to);
	for (size_t k = 0; k < DEVICES; k++)
		(void)fprintf(to, "%d", (int)roster_role_at(r, hash, &devices[k].pub));
	if (kind != MEMBER_KEYS && counts(r, hash))
		(void)fputc('c', to);
	if (position >= FOUNDING && vouches(r, l->cutoff))
		(void)fputc('v', to);
	if (kind == MEMBER_KEYS && roster_exposed(r, FIRST_EPOCH + position))
		(void)fputc('x', to);
	const uint64_t limit = roster_limit(r, &devices[l->subject].pub, hash, LOG);

	if (kind <= MEMBER_RETIRE && limit != UINT64_MAX)
		(void)fprintf(to, "<%" PRIu64, limit);
}

static void describe(struct roster *r, char *text, size_t room)
{
	FILE *to = fmemopen(text, room, "w");
	struct owner_key owner;
	uint32_t pin = 0;

	require(to != NULL, "no memory");
	for (uint32_t k = 0; roster_owner_key(r, &owner) && k < history.count; k++)
		if (memcmp(&history.hashes[k], &owner.record, sizeof(owner.record)) == 0)
			pin = k;
	(void)fprintf(to, "pin=%" PRIu32 " ", pin);
	for (size_t k = 0; k < DEVICES; k++)
		(void)fprintf(to, "%d", (int)roster_role(r, &devices[k].pub));
	for (uint32_t k = 1; k < history.count; k++)
		describe_record(r, k, to);
	(void)fclose(to);
}

static void end(void)
{
	struct roster *loaded = roster_new(history.kv, &folder, &devices[OBSERVER]);
	char text[1024], again[sizeof(text)];

	require(!roster_load(loaded), "the roster does not load");
	describe(history.roster, text, sizeof(text));
	describe(loaded, again, sizeof(again));
	(void)printf("%s%s\n", text, strcmp(text, again) == 0 ? "" : ", but not after a restart");
	(void)fflush(stdout);
	roster_free(loaded);
	roster_free(history.roster);
	kv_free_map(history.kv);
}

static void read_record(char *text)
{
	struct line *l = &history.lines[history.count];
	unsigned *const numbers[] = {&l->author, &l->subject, &l->role,  &l->parents,
				     &l->rank,   &l->cutoff,  &l->under, &l->is_signed};
	char *at = strchr(text, ' ');
	struct wr record = {0};

	require(at && history.count + 1 < RECORDS_MAX, "a line is invalid");
	(void)snprintf(l->kind, sizeof(l->kind), "%.*s", (int)(at - text), text);
	for (size_t k = 0; k < ARRAY_LEN(numbers); k++)
		*numbers[k] = (unsigned)strtoul(at, &at, 10);
	(void)snprintf(l->roles, sizeof(l->roles), "%s", at + 1);
	encode(l, &record, &history.hashes[history.count]);
	history.count++;
	add(wr_view(&record));
	wr_fini(&record);
}

int main(void)
{
	char text[256];

	seal_use_fake(true);
	found();
	begin();
	while (fgets(text, sizeof(text), stdin)) {
		if (strcmp(text, "end\n") != 0) {
			read_record(text);
			continue;
		}
		end();
		begin();
	}
	roster_free(history.roster);
	kv_free_map(history.kv);
	return 0;
}
