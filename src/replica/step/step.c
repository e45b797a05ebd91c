// SPDX-License-Identifier: MIT
/* step.c - actions, journal entries and keys of a running step: see step.h */
#include "replica/step/step.h"
#include "base/room.h"
#include <stdarg.h>
#include <stdio.h>

struct action *step_act(struct step *s, enum action_kind kind)
{
	struct actions *a = s->acts;

	if (a->bad)
		return NULL;
	struct action *p = room_for_one(a->at, a->count, &a->room, sizeof(*p));
	if (!p) {
		a->bad = true;
		return NULL;
	}
	a->at = p;
	struct action *act = &a->at[a->count++];
	memset(act, 0, sizeof(*act));
	act->kind = kind;
	return act;
}

enum err step_send(struct step *s, uint64_t peer, const struct wire_message *m)
{
	struct action *a = step_act(s, ACT_SEND);
	struct wr w = {0};

	if (!a)
		return fail(ERR_NOMEM);
	wire_encode(&w, m);
	a->send.peer = peer;
	a->send.message = wr_take(&w, &a->send.len);
	return a->send.message ? ERR_OK : fail(ERR_NOMEM);
}

enum err step_free(struct step *s, const struct hash *name, uint64_t addr, uint32_t len,
		   enum free_reason reason)
{
	struct action *a = step_act(s, ACT_FREE);

	if (!a)
		return fail(ERR_NOMEM);
	a->stored.name = *name;
	a->stored.addr = addr;
	a->stored.len = len;
	a->stored.reason = reason;
	return ERR_OK;
}

bool event_of_names(const struct wire_message *m, struct event *ev)
{
	static const enum event_kind kinds[] = {[WIRE_WANT] = EV_WANT,
						[WIRE_NO] = EV_NO,
						[WIRE_CANCEL] = EV_CANCEL,
						[WIRE_OFFER] = EV_OFFER,
						[WIRE_LACK] = EV_LACK,
						[WIRE_NEED] = EV_NEED,
						[WIRE_FORWARD] = EV_FORWARD,
						[WIRE_FULL] = EV_LACK,
						[WIRE_BLOCK_STATE] = EV_BLOCK_STATE,
						[WIRE_DRAFT] = EV_OFFER};

	if (m->type >= ARRAY_LEN(kinds) || !kinds[m->type])
		return false;
	ev->kind = kinds[m->type];
	ev->names.at = m->names.at;
	ev->names.below = m->names.below;
	ev->names.count = m->names.count;
	ev->names.number = m->names.number;
	ev->names.full = m->type == WIRE_FULL;
	ev->names.is_draft = m->type == WIRE_DRAFT;
	return true;
}

void step_report(struct step *s, bool warn, const char *format, ...)
{
	struct action *act = step_act(s, ACT_REPORT);
	va_list args;

	if (!act)
		return;
	act->report.warn = warn;
	va_start(args, format);
	(void)vsnprintf(act->report.text, sizeof(act->report.text), format, args);
	va_end(args);
}

void step_alert(struct step *s, const char *format, ...)
{
	struct action *act = step_act(s, ACT_REPORT);
	va_list args;

	if (!act)
		return;
	act->report.warn = act->report.is_alert = true;
	va_start(args, format);
	(void)vsnprintf(act->report.text, sizeof(act->report.text), format, args);
	va_end(args);
}

struct wr *step_entry(struct step *s, enum journal_kind kind, size_t *mark)
{
	if (s->replaying)
		return NULL;
	struct wr *w = &s->acts->journal;
	wr_u8(w, (uint8_t)kind);
	*mark = w->len;
	wr_u32(w, 0);
	return w;
}

void step_entry_end(struct step *s, size_t mark)
{
	struct wr *w = &s->acts->journal;

	if (!s->replaying && !w->bad)
		wr_patch_u32(w, mark, (uint32_t)(w->len - mark - 4));
}

void step_entry_is(struct step *s, size_t mark, enum journal_kind kind)
{
	struct wr *w = &s->acts->journal;

	if (!s->replaying && !w->bad)
		w->at[mark - 1] = (uint8_t)kind;
}

enum err step_sound(const struct step *s)
{
	return s->acts->bad || s->acts->journal.bad ? fail(ERR_NOMEM) : ERR_OK;
}

void step_key_init(struct step_key *k, uint8_t table)
{
	k->at[0] = table;
	k->len = 1;
}

void step_key_u8(struct step_key *k, uint8_t v)
{
	step_key_raw(k, &v, 1);
}

void step_key_u64(struct step_key *k, uint64_t v)
{
	uint8_t b[8];

	bytes_put_be64(b, v);
	step_key_raw(k, b, sizeof(b));
}

void step_key_raw(struct step_key *k, const void *at, size_t len)
{
	assert(k->len + len <= sizeof(k->at));
	memcpy(k->at + k->len, at, len);
	k->len += len;
}

static void action_fini(struct action *a)
{
	if (a->kind == ACT_BUNDLE) {
		bundle_head_fini(&a->bundle.head);
		free(a->bundle.body);
	} else if (a->kind == ACT_SEND) {
		free(a->send.message);
	}
}

void actions_reset(struct actions *a)
{
	for (uint32_t k = 0; k < a->count; k++)
		action_fini(&a->at[k]);
	a->count = 0;
	a->bad = false;
	wr_reset(&a->journal);
}

void actions_fini(struct actions *a)
{
	actions_reset(a);
	free(a->at);
	wr_fini(&a->journal);
	*a = (struct actions){0};
}
