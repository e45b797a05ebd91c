// SPDX-License-Identifier: MIT
/* bucket_probe.c - see bucket_probe.h.  The daemon adapts by itself, so no finding is saved. */
#include "cli/bucket/bucket_probe.h"
#include "bucket/s3_client.h"
#include "cli/term/output.h"
#include "os/clock.h"
#include <inttypes.h>

#define TIMEOUT_MS 10000

struct probe {
	struct objects *o;
	char start[32]; /* of the names; it is new each time, because a server may refuse to
			   overwrite */
	char last[OBJECTS_NAME_MAX];
	bool is_unsorted, hides_absence, refuses_deletions, has_versions, keeps_versions;
};

static enum err note_and_remove(void *arg, const struct objects_entry *entry)
{
	struct probe *p = arg;

	p->is_unsorted |= strcmp(entry->name, p->last) < 0;
	(void)snprintf(p->last, sizeof(p->last), "%s", entry->name);
	const enum err e = objects_remove(p->o, entry->name, TIMEOUT_MS);

	p->refuses_deletions |= e == ERR_REFUSED;
	return e == ERR_REFUSED ? ERR_OK : e;
}

static enum err remove_version(void *arg, const struct objects_entry *entry)
{
	struct probe *p = arg;

	p->has_versions = true;
	return objects_remove_version(p->o, entry, TIMEOUT_MS);
}

static enum err probe(struct probe *p)
{
	char name[OBJECTS_NAME_MAX];
	enum err e = ERR_OK;

	(void)snprintf(p->start, sizeof(p->start), OBJECTS_PROBE_DIR "%" PRId64, clock_wall_ms());
	for (int k = 2; k > 0 && !e; k--) {
		(void)snprintf(name, sizeof(name), "%s-%d", p->start, k);
		e = objects_put(p->o, name, bytes_text("probe"), TIMEOUT_MS);
	}
	if (e || (e = objects_list(p->o, p->start, note_and_remove, p, TIMEOUT_MS)))
		return e;
	p->hides_absence = objects_get(p->o, p->start, &(struct objects_range){0, 1, name},
				       TIMEOUT_MS) == ERR_REFUSED;
	p->keeps_versions =
		objects_list_versions(p->o, p->start, remove_version, p, TIMEOUT_MS) != ERR_OK;
	p->has_versions |= (objects_traits(p->o) & OBJECTS_VERSIONED) != 0;
	return ERR_OK;
}

static void add(json_t *findings, bool applies, const char *id, const char *text)
{
	if (applies)
		(void)json_array_append_new(findings,
					    json_pack("{s:s, s:s}", "id", id, "text", text));
}

json_t *bucket_probe_run(const char *dir)
{
	struct probe p = {.o = s3_client_new(dir)};
	json_t *all = json_array();
	const enum err e = p.o ? probe(&p) : ERR_NOMEM;

	if (e)
		output_warn("cannot test the bucket for versioning and locks: %s", err_text(e));
	add(all, p.is_unsorted, "unsorted",
	    "The server does not sort its listings. peerfs sorts them itself.");
	add(all, p.hides_absence, "limited_key",
	    "The key is limited, and is not told that an object is missing. peerfs uses listings "
	    "instead.");
	add(all, p.o && (objects_traits(p.o) & OBJECTS_LOCKED), "object_lock",
	    "The bucket requires checksums, as with Object Lock. peerfs sends them.");
	add(all, p.refuses_deletions, "refuses_deletions",
	    "The bucket refuses deletions. Uploads work, but gc, purge and --take-over need to "
	    "delete objects.");
	add(all, p.has_versions, "versioned",
	    "The bucket keeps deleted objects as old versions. gc leaves them, so add a lifecycle "
	    "rule that expires noncurrent versions.");
	add(all, p.has_versions && p.keeps_versions, "keeps_versions",
	    "Old versions are locked, or this key may not delete them. Purged data remains in them "
	    "until they expire.");
	objects_free(p.o);
	return all;
}
