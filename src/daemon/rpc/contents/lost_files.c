// SPDX-License-Identifier: MIT
/* lost_files.c - see lost_files.h */
#include "daemon/rpc/contents/lost_files.h"
#include "base/format.h"
#include "daemon/folders_impl.h"
#include "replica/parts/copies/tally.h"

#define NAMED_MAX 10

struct lost {
	uint64_t files, named;
	char names[1024];
	bool is_alone; /* no other member is left, so every missing file is lost */
	bool is_awaited; /* a member may still supply a missing file */
};

static void add_name(struct lost *lost, const char *path)
{
	const size_t len = strlen(lost->names), room = sizeof(lost->names) - len;

	if (lost->named == NAMED_MAX || strlen(path) + sizeof(", \"\"") > room)
		return;
	(void)snprintf(lost->names + len, room, "%s\"%s\"", lost->named ? ", " : "", path);
	lost->named++;
}

static void examine(struct lost *lost, const struct tally_file *file)
{
	if (!lost->is_alone && file->verdict.kind != VERDICT_NO_HOLDER) {
		lost->is_awaited = true;
		return;
	}
	lost->files++;
	add_name(lost, file->path);
}

/* Return true if every file was examined. */
static bool walk(struct host *h, const struct device_id *self, struct lost *lost)
{
	enum err e = ERR_AGAIN;

	host_lock(h);
	struct tally *t = tally_new(host_node(h), NULL);

	while (t && (!e || e == ERR_AGAIN) && !lost->is_awaited) {
		struct tally_file file;

		e = tally_next(t, host_node(h), &file);
		if (!e && file.local < file.size &&
		    (lost->is_alone || node_misses(host_node(h), file.file, self)))
			examine(lost, &file);
		host_yield(h);
	}
	host_unlock(h);
	tally_free(t);
	return e == ERR_NOENT;
}

bool lost_files_find(struct daemon *d, struct folder *f, bool is_alone, struct folders_say *say)
{
	struct lost lost = {.is_alone = is_alone};
	char more[96] = "";

	if (!walk(f->host, &d->device.pub, &lost) || !lost.files)
		return false;
	assert(!lost.is_awaited);
	if (lost.named && lost.named < lost.files)
		(void)snprintf(more, sizeof(more), " and %s more",
			       format_number(lost.files - lost.named).text);
	const size_t len = strlen(say->text);

	(void)snprintf(say->text + len, sizeof(say->text) - len,
		       "%s fetch %s in \"%s\" that only a removed computer had%s%s%s. ",
		       len ? "Cannot" : "cannot", format_count(lost.files, "file", "files").text,
		       f->name, lost.named ? ": " : "", lost.names, more);
	return true;
}
