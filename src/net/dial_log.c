// SPDX-License-Identifier: MIT
/* dial_log.c - see dial_log.h */
#include "net/dial_log.h"
#include "net/link_impl.h"
#include <stdlib.h>

#define ERRORS_MAX (3 * LINK_ADDRS_MAX) /* announced, configured and discovered addresses */

struct dial_error {
	struct dial_error *next;
	char addr[LINK_ADDR_TEXT], text[64];
	bool is_old; /* the address has not been dialled in the current round */
};

void dial_log_error(struct link *l, struct keep *k, const char *addr, const char *text)
{
	struct dial_error **at = &k->errors;

	for (int count = 1; *at && count < ERRORS_MAX && strcmp((*at)->addr, addr) != 0; count++)
		at = &(*at)->next;
	if (*at)
		(*at)->is_old = false;
	if (*at && !text)
		return;
	pthread_mutex_lock(&l->lock);
	if (!*at)
		*at = calloc(1, sizeof(**at));
	if (*at) {
		(void)snprintf((*at)->addr, sizeof((*at)->addr), "%s", addr);
		(void)snprintf((*at)->text, sizeof((*at)->text), "%s",
			       text ? text : "no answer yet");
	}
	pthread_mutex_unlock(&l->lock);
}

void dial_log_begin_round(struct link *l, struct keep *k)
{
	pthread_mutex_lock(&l->lock);
	for (struct dial_error **at = &k->errors, *e; (e = *at);) {
		if (e->is_old) {
			*at = e->next;
			free(e);
		} else {
			e->is_old = true;
			at = &e->next;
		}
	}
	pthread_mutex_unlock(&l->lock);
}

void dial_log_clear(struct link *l, struct keep *k)
{
	pthread_mutex_lock(&l->lock);
	for (struct dial_error *e; (e = k->errors); free(e))
		k->errors = e->next;
	pthread_mutex_unlock(&l->lock);
}

void dial_log_each(struct link *l, uint32_t folder, const struct device_id *who,
		   void (*show)(void *arg, const char *addr, const char *text), void *arg)
{
	pthread_mutex_lock(&l->lock);
	for (const struct keep *k = l->keeps; k; k = k->next)
		if (k->folder == folder && device_equal(&k->who, who))
			for (const struct dial_error *e = k->errors; e; e = e->next)
				if (e->text[0])
					show(arg, e->addr, e->text);
	pthread_mutex_unlock(&l->lock);
}

static bool has_session(const struct link *l, const struct keep *k)
{
	for (const struct conn *c = l->conns; c; c = c->next)
		if (c->state == CONN_UP && c->folder == k->folder && device_equal(&c->who, &k->who))
			return true;
	return false;
}

bool dial_log_is_first_round(struct link *l, uint32_t folder)
{
	bool has_begun = false;

	for (const struct keep *k = l->keeps; k; k = k->next) {
		if (k->folder != folder)
			continue;
		has_begun = true;
		if (has_session(l, k))
			continue;
		if (k->again || (k->tries && k->wait_ms <= l->times.retry_min_ms))
			return true;
	}
	return !has_begun;
}

static struct link_name *find_name(struct link *l, const char *addr)
{
	for (size_t i = 0; i < ARRAY_LEN(l->names); i++)
		if (strcmp(l->names[i].addr, addr) == 0)
			return &l->names[i];
	return NULL;
}

void dial_log_resolved(struct link *l, const char *name, const struct sockaddr *to)
{
	struct link_name new;

	nets_name(to, new.addr);
	(void)snprintf(new.name, sizeof(new.name), "%s", name);
	pthread_mutex_lock(&l->lock);
	struct link_name *old = find_name(l, new.addr);

	*(old ? old : &l->names[l->names_added++ % ARRAY_LEN(l->names)]) = new;
	pthread_mutex_unlock(&l->lock);
}

bool dial_log_name_of(struct link *l, const char *addr, char ret[WIRE_ADDR_MAX])
{
	pthread_mutex_lock(&l->lock);
	const struct link_name *found = find_name(l, addr);

	if (found)
		memcpy(ret, found->name, WIRE_ADDR_MAX);
	pthread_mutex_unlock(&l->lock);
	return found != NULL;
}
