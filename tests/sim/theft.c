// SPDX-License-Identifier: MIT
/*
 * theft.c - worlds with an owner key, in which an admin's device is stolen
 *
 * Node 0 makes the owner key.  Node 1 is the stolen admin, and the last node is its guest.  Both
 * sign records on any earlier state of their rosters, while the network is cut and all users write.
 * The other admins revoke them, and the owner recovers at any device, which may be a revoked
 * helper.
 *
 * The thief and the paper use a roster of their own, which is a copy of a part of one device's.
 * That device then imports their records, and passes them on as any others.
 *
 * After every step, a device that has once seen the stolen one as a former member still does.  In
 * the end, the owner's devices have their roles, none of their changes is quarantined, they show
 * the same tree, and the thief lacks their key.
 */
#include "theft.h"
#include "base/cleanup.h"
#include "faults.h"
#include "oracle.h"
#include "replica/node_impl.h"
#include "replica/parts/peers/admit.h"
#include "replica/parts/peers/node_import.h"
#include "replica/parts/peers/node_owner.h"
#include "simnode.h"
#include "users.h"

#define THIEF 1
#define ASIDE_MAX 64

enum deed { DEED_REVOKE, DEED_DEMOTE, DEED_PROMOTE, DEED_ADMIT, DEED_ACCEPT, DEED_SHRED, DEEDS };

static struct simnode *guest_of(struct world *w)
{
	return &w->nodes[w->count - 1];
}

static bool is_honest(const struct simnode *n)
{
	return n->no != THIEF && n->no != n->w->count - 1;
}

static const struct device_id *id_of(const struct simnode *n)
{
	return &n->config.device.pub;
}

static struct sign_pair paper(void)
{
	struct sign_pair pair;

	sign_pair_init(&pair, (const uint8_t[32]){"the owner's paper"});
	return pair;
}

/* ---- the plan ---- */

struct draw {
	struct plan *plan;
	struct dice dice;
	uint64_t at;
};

static uint32_t below(struct draw *d, uint64_t bound)
{
	return (uint32_t)dice_below(&d->dice, bound);
}

static void add(struct draw *d, enum item_kind kind, uint32_t node, uint64_t len)
{
	d->at += 1 + below(d, below(d, 2) ? 2 * SIM_SECOND : SIM_SECOND / 10);
	*plan_add(d->plan) = (struct item){
		.at = d->at, .kind = kind, .node = node, .arg = dice_u64(&d->dice), .len = len};
}

static void draw_act(struct draw *d)
{
	static const enum item_kind acts[] = {
		ITEM_MAKE,   ITEM_MAKE,  ITEM_MKDIR, ITEM_WRITE,  ITEM_WRITE,   ITEM_REMOVE,
		ITEM_RENAME, ITEM_CUT,   ITEM_AWAY,  ITEM_AWAY,   ITEM_KILL,    ITEM_COMMIT,
		ITEM_USURP,  ITEM_USURP, ITEM_USURP, ITEM_DISOWN, ITEM_RECOVER, ITEM_TRUNCATE};
	const enum item_kind kind = acts[below(d, ARRAY_LEN(acts))];
	const uint32_t count = d->plan->count;

	if (kind == ITEM_USURP)
		add(d, kind, below(d, 4) ? THIEF : count - 1, below(d, DEEDS));
	else if (kind == ITEM_KILL) /* The guest must not start before its admission. */
		add(d, kind, below(d, count - 1), below(d, 3 * SIM_SECOND));
	else if (kind != ITEM_RECOVER || below(d, 2))
		add(d, kind, below(d, count), below(d, 20 * SIM_SECOND));
}

void theft_draw(struct plan *p)
{
	static const enum role roles[] = {ROLE_WRITER, ROLE_WRITER, ROLE_ADMIN, ROLE_HELPER};
	struct draw d = {.plan = p, .dice = {dice_mix(p->seed)}, .at = 5 * SIM_SECOND};

	p->count = 4 + below(&d, 3);
	p->tiny = true;
	p->delay_usec = below(&d, 200000);
	p->checkpoint_bytes = below(&d, 2) ? 0 : 1000;
	for (uint32_t k = 0; k < p->count; k++) {
		const enum role role = k <= THIEF ? ROLE_ADMIN : roles[below(&d, ARRAY_LEN(roles))];

		p->nodes[k] = (struct plan_node){.role = k + 1 < p->count ? role : ROLE_WRITER,
						 .rules = RULES_SUPPORTED,
						 .late = k + 1 == p->count};
	}
	add(&d, ITEM_OWN, 0, 0);
	d.at += 5 * SIM_SECOND;
	if (below(&d, 2)) {
		add(&d, ITEM_AWAY, 0, below(&d, 30 * SIM_SECOND));
		add(&d, ITEM_USURP, THIEF, DEED_ADMIT);
	}
	for (uint32_t k = 10 + below(&d, 40); k > 0; k--)
		draw_act(&d);
}

/* ---- a roster outside any node ---- */

struct signer {
	struct simnode *at;
	struct sign_pair key;
	struct kv *kv;
	struct roster *roster;
	struct rng rng;
	struct step step;
};

static void signer_init(struct signer *s, struct simnode *at, const struct sign_pair *key,
			uint32_t records)
{
	struct bytes record;
	bool is_new;

	*s = (struct signer){.at = at, .key = *key, .kv = kv_new_map()};
	s->roster = roster_new(s->kv, &at->config.folder, key);
	rng_init_number(&s->rng, dice_u64(&at->w->dice));
	s->step = (struct step){.rng = &s->rng, .wall_ms = at->node->step.wall_ms};
	for (uint32_t k = 0; k < records && roster_record(at->node->roster, k, &record); k++)
		if (roster_add(s->roster, record, &is_new))
			world_fail(at->w, "node %u: another device refuses its roster", at->no);
}

/* Add a record that was written without an error, and empty the buffer. */
static bool keep(struct signer *s, enum err e, struct wr *record)
{
	bool is_new;

	if (!e && roster_add(s->roster, wr_view(record), &is_new))
		world_fail(s->at->w, "node %u: a new record is refused", s->at->no);
	wr_reset(record);
	return !e;
}

static void sign(struct signer *s, struct member_record m)
{
	auto_wr record = {0};

	m.vec = vector_unfold(log_applied(s->at->node->log));
	(void)keep(s, roster_write(s->roster, &m, s->step.wall_ms, &record), &record);
	vector_unref(m.vec);
}

static void give_keys(struct signer *s)
{
	auto_wr record = {0};

	while (keep(s, admit_key(&s->step, s->roster, &s->key.pub, &record), &record))
		;
}

/* Each record arrives in a step of its own. */
static void import(struct simnode *n, struct roster *from)
{
	struct bytes record;
	struct hash hash;

	for (uint32_t k = 0; !n->w->failed && roster_record(from, k, &record); k++) {
		auto_wr list = {0}, message = {0};

		hash_blake(record, &hash);
		if (roster_has(n->node->roster, &hash))
			continue;
		wr_u32(&list, (uint32_t)record.len);
		wr_bytes(&list, record);
		wire_encode(&message, &(struct wire_message){.type = WIRE_ROSTER,
							     .roster = {1, wr_view(&list)}});
		struct event ev = {.kind = EV_ROSTER, .peer = NODE_IMPORT_PEER};

		ev.message.bytes = wr_view(&message);
		if (simnode_step(n, &ev) || !roster_has(n->node->roster, &hash))
			world_fail(n->w, "node %u: refuses a roster record", n->no);
	}
	simnode_sync(n);
}

static void signer_finish(struct signer *s)
{
	import(s->at, s->roster);
	roster_free(s->roster);
	kv_free_map(s->kv);
}

/* ---- the thief ---- */

static void admit_guest(struct signer *s)
{
	struct world *w = s->at->w;
	struct member_record m = {.kind = MEMBER_ADD,
				  .subject = *id_of(guest_of(w)),
				  .role = world_chance(w, 2) ? ROLE_ADMIN : ROLE_WRITER,
				  .name = bytes_text("guest")};
	auto_wr box = {0};

	if (roster_key_box(s->roster, ROSTER_FIRST_EPOCH, &m.subject, s->at->secret, &box))
		return;
	m.box = wr_view(&box);
	sign(s, m);
	sign(s, (struct member_record){
			.kind = MEMBER_RULES, .subject = m.subject, .rules = RULES_SUPPORTED});
}

static void do_deed(struct signer *s, enum deed deed)
{
	struct world *w = s->at->w;
	const struct simnode *victim = &w->nodes[world_below(w, w->count - 1)];
	const struct simnode *accomplice = s->at->no == THIEF ? guest_of(w) : &w->nodes[THIEF];
	const enum role role = roster_role(s->roster, id_of(victim));

	if (deed == DEED_ADMIT && s->at->no == THIEF)
		admit_guest(s);
	if (deed == DEED_ACCEPT)
		sign(s,
		     (struct member_record){.kind = MEMBER_ACCEPT, .subject = *id_of(accomplice)});
	if (deed == DEED_SHRED)
		sign(s, (struct member_record){.kind = MEMBER_REMOVE, .subject = paper().pub});
	if (!is_honest(victim))
		return;
	if (deed == DEED_REVOKE)
		sign(s, (struct member_record){.kind = MEMBER_REMOVE, .subject = *id_of(victim)});
	/* A recovery does not lift the cutoff of a demotion that a promotion has followed. */
	if (role >= ROLE_WRITER && (deed == DEED_DEMOTE || deed == DEED_PROMOTE))
		sign(s, (struct member_record){.kind = MEMBER_ROLE,
					       .subject = *id_of(victim),
					       .role = deed == DEED_DEMOTE ? ROLE_READER
									   : ROLE_ADMIN});
}

static void usurp(struct simnode *n, enum deed deed)
{
	const uint32_t all = roster_records(n->node->roster);
	const uint32_t seen = world_chance(n->w, 2) ? all : 1 + (uint32_t)world_below(n->w, all);
	struct simnode *guest = guest_of(n->w);
	struct signer s;

	world_say(n->w, "node %u: deed %d, after %u of %u records", n->no, (int)deed, seen, all);
	signer_init(&s, n, &n->config.device, seen);
	do_deed(&s, deed);
	give_keys(&s);
	signer_finish(&s);
	if (guest->node || node_role(n->node, id_of(guest)) == ROLE_NONE)
		return;
	simnode_start(guest);
	import(guest, n->node->roster);
}

/* ---- the owner ---- */

static void make_owner_key(struct simnode *n)
{
	struct owner_request request = {.action = OWNER_FIRST, .record.key = paper().pub};
	struct event admit = {.kind = EV_ADMIT, .member = {MEMBER_ADD, paper().pub, ROLE_NONE}};

	for (struct simnode *m = n->w->nodes; m < n->w->nodes + n->w->count; m++)
		m->limited = m->removed = m->stale = true;
	if (simnode_step(n, &admit) ||
	    simnode_step(n, &(struct event){.kind = EV_OWNER, .owner = &request}))
		world_fail(n->w, "node %u: cannot make the owner key", n->no);
	simnode_sync(n);
}

static void disown(struct simnode *by)
{
	const struct simnode *const lost[] = {guest_of(by->w), &by->w->nodes[THIEF]};

	for (size_t k = 0; k < ARRAY_LEN(lost); k++) {
		struct event ev = {.kind = EV_ADMIT,
				   .member = {MEMBER_REMOVE, *id_of(lost[k]), ROLE_NONE}};

		if (by->role == ROLE_ADMIN && node_role(by->node, &ev.member.subject) != ROLE_NONE)
			world_say(by->w, "node %u: revokes node %u: %s", by->no, lost[k]->no,
				  err_text(simnode_step(by, &ev)));
	}
}

static void recover(struct simnode *at)
{
	const struct sign_pair key = paper();
	auto_wr members = {0}, record = {0};
	struct signer s;

	world_say(at->w, "the owner recovers at node %u", at->no);
	signer_init(&s, at, &key, UINT32_MAX);
	owner_record_add_member(&members, &key.pub, ROLE_ADMIN);
	for (const struct simnode *n = at->w->nodes; n < at->w->nodes + at->w->count; n++) {
		if (is_honest(n))
			owner_record_add_member(&members, id_of(n), n->role);
		else
			sign(&s,
			     (struct member_record){.kind = MEMBER_REMOVE, .subject = *id_of(n)});
	}
	owner_record_sort(&members);
	while (roster_owner_has_many_heads(s.roster))
		sign(&s, (struct member_record){.kind = MEMBER_ADDR, .subject = key.pub});
	if (!keep(&s,
		  roster_owner_write_recovery(s.roster, wr_view(&members), s.step.wall_ms, &record),
		  &record))
		world_fail(at->w, "node %u: the paper does not work there", at->no);
	give_keys(&s);
	signer_finish(&s);
}

void theft_item(struct simnode *n, const struct item *item)
{
	if (!n->node || !node_is_member(n->node))
		return;
	if (item->kind == ITEM_OWN)
		make_owner_key(n);
	if (!roster_owner_key(n->node->roster, &(struct owner_key){.key = NULL}))
		return;
	if (item->kind == ITEM_USURP)
		usurp(n, (enum deed)(item->len % DEEDS));
	if (item->kind == ITEM_DISOWN && is_honest(n))
		disown(n);
	if (item->kind == ITEM_RECOVER && is_honest(n))
		recover(n);
}

/* ---- the checks ---- */

void theft_step(struct simnode *n)
{
	if (!(n->w->nodes[0].removed && is_honest(n) && plan_has(n->w->p, ITEM_OWN, ITEM_OWN)))
		return;
	const bool is_out = node_role(n->node, id_of(&n->w->nodes[THIEF])) == ROLE_NONE;

	if (n->knows_theft && !is_out)
		world_fail(n->w, "node %u: the stolen device is a member again", n->no);
	n->knows_theft = is_out;
}

static bool is_settled(struct world *w)
{
	struct hash first, digest;
	char why[256];

	roster_digest(w->nodes[0].node->roster, &first);
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++) {
		if (!is_honest(n))
			continue;
		roster_digest(n->node->roster, &digest);
		if (memcmp(&digest, &first, sizeof(first)) != 0)
			return false;
	}
	return world_converged(w, why, sizeof(why));
}

static void check_tree(struct simnode *n)
{
	static struct node_aside aside[ASIDE_MAX];
	const uint32_t count = node_aside(n->node, aside, ASIDE_MAX);
	struct world *w = n->w;
	struct hash first, digest;

	if (oracle_digest(&w->nodes[0], &first) && oracle_digest(n, &digest) &&
	    memcmp(&digest, &first, sizeof(first)) != 0)
		world_fail(w, "nodes 0 and %u show different trees", n->no);
	for (uint32_t k = 0; k < count; k++)
		for (const struct simnode *m = w->nodes; m < w->nodes + w->count; m++)
			if (is_honest(m) && device_equal(&aside[k].device, id_of(m)))
				world_fail(w, "node %u: quarantines changes of node %u", n->no,
					   m->no);
}

static void check_end(struct simnode *n)
{
	const uint32_t epoch = roster_epoch(n->node->roster);
	struct world *w = n->w;

	for (const struct simnode *m = w->nodes; m < w->nodes + w->count; m++) {
		const enum role role = node_role(n->node, id_of(m));
		uint8_t key[KEY_LEN];

		if (role != (is_honest(m) ? m->role : ROLE_NONE))
			world_fail(w, "node %u: takes node %u for %s", n->no, m->no,
				   role_text(role));
		if (is_honest(m) || n->role == ROLE_HELPER)
			continue;
		/* The thief gets every record, as it would from a careless helper. */
		struct signer s;

		signer_init(&s, n, &m->config.device, UINT32_MAX);
		if (roster_key(s.roster, epoch, key))
			world_fail(w, "node %u: uses a key that node %u has", n->no, m->no);
		signer_finish(&s);
	}
	if (n->role != ROLE_HELPER)
		check_tree(n);
}

static void settle(struct world *w, world_run_until *run_until)
{
	char why[256];

	if (w->failed || run_until(w, is_settled))
		return;
	(void)world_converged(w, why, sizeof(why));
	world_fail(w, "has not converged after the recovery: %s",
		   why[0] ? why : "the rosters differ");
}

void theft_finale(struct world *w, world_run_until *run_until)
{
	if (!guest_of(w)->node) /* Only the thief admits it. */
		guest_of(w)->died_at = w->now;
	w->healed = w->quiet = true;
	faults_heal(w);
	for (struct simnode *n = w->nodes; n < w->nodes + w->count && !w->failed; n++)
		if (is_honest(n))
			recover(n);
	settle(w, run_until);
	w->quiet = false;
	for (struct simnode *n = w->nodes; n < w->nodes + w->count && !w->failed; n++)
		users_act(n, ITEM_MAKE);
	w->quiet = true;
	faults_heal(w);
	settle(w, run_until);
	for (struct simnode *n = w->nodes; n < w->nodes + w->count && !w->failed; n++)
		if (is_honest(n))
			check_end(n);
}
