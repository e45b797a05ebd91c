// SPDX-License-Identifier: MIT
/* sent_offers.c - make, list and cancel the offers of this device */
#include "daemon/rpc/offers/sent_offers.h"
#include "base/cleanup.h"
#include "base/values.h"
#include "daemon/folders_impl.h"
#include "daemon/rpc/contents/survey.h"
#include "daemon/rpc/offer_state.h"
#include "os/clock.h"
#include "person/coverage.h"
#include "replica/parts/peers/node_people.h"

#define VALID_SECONDS (90 * (int64_t)VALUES_DAY / (int64_t)VALUES_SECOND)
#define MEASURE_USEC UINT64_C(20000000)

/* ---- the list ---- */

/* Get the next open offer of a folder, without the fields that all its offers share. */
static bool next_offer(const struct folder *f, uint32_t *cursor, struct sent_offer *ret)
{
	const int64_t now_ms = host_wall_ms(f->host);
	struct node_people_offer offer;

	host_lock(f->host);
	const bool is_found = node_people_next_offer(host_node(f->host), now_ms, cursor, &offer);
	const bool has_joined =
		is_found && node_role(host_node(f->host), &offer.terms.key) != ROLE_NONE;

	host_unlock(f->host);
	if (!is_found)
		return false;
	*ret = (struct sent_offer){.to = offer.terms.key,
				   .token = offer.terms.id,
				   .has_joined = has_joined,
				   .entry = {.invitation = {.expires_ms = offer.terms.expires_ms,
							    .role = (uint8_t)offer.terms.role},
					     .size = OFFER_WIRE_NO_SIZE}};
	memcpy(ret->entry.invitation.secret, offer.secret, sizeof(offer.secret));
	memcpy(ret->folder, f->name, sizeof(ret->folder));
	return true;
}

static void find_place(struct daemon *d, struct folder *f, char ret[OFFER_WIRE_PLACE_MAX + 1])
{
	auto_free struct folders_where *where = malloc(sizeof(*where));

	if (!where)
		return;
	folders_where(d, f, where);
	const char *slash = strrchr(where->remembered, '/');
	const struct bytes place = bytes_text(slash ? slash + 1 : "");

	if (place.len <= OFFER_WIRE_PLACE_MAX && member_name_ok(place))
		memcpy(ret, place.at, place.len);
}

enum err sent_offers_list(struct daemon *d, struct sent_offers *ret)
{
	auto_wr list = {0};
	struct sent_offer offer;
	struct folder *f;
	size_t len;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		for (uint32_t cursor = 0; next_offer(f, &cursor, &offer);) {
			/* Without an address the offer is listed, but not sent. */
			(void)!loop_invite_address(d->loop, f,
						   offer.entry.invitation.role != ROLE_ADMIN,
						   &offer.entry.invitation);
			find_place(d, f, offer.entry.place);
			wr_raw(&list, &offer, sizeof(offer));
		}
	}
	if (list.bad)
		return fail(ERR_NOMEM);
	ret->at = (void *)wr_take(&list, &len);
	ret->count = len / sizeof(*ret->at);
	return ERR_OK;
}

/* ---- making and cancelling ---- */

static enum exits cancel(struct daemon *d, const struct sent_offer *offer, struct folders_say *say)
{
	const struct people_record record = {.action = PEOPLE_CANCEL, .id = offer->token};
	struct event ev = {.kind = EV_INVITE, .invite.record = &record};
	struct folder_id id;

	return folders_step(d, offer->folder, &ev, &id, say);
}

enum exits sent_offers_make(struct daemon *d, const char *folder, const struct device_id *to,
			    enum role role, struct persons_terms passed, struct folders_say *say)
{
	const struct loop_terms terms = {role, VALID_SECONDS,  1, passed.person, to,
					 true, passed.until_ms};
	char unused[INVITATION_TEXT_MAX];
	struct sent_offers list;
	enum exits x = EXIT_DONE;
	size_t others = 0;

	if (sent_offers_list(d, &list))
		return folders_failed(say, EXIT_FAILED, "out of memory");
	for (size_t k = 0; !x && k < list.count; k++) {
		if (!device_equal(&list.at[k].to, to))
			continue;
		if (strcmp(list.at[k].folder, folder) == 0)
			x = cancel(d, &list.at[k], say);
		else
			others++;
	}
	free(list.at);
	if (x)
		return x;
	if (others >= OFFER_WIRE_MAX)
		return folders_failed(say, EXIT_FAILED,
				      "cannot share \"%s\": that computer has %d open invitations "
				      "already. Accept or decline some there.",
				      folder, OFFER_WIRE_MAX);
	return folders_invite(d, folder, &terms, unused, say);
}

/* Returns false if the promise must wait. */
static bool keep_promise(struct daemon *d, const struct mine *m,
			 const struct person_promise *promise)
{
	struct coverage_terms terms;
	struct folders_say say;
	const enum coverage_offer verdict =
		coverage_judge(m, &promise->device, &promise->folder, &terms);

	if (verdict != COVERAGE_DUE)
		return verdict == COVERAGE_VOID;
	if (sent_offers_make(d, terms.folder->name, &promise->device, terms.role,
			     (struct persons_terms){}, &say))
		report(REPORT_WARN, "%s: %s", terms.folder->name, say.text);
	return true;
}

void sent_offers_make_due(struct daemon *d)
{
	auto_wr list = {0};

	person_state_read_promises(&list);
	/* The view must be newer than the promises, or it might not know their computers. */
	auto_view view = list.len ? person_view_take(d) : NULL;
	const struct person_promise *promises = (const void *)list.at;

	for (size_t k = 0; view && k < list.len / sizeof(*promises); k++)
		if (keep_promise(d, view->mine, &promises[k]))
			person_state_remove_promise(&promises[k]);
}

static bool is_declined(const struct sent_offer *offer)
{
	struct offer_wire_message message;
	auto_wr value = {0};

	if (!offer_state_get(OFFERS_MESSAGES, offer->to.b, &value) ||
	    offer_wire_decode(wr_view(&value), &message))
		return false;
	for (size_t at = 0; at < message.declined.len; at += HASH_LEN)
		if (memcmp(message.declined.at + at, offer->token.b, HASH_LEN) == 0)
			return true;
	return false;
}

/* Return why an offer has ended, as words that follow the device's name, or NULL. */
static const char *find_end(const struct mine *m, const struct sent_offer *offer,
			    const struct mine_device *to)
{
	const int64_t made_ms = offer->entry.invitation.expires_ms - VALID_SECONDS * 1000;

	if (to->standing == STANDING_REVOKED)
		return "was revoked";
	if (offer->has_joined)
		return "has joined in another way";
	if (to->standing == STANDING_FORMER)
		return "no longer shares a folder with this computer";
	if (offer->entry.invitation.role == ROLE_ADMIN &&
	    mine_is_disowned_since(m, &offer->to, made_ms))
		return "is not your own computer";
	return is_declined(offer) ? "has declined it" : NULL;
}

void sent_offers_cancel_ended(struct daemon *d, struct sent_offers *list)
{
	struct folders_say unused;
	size_t kept = 0;
	/* The view must be newer than the list. */
	auto_view view = list->count ? person_view_take(d) : NULL;

	if (!view)
		return;
	for (size_t k = 0; k < list->count; k++) {
		const struct sent_offer *offer = &list->at[k];
		const struct mine_device to = mine_describe(view->mine, &offer->to);
		const char *end = find_end(view->mine, offer, &to);

		/* If the cancellation fails, the offer stays listed so that it stays declined. */
		if (end && !cancel(d, offer, &unused))
			report(REPORT_INFO, "%s: the invitation has ended, because %s %s",
			       offer->folder, to.name, end);
		else
			list->at[kept++] = *offer;
	}
	list->count = kept;
}

/* ---- the message ---- */

static void measure(struct daemon *d, struct sent_offer *offer)
{
	static const struct shown root = {
		.kind = SHOWN_ROOT, .type = TYPE_DIR, .id = INODE_ROOT, .file = INODE_ROOT};
	struct survey s = {.until_usec = clock_usec() + MEASURE_USEC};
	struct folder *f = offer->is_measured ? NULL : loop_get(d->loop, offer->folder);

	if (!f)
		return;
	if (!survey(f->host, &root, &s) && s.totals.is_whole)
		offer->entry.size = MIN(s.totals.data.bytes, (uint64_t)INT64_MAX);
	offer->is_measured = true;
	survey_fini(&s);
	loop_put(d->loop, f);
}

void sent_offers_write(struct daemon *d, struct sent_offers *list, const struct device_id *to,
		       bool with_sizes, struct wr *w)
{
	const char *previous = "";
	size_t count = 0;

	for (size_t k = 0; k < list->count && count < OFFER_WIRE_MAX; k++) {
		struct sent_offer *offer = &list->at[k];

		if (!device_equal(&offer->to, to) || !offer->entry.invitation.addr[0])
			continue;
		if (strcmp(offer->folder, previous) == 0) /* Two commands have run at once. */
			continue;
		if (with_sizes)
			measure(d, offer);
		struct offer_wire_offer entry = offer->entry;

		entry.size = with_sizes ? entry.size : OFFER_WIRE_NO_SIZE;
		offer_wire_put_offer(w, &entry);
		previous = offer->folder;
		count++;
	}
}
