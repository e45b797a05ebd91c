// SPDX-License-Identifier: MIT
/*
 * sheet.c - see sheet.h
 *
 * There is one way into a folder, the invitation.  So to restore, this program is for a moment the
 * device that the sheet stands for: it gets the roster from whoever has survived, and invites the
 * daemon, on loopback.  An owner key first signs the list of members.  Its store is removed
 * afterwards.  The daemon never sees the sheet's key.
 *
 * It does so twice: first to learn the folder's name, and again after the questions of "join".
 */
#include "cli/members/sheet.h"
#include "cli/client/client.h"
#include "cli/members/address.h"
#include "cli/members/inviting.h"
#include "cli/members/sheet_words.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "codec/words.h"
#include "folder/loop/loop.h"
#include "os/clock.h"
#include "os/disk.h"
#include "os/fdio.h"
#include "os/rand.h"
#include "replica/parts/peers/node_owner.h"
#include "replica/parts/peers/node_people.h"
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#define WAIT_MS 20000
#define LOOK_NS 10000000
#define WORDS_PER_LINE 4
#define REMOVE_TRIES 100

/* ---- printing ---- */

typedef void printer(const uint8_t sheet[SHEET_BYTES], const char *folder, const char *name);

static void print_json(const uint8_t sheet[SHEET_BYTES], const char *folder, const char *name)
{
	json_t *words = json_array();

	for (size_t k = 0; k < SHEET_BYTES; k++)
		(void)json_array_append_new(words, json_string(words_at(sheet[k])));
	json_auto_t *key =
		json_pack("{s:s, s:s, s:o}", "folder", folder, "name", name, "words", words);

	output_document(key);
}

/* Five keys fit on a page of 60 lines. */
static void print_compact(const uint8_t sheet[SHEET_BYTES], const char *folder, const char *name)
{
	sheet_words_print_title(stdout, name, folder);
	sheet_words_print(stdout, sheet, 8);
}

static void print_head(const char *folder, const char *name)
{
	(void)printf(
		"# Recovery key %s of the peerfs folder \"%s\"\n"
		"# Anybody who has these words can become an admin. Keep them on paper, in a\n"
		"# safe place. They hold no files, so a member or helper must still be at HOST:\n"
		"#     peerfs recovery --restore DIR --at HOST\n"
		"# If only a bucket is left, replace --at HOST with --bucket URL --take-over\n",
		name, folder);
}

static void print(const uint8_t sheet[SHEET_BYTES], const char *folder, const char *name)
{
	print_head(folder, name);
	(void)printf("# If they are lost or seen by others, run: peerfs revoke %s\n", name);
	sheet_words_print(stdout, sheet, WORDS_PER_LINE);
}

static void print_owner(const uint8_t sheet[SHEET_BYTES], const char *folder, const char *name)
{
	print_head(folder, name);
	(void)puts(
		"# An owner key cannot be revoked. If its words are lost or seen by others, run:\n"
		"#     peerfs recovery --print --owner FOLDER");
	sheet_words_print(stdout, sheet, WORDS_PER_LINE);
}

static enum exits create_key(const struct owner_plan *plan, printer *print_text)
{
	const char *folder = plan->folder;
	uint8_t sheet[SHEET_BYTES];
	char pub[2 * HASH_LEN + 1];
	const char *id = "", *name = "";
	struct sign_pair pair;
	json_t *answer;

	rand_seed(sheet + HASH_LEN);
	sign_pair_init(&pair, sheet + HASH_LEN);
	const struct device_id key = pair.pub;

	ids_hex(BYTES_OF(key.b), pub);
	explicit_bzero(&pair, sizeof(pair));
	enum exits x = client_once(true, "sheet",
				   json_pack("{s:s, s:s}", "name", folder, "key", pub), &answer);

	if (x)
		return x;
	(void)json_unpack(answer, "{s:s, s:s}", "id", &id, "name", &name);
	if (ids_unhex(id, sheet, HASH_LEN)) {
		recovery_page_set_checksum(sheet);
		(output_is_json() ? print_json : print_text)(sheet, folder, name);
	}
	if (!id[0] || fflush(stdout) != 0 || ferror(stdout) || disk_flush(STDOUT_FILENO)) {
		x = client_once(false, "revoke",
				json_pack("{s:s, s:s}", "device", pub, "folder", folder), NULL);
		x = client_fail(EXIT_FAILED, "cannot print the recovery key. %s %s",
				x ? "Run: peerfs revoke" : "Revoked:", name);
	}
	if (!x && plan->action)
		x = owner_key_finish(plan, &key, sheet, WORDS_PER_LINE);
	explicit_bzero(sheet, sizeof(sheet));
	json_decref(answer);
	return x;
}

/* Add "ok" to the last key's JSON object.  output_finish() adds it to no document. */
static enum exits finish_printing(enum exits x)
{
	output_set("ok", json_boolean(!x));
	return x;
}

enum exits sheet_print(const char *folder, const struct owner_options *options)
{
	struct owner_plan plan;
	enum exits x = owner_key_plan(folder, options, &plan);

	if (!x)
		x = finish_printing(create_key(&plan, plan.action ? print_owner : print));
	explicit_bzero(&plan, sizeof(plan));
	return x;
}

enum exits sheet_print_all(void)
{
	json_auto_t *folders = NULL;
	enum exits x = inviting_select(NULL, 0, &folders);

	if (x && x != EXIT_PARTLY)
		return x;
	if (!output_is_json())
		(void)puts(SHEET_PAGE_HEAD "# If they are lost or seen by others, run for each: "
					   "peerfs revoke sheet-XXXX");
	for (size_t k = 0; k < json_array_size(folders); k++) {
		const struct owner_plan plan = {
			.folder = json_string_value(json_array_get(folders, k))};

		if (create_key(&plan, print_compact))
			x = EXIT_PARTLY;
	}
	return finish_printing(x);
}

/* ---- reading ---- */

static struct recovery_page page;

static bool is_key_of(size_t index, const uint8_t folder[HASH_LEN])
{
	return page.keys[index].flaw == RECOVERY_VALID &&
	       memcmp(page.keys[index].bytes, folder, HASH_LEN) == 0;
}

static void unpack(size_t index, struct folder_id *ret_folder, struct sign_pair *ret_key)
{
	memcpy(ret_folder->b, page.keys[index].bytes, HASH_LEN);
	sign_pair_init(ret_key, page.keys[index].bytes + HASH_LEN);
}

enum exits sheet_read(const char *path, struct folder_id *folder, struct sign_pair *ret_key)
{
	enum exits x = sheet_words_read(path, false, &page);
	size_t k = 0;

	while (page.count > 1 && k < page.count && !is_key_of(k, folder->b))
		k++;
	if (!x && k == page.count)
		x = client_fail(EXIT_USAGE, "cannot tell which of the recovery keys belongs to "
					    "this folder. Give only its key.");
	if (!x)
		unpack(k, folder, ret_key);
	explicit_bzero(&page, sizeof(page));
	return x;
}

/* ---- restoring ---- */

static struct restoring {
	struct paths paths;
	bool is_accepted[OFFERS_MAX]; /* for each key */
	bool is_admin; /* this device has become one */
	char invitation[INVITATION_TEXT_MAX];
	const char *name; /* for the folder on this device, or NULL */
	char scope[MEMBER_NAME_MAX + 40]; /* see struct owner_recovery */
	struct owner_choice choice;
	struct joined *joined; /* NULL in the first round */
	char at[WIRE_ADDR_MAX], scratch[PATHS_MAX + 32], store[PATHS_MAX + 48];
	struct folder_id id;
	struct sign_pair pair;
	struct loop *loop;
	struct folder *f;
	_Atomic bool interrupted, is_asking;
	enum exits exit;
} restoring;

static bool is_admin(struct restoring *r)
{
	struct node *n = host_node(r->f->host);

	host_lock(r->f->host);
	const bool is = node_is_member(n) && node_role(n, &r->pair.pub) == ROLE_ADMIN;

	host_unlock(r->f->host);
	return is;
}

struct standing { /* of the daemon in the sheet's folder */
	struct device_id device;
	bool admin;
	json_int_t connected, members;
};

static struct standing standing(struct restoring *r)
{
	char id[2 * HASH_LEN + 1];
	const char *device = "";
	struct standing is = {.admin = false};
	json_t *status = NULL, *f;
	size_t k;

	ids_hex(BYTES_OF(r->id.b), id);
	if (client_once(false, "status", NULL, &status))
		r->interrupted = true;
	(void)json_unpack(status, "{s:s}", "device", &device);
	json_array_foreach(json_object_get(status, "folders"), k, f)
	{
		const char *its = "", *role = "";

		(void)json_unpack(f, "{s:s, s:s}", "id", &its, "role", &role);
		if (strcmp(its, id) != 0 || !ids_unhex(device, is.device.b, sizeof(is.device.b)))
			continue;
		is.admin = strcmp(role, role_text(ROLE_ADMIN)) == 0;
		is.connected = json_integer_value(json_object_get(f, "connected"));
		is.members = json_integer_value(json_object_get(f, "members"));
	}
	json_decref(status);
	return is;
}

/* The daemon has met a survivor, which therefore knows of it. */
static bool is_known(struct restoring *r)
{
	return standing(r).connected > 1;
}

static bool is_promoted(struct restoring *r)
{
	return standing(r).admin;
}

/* The daemon has heard of as many members as the survivor has. */
static bool is_informed(struct restoring *r)
{
	static struct node_member members[MEMBERS_MAX];
	json_int_t count = 0;

	host_lock(r->f->host);
	const uint32_t listed = node_members(host_node(r->f->host), members, MEMBERS_MAX);

	host_unlock(r->f->host);
	for (uint32_t k = 0; k < listed; k++)
		count += members[k].role != ROLE_NONE && !members[k].sheet;
	return standing(r).members >= count;
}

static bool await(struct restoring *r, bool (*is_so)(struct restoring *r))
{
	const uint64_t until = clock_usec() + WAIT_MS * UINT64_C(1000);

	while (!r->interrupted && clock_usec() < until) {
		if (is_so(r))
			return true;
		(void)nanosleep(&(struct timespec){.tv_nsec = LOOK_NS}, NULL);
	}
	return false;
}

/* The daemon is a survivor itself. */
static enum exits promote(struct restoring *r, const struct device_id *device, enum role role)
{
	struct event ev = {.kind = EV_ADMIT, .member = {MEMBER_ROLE, *device, ROLE_ADMIN}};

	if (role == ROLE_HELPER)
		return client_fail(
			EXIT_REFUSED,
			"cannot make this device an admin: it is a helper. Keep it running, and "
			"use the recovery key on another device or with another PEERFS_HOME.");
	enum err e = role == ROLE_ADMIN ? ERR_OK : host_step(r->f->host, &ev);

	if (e)
		return client_fail(exits_of(e), "cannot make this device an admin: %s",
				   err_text(e));
	if (role == ROLE_ADMIN) /* it may not know a device that was recovered from a bucket */
		(void)await(r, is_informed);
	r->is_admin = await(r, is_promoted);
	return r->is_admin ? EXIT_DONE
			   : client_fail(EXIT_TIME,
					 "this device has not received its new role from "
					 "%s yet. To check later, run: peerfs devices",
					 r->at);
}

static bool is_in_step(struct restoring *r)
{
	host_lock(r->f->host);
	const bool is = node_owner_is_in_step(host_node(r->f->host));

	host_unlock(r->f->host);
	return is;
}

/* Sign the list of members if this is the owner key.  Only the whole roster tells that. */
static enum exits recover(struct restoring *r, const struct device_id *device)
{
	const bool has_roster = await(r, is_in_step);

	host_lock(r->f->host);
	const bool is_owner =
		roster_owner_is(node_people_roster(host_node(r->f->host)), &r->pair.pub);

	host_unlock(r->f->host);
	if (!is_owner && (r->choice.with || r->choice.without))
		return client_fail(EXIT_USAGE,
				   "--with and --without need the folder's owner key. Restore "
				   "without them, and then run: peerfs revoke DEVICE");
	if (!is_owner)
		return EXIT_DONE;
	if (!has_roster)
		return client_fail(EXIT_TIME, "%s has not sent its list of members. Try again",
				   r->at);
	const enum exits x = owner_recovery_run(
		&(struct owner_recovery){r->f->host, r->pair.pub, *device, r->choice,
					 page.count > 1, &r->interrupted, &r->is_asking, r->scope});

	if (x || await(r, is_in_step))
		return x;
	return client_fail(EXIT_TIME, "%s has not confirmed the list of members. Try again", r->at);
}

static enum exits let_in(struct restoring *r)
{
	const struct loop_terms terms = {ROLE_ADMIN, 2 * WAIT_MS / 1000, 1, NULL, NULL};
	struct invitation invitation;
	enum err e = link_keep(host_link(r->f->host), r->f->no, &LINK_ANYBODY, r->at, false);

	if (!e && !await(r, is_admin))
		return client_fail(
			EXIT_TIME,
			"no device at %s accepted the recovery key. Check that a member or helper "
			"of the folder is running there, and that the key was not revoked.",
			r->at);
	const struct device_id device = standing(r).device;
	const enum exits recovered = e || r->joined ? EXIT_DONE : recover(r, &device);

	if (recovered)
		return recovered;
	host_lock(r->f->host);
	const enum role role = node_role(host_node(r->f->host), &device);

	host_unlock(r->f->host);
	if (!e)
		e = loop_invite(r->loop, r->f, &terms, r->invitation);
	if (!e)
		e = invitation_parse(r->invitation, &invitation);
	if (e)
		return client_fail(exits_of(e),
				   "cannot admit this device with the recovery key: %s",
				   err_text(e));
	if (!r->joined)
		return role == ROLE_NONE ? EXIT_DONE : promote(r, &device, role);
	const enum exits x =
		join_request(&(struct invite_join){0}, &invitation, r->name, r->joined);

	if (x)
		return x;
	r->is_admin = true;
	if (address_add_peer(r->at) || !await(r, is_known))
		return client_fail(EXIT_PARTLY,
				   "this device is an admin, but has not connected to %s. If "
				   "\"peerfs peers\" does not show a connection soon, run \"peerfs "
				   "leave FOLDER --force\" and try again.",
				   r->at);
	return EXIT_DONE;
}

static void *work(void *arg)
{
	struct restoring *r = arg;

	r->exit = let_in(r);
	loop_leave(r->loop, r->f);
	loop_end(r->loop);
	return NULL;
}

static void on_signal(void *arg, int number)
{
	struct restoring *r = arg;

	(void)number;
	r->interrupted = true;
	if (!r->is_asking)
		return;
	/* The worker would wait for its answer for ever.  It has signed nothing with this key.
	 * The store is still open, so its threads may create a file during the removal. */
	for (int k = 0; k < REMOVE_TRIES && access(r->scratch, F_OK) == 0; k++)
		paths_remove(r->scratch);
	_exit(EXIT_FAILED);
}

static enum err be_the_sheet(struct restoring *r)
{
	const struct loop_config c = {
		.device = &r->pair, .device_name = "sheet", .signalled = on_signal, .arg = r};
	const struct loop_folder f = {.name = "sheet", .store = r->store};
	pthread_t thread;
	enum err e = host_prepare(r->store, &r->pair, &r->id, f.name);

	if (!e)
		e = loop_new(&c, &r->loop);
	if (!e)
		e = loop_listen(r->loop, "127.0.0.1:0");
	if (!e)
		e = loop_open(r->loop, &f, &r->f);
	if (!e)
		e = loop_run_beside(r->loop, work, r, &thread);
	if (e)
		return e;
	(void)pthread_join(thread, NULL);
	loop_free(r->loop);
	return ERR_OK;
}

static enum exits use_key(struct restoring *r, size_t index)
{
	if (r->interrupted)
		return EXIT_FAILED;
	(void)snprintf(r->scratch, sizeof(r->scratch), "%s/sheet-XXXXXX", r->paths.data);
	if (!mkdtemp(r->scratch))
		return client_fail(EXIT_FAILED, "cannot create %s: %s", r->scratch,
				   strerror(errno));
	(void)snprintf(r->store, sizeof(r->store), "%s/store", r->scratch);
	unpack(index, &r->id, &r->pair);
	if (page.count > 1 && page.keys[index].folder[0])
		(void)snprintf(r->scope, sizeof(r->scope), " in \"%s\"", page.keys[index].folder);
	else if (page.count > 1)
		(void)snprintf(r->scope, sizeof(r->scope), " in the folder of key %zu", index + 1);
	const enum err e = be_the_sheet(r);

	paths_remove(r->scratch);
	explicit_bzero(&r->pair, sizeof(r->pair));
	return e ? client_fail(exits_of(e), "cannot use the recovery key: %s", err_text(e))
		 : r->exit;
}

/* Return the position of the accepted key for a folder, or page.count. */
static size_t find_accepted(const uint8_t folder[HASH_LEN])
{
	size_t k = 0;

	while (k < page.count && !(restoring.is_accepted[k] && is_key_of(k, folder)))
		k++;
	return k;
}

static enum exits admit(const struct folder_id *folder, const char *name, struct joined *ret)
{
	restoring.name = name;
	restoring.joined = ret;
	return use_key(&restoring, find_accepted(folder->b));
}

static void report_if_missed(size_t index, enum exits code)
{
	const struct recovery_key *key = &page.keys[index];

	if (!key->flaw && find_accepted(key->bytes) < page.count)
		return;
	(void)client_fail(code, "%s (key %zu) was not restored. Run the command again with %s.",
			  key->folder[0] ? key->folder : "a folder", index + 1,
			  key->flaw ? "its words corrected" : "the address of one of its members");
}

static enum exits restore(struct restoring *r, struct invite_join j)
{
	static struct offers found; /* their invitations have ended with the first round */
	enum exits missed = EXIT_DONE, x = EXIT_DONE;

	for (size_t k = 0; k < page.count; k++) {
		if (page.keys[k].flaw) {
			missed = missed ? missed : EXIT_USAGE;
			continue;
		}
		if (find_accepted(page.keys[k].bytes) < k)
			continue;
		const enum exits used = use_key(r, k);

		r->is_accepted[k] = !used;
		if (used)
			missed = used;
		else
			memcpy(found.at[found.count++].invitation, r->invitation,
			       INVITATION_TEXT_MAX);
	}
	if (r->interrupted)
		return missed ? missed : EXIT_FAILED;
	j.key = found.at[0].invitation;
	j.admit = admit;
	if (found.count && page.count > 1)
		x = invite_join_list(&j, &found);
	else if (found.count && !r->is_admin)
		x = invite_join(&j);
	if (r->is_admin)
		output_say("this device is now an admin. %s",
			   dialog_is_open()
				   ? "Remove the lost members under \"Computers\"."
				   : "List the members with \"peerfs devices\", and remove "
				     "the lost ones with \"peerfs revoke\".");
	for (size_t k = 0; page.count > 1 && k < page.count; k++)
		report_if_missed(k, missed);
	if (x || !missed)
		return x;
	return found.count ? EXIT_PARTLY : missed;
}

enum exits sheet_restore(const struct invite_join *j, const struct owner_choice *choice)
{
	enum exits x = address_normalize(j->at, restoring.at);

	restoring.choice = *choice;
	if (!x)
		x = sheet_words_read(j->file, true, &page);
	if (!x)
		x = client_paths(&restoring.paths);
	if (!x) /* before there are threads */
		x = client_once(true, "status", NULL, NULL);
	(void)signal(SIGPIPE, SIG_IGN);
	if (!x)
		x = restore(&restoring, *j);
	explicit_bzero(&page, sizeof(page));
	return x;
}
