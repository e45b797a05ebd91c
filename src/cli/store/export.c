// SPDX-License-Identifier: MIT
/* export.c - see export.h */
#include "cli/store/export.h"
#include "base/format.h"
#include "base/map.h"
#include "cli/client/client.h"
#include "cli/copy/copy_out.h"
#include "cli/store/file_bar.h"
#include "cli/store/offline.h"
#include "cli/term/output.h"
#include "folder/loop/presence.h"
#include "folder/open/hostsalvage.h"
#include "folder/open/hoststart.h"
#include "os/caller.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "replica/members/roster_departures.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/peers/node_people.h"
#include "replica/tree/write/recreate.h"
#include "store/aside.h"
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

struct export {
	struct store *store;
	struct host *host;
	struct copy_out copy;
	const struct tour_item *item; /* the entry that is being written */
	enum err read_error; /* of that entry */
	uint8_t *buf;
	struct map *unreadable; /* the paths of skipped files, if older versions may exist */
	struct device_id writer; /* the device whose store it is; zeros if that is unknown */
	uint64_t done, absent, failed;
	uint64_t files, bytes; /* regular files among the entries that are done */
	json_t *skipped_paths;
};

static int fill_file(void *arg, struct copy_out_file *file)
{
	struct export *x = arg;

	x->read_error = offline_read_file(x->store, x->item, x->buf, copy_out_write, file);
	file->size = x->item->size;
	return x->read_error ? ECANCELED : 0;
}

/* Add an entry's extended attributes, which it then borrows from *r. */
static void read_xattrs(struct host *h, struct copy_out_entry *entry, struct recreation *r)
{
	host_lock(h);
	const enum err e = recreate_describe(node_view(host_node(h)), entry->attr.id, SIZE_MAX, r);

	host_unlock(h);
	entry->xattrs = wr_view(&r->xattrs);
	entry->lacks_xattrs = e && e != ERR_NOENT; /* a SQLite journal is not in the tree */
}

static enum err write_entry(struct export *x, const struct tour_item *e)
{
	struct copy_out_entry entry = {.path = e->path, .target = e->target, .attr = e->a};
	auto_recreation r = {0};

	if (e->a.nlink > 1)
		entry.link_id = (struct bytes){(const uint8_t *)&e->inode, sizeof(e->inode)};
	x->item = e;
	x->read_error = ERR_OK;
	read_xattrs(x->host, &entry, &r);
	const int error = copy_out_create(&x->copy, &entry);

	if (!error || x->read_error)
		return x->read_error;
	return fail(error == EPERM ? ERR_PERM : fdio_errno(error));
}

static void export_entry(void *arg, const struct tour_item *e)
{
	struct export *x = arg;
	const uint64_t bytes_before = x->store->bar.bytes;
	enum err r = write_entry(x, e);

	file_bar_advance(&x->store->bar, e, bytes_before);
	x->done += !r;
	x->absent += r == ERR_UNREACHABLE;
	x->failed += r && r != ERR_UNREACHABLE;
	if (!r && e->a.type == TYPE_FILE) {
		x->files++;
		x->bytes = file_bar_add(x->bytes, e->size);
	}
	if (!r)
		return;
	offline_add_path(x->skipped_paths, e->path);
	if (x->unreadable)
		(void)!map_put(x->unreadable, bytes_text(e->path), bytes_text(""));
	(void)client_fail(EXIT_PARTLY, "skipped /%s: %s", e->path,
			  r == ERR_UNREACHABLE ? "its contents are not on this computer"
					       : err_text(r));
}

static void export_left(void *arg, const char *path, const struct view_attr *a)
{
	struct export *x = arg;
	struct copy_out_entry entry = {.path = path, .attr = *a};
	auto_recreation r = {0};

	if (!*path)
		return;
	read_xattrs(x->host, &entry, &r);
	const int number = copy_out_finish_dir(&x->copy, &entry);

	if (!number)
		return;
	x->failed++;
	(void)client_fail(EXIT_PARTLY, "cannot %s /%s: %s", x->copy.failed_to, path,
			  strerror(number));
}

static enum exits empty_dir(const char *path, int *ret)
{
	if (mkdir(path, 0755) < 0 && errno != EEXIST)
		return client_fail(EXIT_FAILED, "cannot create %s: %s", path, strerror(errno));
	*ret = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_dirlist list = dirlist_open(AT_FDCWD, path);

	if (*ret < 0 || list.error)
		return client_fail(EXIT_FAILED, "cannot open %s: %s", path, strerror(errno));
	if (dirlist_next(&list))
		return client_fail(
			EXIT_FAILED,
			"cannot export into %s: it is not empty. Choose an empty or new directory.",
			path);
	return EXIT_DONE;
}

static const char *advice_for_absent(const struct export *x)
{
	struct presence *presence = presence_load(x->store->path);
	const struct bytes notice = presence ? presence_notice(presence) : bytes_text("");

	host_lock(x->host);
	const enum removal removal = node_own_removal(host_node(x->host), notice);

	host_unlock(x->host);
	presence_free(presence);
	if (removal != REMOVAL_NONE)
		return ". This computer is no longer a member, so it cannot download the missing "
		       "contents. Ask a member for those files.";
	return ". To download the missing contents first, run: peerfs daemon start && peerfs fetch "
	       "FOLDER";
}

static bool was_helper(const struct roster *roster, const struct device_id *device)
{
	const struct roster_member *m = roster_find(roster, device);

	if (!m)
		return false;
	if (m->role != ROLE_NONE)
		return m->role == ROLE_HELPER;
	return roster_departures_admission(roster, m)->role == ROLE_HELPER;
}

/* Report work that is in the store but not in its tree. */
static enum exits check_hidden_work(const struct export *x)
{
	host_lock(x->host);
	const bool has_keys = node_roster_has_keys(host_node(x->host));
	const bool is_undecided = node_is_undecided(host_node(x->host), NULL);
	const bool is_helpers =
		!x->done && was_helper(node_people_roster(host_node(x->host)), &x->writer);

	host_unlock(x->host);
	if (is_helpers)
		return client_fail(
			EXIT_PARTLY,
			"cannot export the files from a helper's store. Keep the store, "
			"and start peerfs on the helper. Then, on another computer, run: "
			"peerfs recovery --restore --at HELPER");
	if (!has_keys)
		return client_fail(EXIT_PARTLY,
				   "cannot export the files: this computer has no key to them. Run "
				   "the command on a member that is not a helper.");
	if (is_undecided)
		return client_fail(EXIT_PARTLY,
				   "quarantined changes were not exported, and this store may have "
				   "their only copy. Keep it until an admin has accepted or "
				   "rejected them. Run: peerfs daemon start && peerfs status");
	return EXIT_DONE;
}

static enum exits export_tree(struct export *x, const char *dir)
{
	const struct tour_visitor v = {.skipped = offline_tell_skipped,
				       .arg = x,
				       .entry = export_entry,
				       .left = export_left,
				       .with_journals = true};
	enum err e =
		x->buf ? file_bar_start(x->host, "Exporting", &x->store->bar) : fail(ERR_NOMEM);

	x->skipped_paths = offline_start_paths("skipped_paths");
	if (!e)
		e = tour(x->host, &v, &x->failed);
	if (e)
		return client_fail(EXIT_FAILED, "cannot read the store %s: %s", x->store->path,
				   err_text(e));
	if (copy_out_flush(x->copy.dir, dir))
		return EXIT_FAILED;
	output_set_text("store", x->store->path);
	output_set_text("to", dir);
	offline_set_number("entries", x->done);
	offline_set_number("files", x->files);
	offline_set_number("bytes", x->bytes);
	offline_set_number("absent", x->absent);
	offline_set_number("failed", x->failed);
	output_say("exported %s to %s: %s, %s", format_count(x->done, "entry", "entries").text, dir,
		   format_count(x->files, "file", "files").text, format_bytes(x->bytes).text);
	const enum exits hidden = check_hidden_work(x);

	if (!x->absent && !x->failed)
		return hidden;
	return client_fail(EXIT_PARTLY, "the export is incomplete: %s skipped%s",
			   format_count(x->absent + x->failed, "entry was", "entries were").text,
			   x->absent ? advice_for_absent(x) : "");
}

static void export_older(void *arg, const struct tour_item *e)
{
	struct export *x = arg;

	assert(x->unreadable);
	if (e->a.type != TYPE_FILE || !e->size) /* It has no contents to save. */
		return;
	if (!map_del(x->unreadable, bytes_text(e->path))) /* The first pass has not skipped it. */
		return;
	if (!write_entry(x, e))
		output_warn("exported an older version of /%s", e->path);
}

static enum exits export_host(struct export *x, const char *dir)
{
	x->copy.as_root = client_is_roots(dir);
	caller_use_rights(x->copy.as_root);
	const enum exits done = empty_dir(dir, &x->copy.dir);

	caller_use_rights(false);
	x->host = x->store->host;
	return done ? done : export_tree(x, dir);
}

/* Export a store that is damaged or another device's, or the files that a repair has set aside. */
static NOINLINE enum exits export_salvaged(struct export *x, const char *dir)
{
	struct store *s = x->store;
	struct host_config c = offline_config_of(s);
	struct aside_path scratch, outer;
	struct hostsalvage salvage = {.from = s->path,
				      .scratch = aside_join(&scratch, s->scratch, "salvaged"),
				      .uses_index = s->has_index};
	auto_fd lock = -1;

	if (!aside_has(s->path, "packs") && aside_has(s->path, "../../" ASIDE_DIR))
		c.store = aside_join(&outer, s->path, "../..");
	enum err e = files_lock(c.store, true, &lock);

	if (!e)
		e = hostsalvage_open(&c, &salvage);
	if (e)
		return offline_cannot_salvage(s, e);
	/* In a copy, the index may be newer than the packs.  The journal has older versions. */
	x->unreadable = salvage.index_end > salvage.journal.end ? map_new() : NULL;
	s->host = salvage.host;
	enum exits done = export_host(x, dir);

	if (salvage.is_forced)
		output_warn("some changes are lost, so files may be missing or outdated. Files "
			    "that have lost their names are called lost-*.");
	hostsalvage_close(&salvage);
	salvage.uses_index = false;
	if (x->unreadable && map_count(x->unreadable) && !hostsalvage_open(&c, &salvage)) {
		x->host = s->host = salvage.host;
		(void)!tour(x->host,
			    &(struct tour_visitor){.arg = x,
						   .entry = export_older,
						   .skipped = offline_tell_skipped},
			    &(uint64_t){0});
		done = copy_out_flush(x->copy.dir, dir) ? EXIT_FAILED : done;
		hostsalvage_close(&salvage);
	}
	s->host = NULL;
	return !done && salvage.is_forced ? EXIT_PARTLY : done;
}

static NOINLINE enum exits export_store(struct store *s, const char *dir)
{
	struct export x = {.store = s, .copy = {.dir = -1, .fill = fill_file, .arg = &x}};
	struct aside_path aside;
	struct local_db local;
	enum exits done = offline_make_scratch(s);

	if (done)
		return done;
	enum err e = offline_check_journal(s, s->path);
	const bool has_local = !files_read_local(s->path, &local);

	if (has_local)
		x.writer = local.device;
	if (!e && has_local && !device_equal(&local.device, &s->device.pub))
		e = ERR_REFUSED;
	if (!e)
		e = offline_look_at_store(s);
	const bool is_damaged = e == ERR_DAMAGED || e == ERR_IO;
	const bool is_foreign = e == ERR_REFUSED;

	x.buf = malloc(READ_BYTES);
	if (is_damaged || is_foreign)
		done = export_salvaged(&x, dir);
	else
		done = e ? offline_cannot_open(s, e) : export_host(&x, dir);
	const bool has_exported = !done || done == EXIT_PARTLY;

	if (has_exported && files_are_in(aside_join(&aside, s->path, FILES_PRIVATE)))
		output_warn("the ignored files in %s were not exported, and no other computer has "
			    "them. %s: peerfs export %s DIR",
			    aside.text,
			    is_foreign ? "With the key of the computer that wrote them, run"
				       : "Run",
			    output_quote(aside.text));
	if (!done && is_damaged)
		done = client_fail(
			EXIT_PARTLY,
			"the store %s is damaged. All files that it still describes were exported.",
			s->path);
	if (!e && aside_next(s->path, &(uint32_t){0}, &aside))
		done = client_fail(done ? done : EXIT_PARTLY,
				   "a repair still waits for missing changes. For the files as "
				   "they were before it, run: peerfs export %s DIR",
				   output_quote(aside.text));
	fdio_cleanup(&x.copy.dir);
	map_free(x.unreadable);
	copy_out_end(&x.copy);
	free(x.buf);
	offline_close_store(s);
	return done;
}

enum exits export_run(const char *name, const char *dir, const char *recovery_key)
{
	struct store s = {.recovery_key = recovery_key};
	enum exits x = offline_prepare_store(name, &s);

	if (!x)
		x = export_store(&s, dir);
	offline_stop_bucket_program(&s);
	return x;
}
