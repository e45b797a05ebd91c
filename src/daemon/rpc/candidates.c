// SPDX-License-Identifier: MIT
/* candidates.c - see candidates.h */
#include "daemon/rpc/candidates.h"
#include "base/format.h"
#include "os/clock.h"

#define ID_PREFIX "id/"
#define ID_DIGITS_MIN 8
#define ID_BYTES_SHOWN 8 /* too many for a member to generate a key that starts alike */

static bool fits_id(const struct device_id *device, const char *argument)
{
	char id[2 * sizeof(device->b) + 1];

	if (strncmp(argument, ID_PREFIX, strlen(ID_PREFIX)) == 0)
		argument += strlen(ID_PREFIX);
	ids_hex(BYTES_OF(device->b), id);
	return strlen(argument) >= ID_DIGITS_MIN && strncmp(id, argument, strlen(argument)) == 0;
}

static bool was_named(struct folder *f, const struct device_id *device, const char *name)
{
	host_lock(f->host);
	const bool named = node_was_named(host_node(f->host), device, name);

	host_unlock(f->host);
	return named;
}

static struct candidate *find_or_add(struct candidates *c, const struct node_member *m)
{
	for (uint32_t k = 0; k < c->count; k++)
		if (device_equal(&c->at[k].member.device, &m->device))
			return &c->at[k];
	if (c->count == CANDIDATES_MAX) {
		c->overflow = true;
		return NULL;
	}
	c->at[c->count] = (struct candidate){.member = *m};
	return &c->at[c->count++];
}

void candidates_add(struct candidates *c, struct folder *f, const struct node_member *m,
		    bool applies)
{
	const bool fixed =
		fits_id(&m->device, c->argument) || strcmp(m->joined_as, c->argument) == 0;

	if (!fixed && !was_named(f, &m->device, c->argument))
		return;
	if (m->self && strcmp(m->name, c->argument) != 0 && !fits_id(&m->device, c->argument))
		return; /* the user knows what this device is called now */
	c->known = true;
	if (!applies && m->role == ROLE_NONE && m->left == ROLE_NONE)
		return; /* an admin has removed it, so its name is free */
	struct candidate *candidate = find_or_add(c, m);

	if (!candidate || !applies)
		return;
	candidate->folders++;
	candidate->by_rename |= !fixed;
}

static struct phrase last_seen(const struct node_member *m)
{
	const int64_t ms = MAX(m->heard_ms, m->contact_ms), now = clock_wall_ms();
	struct phrase ret = {"not connected"};

	if (m->self)
		return (struct phrase){"this computer"};
	if (m->connected)
		return (struct phrase){"connected"};
	if (ms > 0 && ms <= now)
		(void)snprintf(ret.text, sizeof(ret.text), "last seen about %.40s ago",
			       format_duration((uint64_t)(now - ms) / 1000).text);
	return ret;
}

static enum exits refuse(const struct candidates *c, struct folders_say *say)
{
	const size_t size = sizeof(say->text);
	size_t len =
		(size_t)snprintf(say->text, size,
				 "\"%s\" is ambiguous: several computers have or had that name or "
				 "ID. Repeat the command with one of these in its place:",
				 c->argument);

	for (uint32_t k = 0; k < c->count && len < size; k++) {
		const struct node_member *m = &c->at[k].member;
		char id[2 * ID_BYTES_SHOWN + 1];

		ids_hex((struct bytes){m->device.b, ID_BYTES_SHOWN}, id);
		len += (size_t)snprintf(say->text + len, size - len,
					"%s " ID_PREFIX "%s (\"%s\", joined as \"%s\", %s)",
					k ? "," : "", id, m->name, m->joined_as, last_seen(m).text);
	}
	if (c->overflow && len < size)
		(void)snprintf(say->text + len, size - len,
			       ". For the others, run: peerfs devices");
	return EXIT_USAGE;
}

enum exits candidates_choose(const struct candidates *c, const struct candidate **ret,
			     struct folders_say *say)
{
	const struct candidate *chosen = NULL;

	for (uint32_t k = 0; k < c->count; k++) {
		if (!c->at[k].folders)
			continue;
		if (chosen)
			return refuse(c, say);
		chosen = &c->at[k];
	}
	/* The user may mean the device whose name was taken, though the command cannot act on it.
	 */
	if (c->overflow || (chosen && chosen->by_rename && c->count > 1))
		return refuse(c, say);
	*ret = chosen;
	return EXIT_DONE;
}
