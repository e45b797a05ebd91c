// SPDX-License-Identifier: MIT
/*
 * bucket_set.c - "bucket set"
 *
 * A running peerfs-s3 uses saved settings at once, and the daemon may be uploading.  So new
 * settings are first tried by a second peerfs-s3, with a listing.  Only then are they saved, and
 * the daemon tests a write and claims the prefix.  If that fails, the old settings are put back.
 *
 * Credentials go from this process to a file of mode 0600, and never to the daemon.
 */
#include "cli/bucket/bucket_set.h"
#include "bucket/s3_client.h"
#include "bucket/s3_process.h"
#include "cli/bucket/bucket_probe.h"
#include "cli/bucket/bucket_progress.h"
#include "cli/bucket/bucket_unset.h"
#include "cli/client/client.h"
#include "cli/client/mount_state.h"
#include "cli/companions/companions.h"
#include "cli/companions/supervisor.h"
#include "cli/status/bucket_facts.h"
#include "cli/term/output.h"
#include "os/field.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#define TRIAL_DIR "bucket-trial" /* in the data directory */
#define TRIAL_MS 10000

struct change {
	const char *folder;
	bool take_over;
	struct paths paths;
	char dir[PATHS_MAX]; /* of the settings */
	bool is_in_use; /* the daemon already has a bucket for the folder */
	char claim[OBJECTS_NAME_MAX]; /* the name of this store's claim */
	bool has_old;
	struct s3_settings old, gathered;
	const struct s3_settings *new;
	char url[S3_SETTINGS_URL_MAX];
	char why[S3_SETTINGS_WHY];
};

/* Hold back Ctrl-C and its like until a step has cleaned up.  Returns the previous mask.  A child
 * would inherit the mask, so start none meanwhile. */
static sigset_t defer_signals(void)
{
	sigset_t ending, previous;

	(void)sigemptyset(&ending);
	(void)sigaddset(&ending, SIGINT);
	(void)sigaddset(&ending, SIGTERM);
	(void)sigaddset(&ending, SIGHUP);
	(void)sigprocmask(SIG_BLOCK, &ending, &previous);
	return previous;
}

static enum exits ask_daemon(const struct change *c, bool check, json_t **ret)
{
	return client_once(false, "bucket_set",
			   json_pack("{s:s, s:b, s:b}", "name", c->folder, "check", check,
				     "take_over", c->take_over),
			   ret);
}

static enum exits examine_folder(struct change *c)
{
	json_t *facts;
	const enum exits x = ask_daemon(c, true, &facts);

	if (x)
		return x;
	c->is_in_use = json_object_get(facts, "bucket") != NULL;
	(void)snprintf(c->claim, sizeof(c->claim), "%s", field_text(facts, "claim"));
	c->has_old = bucket_facts_find(field_text(facts, "store"), c->dir) &&
		     !s3_settings_load(c->dir, &c->old, c->why);
	json_decref(facts);
	return EXIT_DONE;
}

static enum exits gather(struct change *c, const struct s3_options *options)
{
	char old_url[S3_SETTINGS_URL_MAX];
	const enum err e =
		s3_settings_gather(options, c->has_old ? &c->old : NULL, &c->gathered, c->why);

	if (e)
		return client_fail(e == ERR_INVAL || e == ERR_NOENT ? EXIT_USAGE : EXIT_FAILED,
				   "%s", c->why);
	s3_settings_url(c->new, c->url);
	if (!c->is_in_use || !c->has_old)
		return EXIT_DONE;
	s3_settings_url(&c->old, old_url);
	if (strcmp(old_url, c->url) == 0)
		return EXIT_DONE;
	return client_fail(EXIT_REFUSED,
			   "cannot use %s: the contents of \"%s\" are in %s. First bring them back "
			   "with: peerfs bucket unset %s",
			   c->url, c->folder, old_url, output_quote(c->folder));
}

/* ---- the trial ---- */

static enum exits list_prefix(const struct change *c, const char *dir)
{
	char problem[OBJECTS_PROBLEM_MAX];
	struct objects *objects = s3_client_new(dir);

	if (!objects)
		return client_fail(EXIT_FAILED, "out of memory");
	const enum err e = objects_list(objects, c->claim, objects_stop_at_first, NULL, TRIAL_MS);

	objects_problem(objects, problem);
	objects_free(objects);
	if (e && e != ERR_NOTEMPTY)
		return client_fail(e == ERR_REFUSED ? EXIT_REFUSED : EXIT_FAILED,
				   "cannot use %s: %s", c->url, problem[0] ? problem : err_text(e));
	/* A server may get another address, but the daemon must not upload to another server. */
	if (!e && c->is_in_use && !c->take_over &&
	    !(c->has_old && s3_settings_same_place(&c->old, c->new)))
		return client_fail(EXIT_REFUSED,
				   "cannot use %s at %s: the contents of \"%s\" are "
				   "somewhere else. Check the prefix and --endpoint.",
				   c->url, c->new->endpoint[0] ? c->new->endpoint : "AWS",
				   c->folder);
	return EXIT_DONE;
}

static enum exits save(struct change *c, const char *dir)
{
	const enum err e = s3_settings_save(dir, c->new, c->why);

	return e ? client_fail(e == ERR_NOSPC ? EXIT_NO_SPACE : EXIT_FAILED, "%s", c->why)
		 : EXIT_DONE;
}

static enum exits try_settings(struct change *c)
{
	char dir[PATHS_MAX + 16];

	(void)snprintf(dir, sizeof(dir), "%s/" TRIAL_DIR, c->paths.data);
	enum exits x = save(c, dir);

	if (!x && s3_process_start(dir, c->why))
		x = client_fail(EXIT_FAILED, "%s", c->why);
	const sigset_t mask = defer_signals();

	if (!x)
		x = list_prefix(c, dir);
	(void)bucket_unset_erase(dir);
	(void)sigprocmask(SIG_SETMASK, &mask, NULL);
	return x;
}

/* ---- the change ---- */

/* A take-over that has begun goes on in the background, and needs the new settings. */
static bool is_taking_over(const struct change *c)
{
	json_t *facts;

	if (!c->take_over || c->is_in_use || bucket_progress_ask(c->folder, &facts))
		return false;
	const bool has_bucket = json_object_get(facts, "bucket") != NULL;

	json_decref(facts);
	return has_bucket;
}

static void roll_back(struct change *c)
{
	if (is_taking_over(c)) {
		output_warn("the take-over continues in the background. Run: peerfs bucket wait %s",
			    output_quote(c->folder));
		return;
	}
	if (c->has_old && s3_settings_save(c->dir, &c->old, c->why))
		output_warn("cannot restore the previous settings: %s", c->why);
	if (!c->has_old)
		(void)bucket_unset_erase(c->dir);
}

static enum exits apply(struct change *c, json_t **ret)
{
	enum exits x = save(c, c->dir);

	/* A new supervisor must not inherit them. */
	(void)unsetenv("AWS_SECRET_ACCESS_KEY");
	(void)unsetenv("AWS_SESSION_TOKEN");
	supervisor_wake_locked(&c->paths);
	const sigset_t mask = defer_signals();

	if (!x)
		x = ask_daemon(c, false, ret);
	/* A daemon that has not answered may have begun to use the bucket. */
	if (x && x != EXIT_NO_DAEMON)
		roll_back(c);
	if (!x)
		bucket_unset_cancel(c->dir);
	(void)sigprocmask(SIG_SETMASK, &mask, NULL);
	return x;
}

static void report(const struct change *c, json_t *facts)
{
	const json_t *bucket = json_object_get(facts, "bucket"), *finding;
	size_t i;

	if (!field_flag(bucket, "read_only"))
		field_set(facts, "findings", bucket_probe_run(c->dir));
	bucket_facts_complete(facts);
	if (output_is_json())
		output_document(facts);
	if (c->is_in_use)
		output_say("saved the new settings for %s", c->url);
	else
		output_say("\"%s\" now stores its contents in %s", c->folder, c->url);
	if (!c->is_in_use)
		output_say("The upload runs in the background. To wait for it, run: peerfs bucket "
			   "wait %s",
			   output_quote(c->folder));
	json_array_foreach(json_object_get(facts, "findings"), i, finding)
		output_say("%s", field_text(finding, "text"));
	(void)bucket_progress_warn_skipped(bucket);
	if (c->new->session_token)
		output_warn("these credentials are temporary. Before they expire, repeat this "
			    "command with new ones.");
}

static enum exits change_locked(struct change *c, const struct s3_options *options)
{
	auto_lock lock = companions_lock(&c->paths);
	json_auto_t *facts = NULL;
	enum exits x = examine_folder(c);

	if (!x && s3_process_check_installed(c->why))
		x = client_fail(EXIT_FAILED, "%s", c->why);
	if (!x)
		x = gather(c, options);
	if (!x)
		x = try_settings(c);
	if (!x)
		x = apply(c, &facts);
	if (!x)
		report(c, facts);
	return x;
}

enum exits bucket_set(const char *folder, const struct s3_options *options, bool take_over)
{
	static struct change c; /* too large for the stack */

	c.folder = folder;
	c.new = &c.gathered;
	c.take_over = take_over;
	enum exits x = client_paths(&c.paths);

	if (!x)
		x = change_locked(&c, options);
	s3_settings_fini(&c.old);
	s3_settings_fini(&c.gathered);
	return x;
}

enum exits bucket_set_attach(const char *folder, const struct s3_settings *settings, bool take_over)
{
	static struct change c; /* too large for the stack */
	enum exits x = client_paths(&c.paths);

	if (x)
		return x;
	auto_lock lock = companions_lock(&c.paths);

	c.folder = folder;
	c.new = settings;
	c.take_over = take_over;
	x = examine_folder(&c);
	if (!x)
		x = apply(&c, NULL);
	s3_settings_fini(&c.old);
	return x;
}
