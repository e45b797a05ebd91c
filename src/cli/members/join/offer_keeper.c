// SPDX-License-Identifier: MIT
/*
 * offer_keeper.c - keep the folders that the user's own computers offer, without asking
 *
 * Nobody watches this process, so it leaves to the user every offer about which there is any doubt,
 * and tells the daemon why, for "status".
 *
 * I1  Only an offer that the daemon calls "own" is taken, or one for a team whose folder this
 * device keeps (R25 in person/README.md). I2  A folder gets a name that is free, and is mounted
 * only on a directory that is new or empty. Nothing is adopted or replaced, and the sender's text
 * cannot lead out of the chosen directory. I3  A folder that was joined is also kept, even after a
 * crash: its ID and the name of its directory are in a marker file from before the join until then.
 * I4  A folder whose directory has files is kept but not mounted, and "status" says how to merge
 *     the two.  The directory is not saved as its mount point, or the next mount would move the
 *     files aside.
 * I5  A guest's folder is taken even if this device keeps no other offers.  It has files that this
 *     device already keeps, and without a second admin nobody could revoke the inviting computer
 *     there.  The process then ends when it has neither such a folder nor an own computer's offer.
 */
#include "cli/members/join/offer_keeper.h"
#include "base/cleanup.h"
#include "base/format.h"
#include "cli/adopt/adopt_aside.h"
#include "cli/client/catch_up.h"
#include "cli/client/client.h"
#include "cli/client/delegate.h"
#include "cli/client/locate.h"
#include "cli/client/mount_state.h"
#include "cli/client/setup_record.h"
#include "cli/members/folder_place.h"
#include "cli/members/full_copy.h"
#include "cli/members/join/guest_copies.h"
#include "cli/members/offering.h"
#include "cli/members/plan/join_request.h"
#include "cli/members/store_place.h"
#include "cli/mounts/mounting.h"
#include "cli/mounts/offer_hook.h"
#include "cli/term/output.h"
#include "mount/attach.h"
#include "os/clock.h"
#include "os/dirsync.h"
#include "os/disk.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#define MARKER OFFER_HOOK_MARKER
#define RECORD_FIRST_MS 500
#define RETRY_FIRST_MS 5000
#define RETRY_LAST_MS 1800000
#define RETRY_MARKED_MS 60000
#define TAKEOVER_SECONDS 10 /* longer than this process outlives its daemon */

struct keeper {
	const struct paths *paths;
	char dir[PATHS_MAX]; /* the parent of the mount points, or "" */
	bool is_hook;
	bool is_only_for_guests; /* I5 */
	json_t *failed; /* offer ID -> {"pause_ms", "due_ms"} */
	char obstacle[512];
};

struct destination {
	const struct keeper *keeper;
	const json_t *status;
	struct place_facts facts;
	char name[CONF_FOLDER_NAME_MAX + 1];
	char dir[PATHS_MAX]; /* the mount point, or "" */
	char store[PATHS_MAX];
	bool needs_setting; /* for the store */
};

/* Note why an offer is left to the user, and return false. */
static bool refuse(struct keeper *k, const char *format, ...) OUTPUT_PRINTF(2, 3);
static bool refuse(struct keeper *k, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)vsnprintf(k->obstacle, sizeof(k->obstacle), format, args);
	va_end(args);
	return false;
}

/* I1 */
static bool is_wanted(const struct keeper *k, const json_t *offer)
{
	if (k->is_only_for_guests)
		return field_flag(offer, "for_guest");
	return field_flag(offer, "own") || field_flag(offer, "keeps_model");
}

static bool path_in(const char *dir, const char *prefix, const char *name, char ret[PATHS_MAX])
{
	return snprintf(ret, PATHS_MAX, "%s/%s%s", dir, prefix, name) < PATHS_MAX;
}

/* ---- the place ---- */

/* Find the store for p->name.  Returns false if that name is in use. */
static bool choose_store(const struct keeper *k, struct destination *p)
{
	char standard[PATHS_MAX], in_dir[PATHS_MAX];

	if (paths_store(k->paths, p->name, standard, sizeof(standard)) ||
	    !locate_store(p->name, p->store) || !path_in(k->dir, ".peerfs-", p->name, in_dir))
		return false;
	if (!paths_is_vacant(p->store))
		return false;
	p->needs_setting = false;
	if (strcmp(p->store, standard) != 0) /* Only an earlier attempt may have set it. */
		return strcmp(p->store, in_dir) == 0;
	if (!k->is_hook || !k->dir[0] || disk_shares_space(k->dir, standard))
		return true;
	p->needs_setting = true;
	memcpy(p->store, in_dir, sizeof(in_dir));
	return paths_is_vacant(in_dir);
}

static bool is_listed(const json_t *folders, const char *name)
{
	for (size_t i = 0; i < json_array_size(folders); i++)
		if (field_is(json_array_get(folders, i), "name", name))
			return true;
	return false;
}

static bool is_free(void *destination, const char *name)
{
	struct destination *p = destination;

	if (is_listed(json_object_get(p->status, "folders"), name) ||
	    is_listed(json_object_get(p->status, "unopened"), name))
		return false;
	if (p->keeper->dir[0] && !folder_place_choose(&p->facts, p->dir))
		return false;
	return choose_store(p->keeper, p);
}

static bool choose_place(struct keeper *k, const json_t *offer, const struct invitation *i,
			 struct destination *p)
{
	if (!conf_folder_name_ok(i->folder_name)) /* I2: this excludes slashes and a leading dot. */
		return refuse(k, "its name is not valid on this computer");
	if (k->dir[0] && access(k->dir, W_OK | X_OK) < 0)
		return refuse(k, "cannot write to %s: %s", k->dir, strerror(errno));
	p->facts = (struct place_facts){.is_unattended = true,
					.is_own = offering_is_own(&i->admin),
					.can_merge = true, /* I4 */
					.parent = k->dir,
					.name = p->name,
					.sent = field_text(offer, "place"),
					.search_path = getenv("PATH"),
					.inspect = folder_place_inspect};
	return folder_place_find_name(i->folder_name, is_free, p, p->name) ||
	       refuse(k, "its name is in use");
}

static bool fits(struct keeper *k, const json_t *offer, const struct destination *p)
{
	struct disk disk;

	if (!json_object_get(offer, "size"))
		return refuse(k, "its size is not known");
	disk_find(p->store, &disk);
	const struct full_copy copy = {.bytes = field_number(offer, "size"),
				       .planned_bytes = setup_pending_bytes(&disk, p->name),
				       .free_bytes = disk.free_bytes,
				       .disk_bytes = disk.total_bytes};

	if (full_copy_is_proposed(&copy))
		return true;
	return refuse(
		k, "it needs %s, and only %s are free", format_bytes(copy.bytes).text,
		format_bytes(copy.free_bytes - MIN(copy.free_bytes, copy.planned_bytes)).text);
}

/* ---- joining ---- */

static int open_data(const struct keeper *k)
{
	return open(k->paths->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static enum exits keep(const struct keeper *k, const json_t *folder)
{
	const char *name = field_text(folder, "name");
	struct ctl c;
	enum exits x = client_connect(k->paths, false, &c);

	if (x)
		return x;
	/* With its tree, the folder counts when the next offer has to fit. */
	(void)catch_up(&c, name);
	x = client_ask(&c, "hold",
		       json_pack("{s:s, s:s, s:i}", "path", name, "what",
				 field_is(folder, "role", "reader") ? "pin" : "keep", "value", 1),
		       -1, NULL);
	ctl_close(&c);
	return x;
}

static void mount_once(const struct keeper *k, const json_t *folder, const char *place)
{
	const char *name = field_text(folder, "name");
	char dir[PATHS_MAX];

	if (field_text(folder, "last_mount")[0])
		return;
	if (!folder_place_is_valid_name(place))
		place = name;
	const bool is_for_guest = json_object_get(folder, "guest_of");

	if (is_for_guest)
		guest_copies_note(k->paths, folder);
	const bool has_dir = !is_for_guest && k->dir[0] && mount_is_possible() &&
			     path_in(k->dir, "", place, dir);

	if (has_dir && adopt_aside_inspect(dir) != ADOPT_DIR_HAS_FILES) {
		(void)mounting_mount(k->paths, &(struct mount_request){.name = name, .dir = dir});
		return;
	}
	(void)mount_state_save(k->paths, name, &(struct mount_state){.origin = MOUNT_UNWANTED});
	if (has_dir) /* I4 */
		setup_record_save_occupied(folder, dir);
}

/* Keep and mount the folder in the marker, if it was joined.  Returns false if that is still due.
 */
static bool finish_marked(const struct keeper *k)
{
	auto_fd data = open_data(k);
	auto_free char *marked = NULL;
	struct folder_id id;
	size_t len = 0;

	if (fdio_slurp(data, MARKER, PATHS_MAX, &marked, &len) || len < sizeof(id.b))
		return true;
	memcpy(id.b, marked, sizeof(id.b));
	json_auto_t *status = client_status(k->paths);
	const json_t *folder = join_request_find(status, &id);

	if (!status)
		return false;
	if (join_request_is_member(folder) && !field_is(folder, "role", "helper")) {
		if (keep(k, folder))
			return false;
		mount_once(k, folder, marked + sizeof(id.b));
		output_warn("this computer keeps the new folder \"%s\"",
			    field_text(folder, "name"));
	}
	(void)dirsync_unlink(data, MARKER);
	return true;
}

/* A setting stays after a failure, because each change of it restarts the daemon. */
static bool join(struct keeper *k, const struct invitation *i, const struct destination *p)
{
	static struct store_place store; /* too large for the stack */
	auto_fd data = open_data(k);
	const char *slash = strrchr(p->dir, '/');
	auto_wr marker = {0};
	struct joined joined;

	if (p->needs_setting && store_place_choose(&store, p->name, NULL, p->store))
		return refuse(k, "cannot store it in %s", p->store);
	wr_bytes(&marker, BYTES_OF(i->folder.b)); /* I3 */
	wr_bytes(&marker, bytes_text(slash ? slash + 1 : ""));
	const enum err e =
		marker.bad ? fail(ERR_NOMEM) : fdio_replace(data, MARKER, wr_view(&marker), 0600);

	if (e)
		return refuse(k, "cannot write to %s: %s", k->paths->data, err_text(e));
	const enum exits x = join_request(&(struct invite_join){0}, i, p->name, &joined);

	(void)finish_marked(k);
	if (joined.name[0] && strcmp(p->name, i->folder_name) != 0)
		output_warn("\"%s\" is called \"%s\" here, because its name or its place is in use",
			    i->folder_name, p->name);
	if (joined.name[0])
		return true;
	return refuse(k, x == EXIT_TIME ? "this computer cannot connect to the sender"
					: "the join has failed");
}

static bool take(struct keeper *k, const json_t *offer)
{
	json_auto_t *status = client_status(k->paths);
	struct invitation i;
	struct destination place = {.keeper = k, .status = status};

	assert(is_wanted(k, offer));
	if (!status || invitation_parse(field_text(offer, "invitation"), &i))
		return refuse(k, "the daemon did not answer");
	if (join_request_find(status, &i.folder))
		return refuse(k, "this computer was removed from it");
	if (!finish_marked(k))
		return refuse(k, "the previous folder could not be set up");
	return choose_place(k, offer, &i, &place) && fits(k, offer, &place) && join(k, &i, &place);
}

/* ---- waiting ---- */

static json_t *ask(const struct keeper *k, const char *method, json_t *take_parameters)
{
	json_auto_t *parameters = take_parameters;
	struct ctl c;

	if (client_connect_soon(k->paths, &c))
		return NULL;
	json_t *answer = client_peek(&c, method, json_incref(parameters));

	ctl_close(&c);
	return answer;
}

/* Try an offer, unless it has failed recently.  Returns a new record of its failure, or NULL. */
static json_t *try_offer(struct keeper *k, const json_t *offer)
{
	json_t *before = json_object_get(k->failed, field_text(offer, "id"));

	if (field_number(before, "due_ms") > clock_usec() / 1000)
		return json_incref(before);
	if (take(k, offer))
		return NULL;
	const uint64_t pause_ms =
		before ? MIN(2 * field_number(before, "pause_ms"), (uint64_t)RETRY_LAST_MS)
		       : RETRY_FIRST_MS;

	if (!before)
		output_warn("cannot keep the new folder \"%s\": %s", field_text(offer, "folder"),
			    k->obstacle);
	json_decref(ask(k, "offer_obstacle",
			json_pack("{s:s, s:o}", "id", field_text(offer, "id"), "text",
				  output_text(k->obstacle))));
	return json_pack("{s:I, s:I}", "pause_ms", (json_int_t)pause_ms, "due_ms",
			 (json_int_t)(clock_usec() / 1000) + (json_int_t)pause_ms);
}

/* Try all offers.  Returns the time until one of them is due again. */
static uint64_t try_offers(struct keeper *k, const json_t *offers)
{
	uint64_t wait_ms = finish_marked(k) ? RETRY_LAST_MS : RETRY_MARKED_MS;
	json_t *failed = json_object(), *offer;
	size_t i;

	json_array_foreach(offers, i, offer)
	{
		if (!is_wanted(k, offer) || !field_flag(offer, "connected"))
			continue;
		json_t *failure = try_offer(k, offer);

		if (!failure) { /* A join takes time, so the other offers must be listed again. */
			json_decref(failed);
			return 0;
		}
		const uint64_t due_ms = field_number(failure, "due_ms");

		field_set(failed, field_text(offer, "id"), failure);
		wait_ms = MIN(wait_ms, (uint64_t)clock_timeout_ms(due_ms * 1000));
	}
	json_decref(k->failed);
	k->failed = failed;
	return wait_ms;
}

/* A daemon that hands over to another ends a waiting request, so one failure means nothing. */
static json_t *await_offers(const struct keeper *k, uint64_t reviews, uint64_t wait_ms)
{
	json_t *answer = ask(k, "offers",
			     json_pack("{s:I, s:I}", "after_reviews", (json_int_t)reviews,
				       "timeout_ms", (json_int_t)wait_ms));

	return answer ? answer : ask(k, "offers", NULL);
}

static bool has_own_offer(const json_t *offers)
{
	for (size_t i = 0; i < json_array_size(offers); i++) {
		const json_t *offer = json_array_get(offers, i);

		if (field_flag(offer, "own") && field_flag(offer, "connected"))
			return true;
	}
	return false;
}

static int open_lock(const struct keeper *k, const char *name)
{
	char path[PATHS_MAX];

	return path_in(k->paths->data, "", name, path)
		       ? open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600)
		       : -1;
}

static void take_lock(const struct keeper *k, int lock)
{
	(void)alarm(k->is_hook ? TAKEOVER_SECONDS : 0); /* It ends a second process. */
	(void)flock(lock, LOCK_EX);
	(void)alarm(0);
}

static void read_setting(struct keeper *k)
{
	k->is_only_for_guests = k->is_hook && !offer_hook_dir(k->paths, k->dir);
	if (k->is_only_for_guests)
		k->dir[0] = '\0';
}

static void run(struct keeper *k)
{
	auto_lock lock = open_lock(k, "offers.lock");
	auto_lock guests_lock = open_lock(k, "guest-offers.lock");

	read_setting(k);
	take_lock(k, k->is_only_for_guests ? guests_lock : lock);
	client_set_starter(client_not_running); /* or this process would undo "daemon stop" */
	for (uint64_t reviews = 0, wait_ms = 0, record_ms = 0;;) {
		json_auto_t *answer = await_offers(k, reviews, wait_ms);

		if (k->is_hook && delegate_is_replaced(k->paths))
			break;
		if (!answer)
			break;
		const json_t *offers = json_object_get(answer, "received");

		take_lock(k, lock);
		read_setting(k);
		record_ms = reviews == field_number(answer, "reviews")
				    ? MIN(2 * record_ms, (uint64_t)RETRY_LAST_MS)
				    : RECORD_FIRST_MS;
		reviews = field_number(answer, "reviews");
		wait_ms = try_offers(k, offers);
		const enum guest_copies copies = guest_copies_review(k->paths);

		if (copies == GUEST_COPIES_ENDING)
			wait_ms = MIN(wait_ms, (uint64_t)RETRY_FIRST_MS);
		if (!k->is_only_for_guests)
			continue;
		(void)flock(lock, LOCK_UN); /* A process that keeps all offers takes precedence. */
		/* The record of a share may arrive after its offer, and the daemon does not report
		 * that. */
		if (has_own_offer(offers))
			wait_ms = MIN(wait_ms, record_ms);
		else if (copies == GUEST_COPIES_NONE && wait_ms != RETRY_MARKED_MS)
			break;
	}
	json_decref(k->failed);
}

enum exits offer_keeper_hook(const struct paths *p)
{
	delegate_note_daemon(p);
	run(&(struct keeper){.paths = p, .is_hook = true});
	return EXIT_DONE;
}

void offer_keeper_serve(const struct paths *p, const char *dir)
{
	struct keeper k = {.paths = p};

	(void)snprintf(k.dir, sizeof(k.dir), "%s", dir ? dir : "");
	run(&k);
}
