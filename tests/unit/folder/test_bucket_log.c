// SPDX-License-Identifier: MIT
/*
 * test_bucket_log.c - a bucket's log and a recovery key restore the tree, whatever has failed
 *
 * A real store uploads to a bucket in memory.  The oracle is a recovery on a new device, whose tree
 * must be that of the store.
 */
#include "base/values.h"
#include "fake_objects.h"
#include "floorfix.h"
#include "folder/bucket/bucket_log.h"
#include "folder/bucket/import.h"
#include "folder/bucket/log_objects.h"
#include "folder/bucket/recovery_fetch.h"
#include "folder/jobs/hostjournal.h"
#include "folder/open/recovery_build.h"
#include "os/fdio.h"
#include "os/paths.h"
#include "os/rand.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_impl.h"
#include "sample.h"
#include "scratch.h"
#include <setjmp.h>
#include <stdarg.h>
#include <sys/mman.h>
/* cmocka needs the headers above */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal(call, ERR_OK)
#define VALUE_BYTES 60000
#define FULL_BYTES (16u << 20)
#define START_REQUESTS 3 /* List the log, then find and read log/keys. */

static char store[80], new_store[80];
static struct sign_pair device, key, new_device;
static const struct host_config config = {
	.store = store, .device = &device, .device_name = "secret-device"};
static const struct host_config new_config = {
	.store = new_store, .device = &new_device, .device_name = "new"};
static struct folder_id folder;
static struct host *host;
static struct fake_objects *bucket;
static struct objects *objects;
static struct bucket_log *uploader;
static struct rng rng;
static unsigned changes;

static void open_store(const struct host_config *c)
{
	OK(host_open(c, &host));
	uploader = bucket_log_new(host, objects);
	assert_non_null(uploader);
}

static void close_store(void)
{
	bucket_log_free(uploader);
	host_close(host);
}

/* The module has no state on disk, so this is what a kill leaves of it. */
static void restart_log(void)
{
	bucket_log_free(uploader);
	uploader = bucket_log_new(host, objects);
}

static void change_member(enum member_kind what, const struct device_id *subject)
{
	OK(host_step(host, &(struct event){.kind = EV_ADMIT,
					   .member = {.what = what, .subject = *subject}}));
}

static int set_up(void **state)
{
	(void)state;
	(void)snprintf(store, sizeof(store), "%s/store", top);
	(void)snprintf(new_store, sizeof(new_store), "%s/new", top);
	sample_device(&device, 1);
	sample_device(&key, 2);
	sample_device(&new_device, 3);
	rng_init_number(&rng, 1);
	bucket = fake_objects_new();
	objects = fake_objects_connect(bucket);
	paths_remove(store);
	OK(host_found(store, &device, config.device_name, "secret-folder"));
	open_store(&config);
	folder = *host_folder(host);
	change_member(MEMBER_ADD, &key.pub);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	close_store();
	objects_free(objects);
	fake_objects_free(bucket);
	return 0;
}

/* Publish a new directory with an attribute of that many random bytes. */
static void change(size_t bytes)
{
	static uint8_t value[VALUE_BYTES];
	struct event make = {.kind = EV_MAKE}, xattr = {.kind = EV_XATTR};
	char name[32];

	(void)snprintf(name, sizeof(name), "secret-name-%u", changes++);
	make.make.dir = INODE_ROOT;
	make.make.name = bytes_text(name);
	make.make.what = (struct make){.type = TYPE_DIR, .mode = 0755};
	OK(host_step(host, &make));
	rng_bytes(&rng, value, bytes);
	xattr.xattr.inode = make.make.inode;
	xattr.xattr.key = bytes_text("user.k");
	xattr.xattr.value = (struct bytes){value, bytes};
	if (bytes)
		OK(host_step(host, &xattr));
	OK(host_step(host, &(struct event){.kind = EV_CUT}));
}

static void upload(void)
{
	OK(bucket_log_upload(uploader));
	assert_false(bucket_log_pending(uploader));
}

/* Leave that many objects, each too large to be merged with the next. */
static void upload_objects(unsigned count)
{
	for (size_t bytes = VALUE_BYTES; count--; bytes /= 4) {
		change(bytes);
		upload();
	}
}

static uint64_t requests(unsigned calls)
{
	return fake_objects_requests(bucket, calls);
}

static size_t count_objects(void)
{
	return fake_objects_count(bucket, "log/0");
}

static const char *object_name(size_t n)
{
	static char name[OBJECTS_NAME_MAX];

	assert_true(fake_objects_name(bucket, "log/0", n, name));
	return name;
}

static struct hash digest_of(struct host *h)
{
	struct hash digest;

	host_lock(h);
	OK(view_digest(node_view(host_node(h)), &digest));
	host_unlock(h);
	return digest;
}

struct recovered {
	struct recovery_found found;
	enum err admitted;
	uint64_t missing;
	struct hash digest;
	uint64_t versions;
};

static struct recovered recover(void)
{
	auto_fd spool = memfd_create("spool", MFD_CLOEXEC);
	const struct recovery_fetch_config c = {
		.objects = objects, .folder = folder, .key = &key, .spool_fd = spool};
	struct recovery_fetch *fetch = recovery_fetch_new(&c);
	struct recovered r = {.missing = 0};
	struct host *h;

	OK(recovery_fetch_download(fetch, &r.found));
	r.admitted = recovery_fetch_admit(fetch, &new_device.pub, new_config.device_name);
	recovery_fetch_free(fetch);
	if (r.admitted)
		return r;
	paths_remove(new_store);
	OK(host_prepare(new_store, &new_device, &folder, "new"));
	OK(recovery_build_store(&new_config, spool, &r.missing));
	OK(host_open(&new_config, &h));
	r.digest = digest_of(h);
	r.versions = floorfix_versions(h);
	host_close(h);
	return r;
}

static struct hash recover_all(void)
{
	const struct recovered r = recover();

	OK(r.admitted);
	assert_int_equal(r.found.damaged + r.found.gaps + r.missing, 0);
	assert_string_equal(r.found.folder_name, "secret-folder");
	return r.digest;
}

static void assert_recoverable(void)
{
	const struct hash expected = digest_of(host), found = recover_all();

	assert_memory_equal(&found, &expected, sizeof(found));
}

static void run(const char *script)
{
	const pid_t pid = fork();
	int status;

	if (pid == 0) {
		if (chdir(top) == 0)
			(void)execlp("sh", "sh", "-c", script, (char *)NULL);
		_exit(1);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

static void back_up(void)
{
	close_store();
	run("rm -rf backup && cp -a store backup");
	open_store(&config);
}

/* The directory keeps its inode, so the store does not notice. */
static void restore_backup(void)
{
	close_store();
	run("rm -rf store/* && cp -a backup/. store");
	open_store(&config);
}

static struct node_counts counts(void)
{
	struct node_counts c;

	host_lock(host);
	node_counts(host_node(host), &c);
	host_unlock(host);
	return c;
}

/* ---- uploading ---- */

static void test_an_upload_is_one_put_and_shows_no_names(void **state)
{
	(void)state;
	assert_true(bucket_log_pending(uploader));
	assert_int_equal(requests(FAKE_ALL), 0);
	upload();
	const uint64_t before = requests(FAKE_ALL & ~FAKE_REMOVE);

	upload();
	assert_int_equal(requests(FAKE_ALL & ~FAKE_REMOVE), before);
	change(10);
	assert_true(bucket_log_pending(uploader));
	upload();
	assert_int_equal(requests(FAKE_ALL & ~FAKE_REMOVE), before + 1);
	assert_true(files_is_synced(host_files(host), files_journal_end(host_files(host))));
	assert_false(fake_objects_contain(bucket, bytes_text("secret")));
	assert_false(fake_objects_contain(bucket, BYTES_OF(folder.b)));
	assert_false(fake_objects_contain(bucket, BYTES_OF(device.pub.b)));
	assert_recoverable();
}

static void test_small_objects_are_merged(void **state)
{
	enum { UPLOADS = 300 };

	(void)state;
	for (unsigned k = 1; k <= UPLOADS; k++) {
		change(rng_below(&rng, 500));
		upload();
		assert_in_range(count_objects(), 1, 34 - __builtin_clz(k));
	}
	assert_int_equal(requests(FAKE_PUT), UPLOADS + 1); /* and log/keys */
	assert_in_range(requests(FAKE_ALL), UPLOADS, 2 * UPLOADS);
	assert_recoverable();
}

static void test_a_large_log_is_cut_into_full_objects(void **state)
{
	struct log_objects list = {0};
	struct log_retention retention;

	(void)state;
	upload_objects(3);
	for (unsigned k = 0; k < 2 * FULL_BYTES / VALUE_BYTES + 10; k++)
		change(VALUE_BYTES);
	upload();
	OK(log_objects_list(objects, &list, &retention));
	assert_int_equal(list.count, 3);
	assert_in_range(list.at[0].size, FULL_BYTES, FULL_BYTES + 4 * VALUE_BYTES);
	assert_in_range(list.at[1].size, FULL_BYTES, FULL_BYTES + 4 * VALUE_BYTES);
	log_objects_fini(&list);
	assert_recoverable();
}

static void test_compaction_and_a_new_index_upload_nothing(void **state)
{
	uint64_t freed;

	(void)state;
	for (unsigned round = 0; round < 3; round++) {
		upload_objects(3);
		const uint64_t before = requests(FAKE_ALL);

		OK(hostjournal_compact(host, &freed));
		close_store();
		OK(host_forget_index(store));
		open_store(&config);
		upload();
		assert_int_equal(requests(FAKE_ALL), before + START_REQUESTS);
	}
	change(VALUE_BYTES);
	OK(hostjournal_compact(host, &freed));
	upload();
	assert_recoverable();
}

/* Fail a request of an upload that merges three objects.  Returns false if it has fewer. */
static bool fail_nth(uint64_t n, enum fake_when when, bool is_killed)
{
	OK(bucket_log_erase(uploader));
	upload();
	upload_objects(2);
	const struct hash before = digest_of(host);

	for (size_t bytes = fake_objects_bytes(bucket, "log/"); bytes;
	     bytes -= MIN(bytes, VALUE_BYTES))
		change(VALUE_BYTES);
	const struct hash after = digest_of(host);

	restart_log();
	fake_objects_fail_nth(bucket, FAKE_ALL, n, when, ERR_UNREACHABLE);
	const enum err e = bucket_log_upload(uploader);

	if (!fake_objects_has_failed(bucket)) {
		fake_objects_fail_nth(bucket, FAKE_ALL, 0, when, ERR_OK);
		return false;
	}
	assert_int_equal(e, ERR_UNREACHABLE);
	assert_true(bucket_log_pending(uploader));
	assert_false(bucket_log_failed_locally(uploader));
	const struct hash found = recover_all();

	assert_true(!memcmp(&found, &before, sizeof(found)) ||
		    !memcmp(&found, &after, sizeof(found)));
	if (is_killed)
		restart_log();
	change(0);
	upload();
	assert_in_range(count_objects(), 1, 2);
	assert_recoverable();
	return true;
}

static void test_every_request_may_fail(void **state)
{
	for (unsigned variant = 0; variant < 4; variant++) {
		uint64_t n = 0;

		do {
			(void)tear_down(state);
			(void)set_up(state);
		} while (fail_nth(++n, variant & 1 ? FAKE_AFTER : FAKE_BEFORE, variant & 2));
		assert_true(n > 4);
	}
}

static void test_verify_repairs_and_erase_deletes(void **state)
{
	uint64_t repaired = 0;

	(void)state;
	upload_objects(4);
	assert_int_equal(count_objects(), 4);
	OK(bucket_log_verify(uploader, &repaired));
	assert_int_equal(repaired, 0);
	fake_objects_corrupt(bucket, object_name(0), 100);
	fake_objects_truncate(bucket, object_name(1), 100);
	fake_objects_lose(bucket, object_name(2));
	OK(bucket_log_verify(uploader, &repaired));
	assert_int_equal(repaired, 3);
	assert_recoverable();
	fake_objects_lose(bucket, object_name(1));
	restart_log();
	upload();
	assert_recoverable();
	OK(bucket_log_erase(uploader));
	assert_int_equal(fake_objects_count(bucket, ""), 0);
	upload();
	assert_recoverable();
}

static void test_the_retention_time_is_stated(void **state)
{
	(void)state;
	for (int64_t days = 400; days > 0; days -= 200) {
		host_set_policy(host, &(struct host_policy){.keep_ms = days * (int64_t)VALUES_DAY});
		assert_true(bucket_log_pending(uploader));
		upload();
		assert_int_equal(recover().found.retention_days, days);
	}
}

/* ---- other writers of the log ---- */

static void test_an_old_backup_gets_the_newer_changes(void **state)
{
	(void)state;
	upload_objects(1);
	back_up();
	upload_objects(3);
	const struct hash newer = digest_of(host);

	restore_backup();
	OK(bucket_log_adopt(uploader));
	const struct hash adopted = digest_of(host);

	assert_memory_equal(&adopted, &newer, sizeof(newer));
	change(10);
	upload();
	assert_recoverable();
}

static void test_both_branches_of_a_fork_are_kept(void **state)
{
	struct node_fork fork;

	(void)state;
	upload_objects(1);
	back_up();
	upload_objects(3);
	restore_backup();
	change(10);
	change(10);
	upload();
	host_lock(host);
	assert_int_equal(node_forks(host_node(host), &fork, 1), 1);
	host_unlock(host);
	assert_int_equal(counts().bundles, 1 + 3 + 2);
	assert_recoverable();
	const uint64_t before = requests(FAKE_ALL);

	restart_log();
	upload();
	assert_int_equal(requests(FAKE_ALL),
			 before + START_REQUESTS); /* no stray is left to read */
}

/* Returns false if the new owner's first upload has fewer requests. */
static bool take_over_failing(uint64_t n)
{
	upload_objects(3);
	assert_recoverable();
	change(10); /* after the new device has read the log */
	upload();
	const struct hash expected = digest_of(host);

	close_store();
	run("rm -rf store && mv new store");
	const struct host_config c = {.store = store, .device = &new_device, .device_name = "new"};

	open_store(&c);
	fake_objects_fail_nth(bucket, FAKE_ALL, n, FAKE_AFTER, ERR_UNREACHABLE);
	const bool has_failed = bucket_log_upload(uploader) != ERR_OK;

	fake_objects_fail_nth(bucket, FAKE_ALL, 0, FAKE_AFTER, ERR_OK);
	const struct hash found = recover_all();

	assert_memory_equal(&found, &expected, sizeof(found));
	upload();
	assert_int_equal(count_objects(), 1);
	assert_recoverable();
	return has_failed;
}

static void test_a_new_owner_replaces_the_log_without_a_gap(void **state)
{
	uint64_t n = 1;

	for (; take_over_failing(n); n++) {
		(void)tear_down(state);
		(void)set_up(state);
	}
	assert_true(n > 8);
}

/* ---- truncated logs ---- */

/* Write a version of one file. */
static void save(const char *text)
{
	struct event make = {.kind = EV_MAKE}, open = {.kind = EV_OPEN}, write = {.kind = EV_WRITE};
	struct shown file;

	make.make.dir = INODE_ROOT;
	make.make.name = bytes_text("file");
	make.make.what = (struct make){.type = TYPE_FILE, .mode = 0644};
	(void)!host_step(host, &make);
	host_lock(host);
	OK(view_lookup(node_view(host_node(host)), INODE_ROOT, make.make.name, &file));
	host_unlock(host);
	open.open.inode = file.id;
	open.open.write = true;
	OK(host_step(host, &open));
	OK(host_data(host, bytes_text(text), &write));
	write.write.file = open.open.file;
	OK(host_step(host, &write));
	OK(host_release(host, open.open.file, true));
	assert_true(host_settle(host, 60000));
}

/* Leave a large log, a small tree, and a version that only the history has. */
static void churn(void)
{
	struct event xattr = {.kind = EV_XATTR};
	static uint8_t value[VALUE_BYTES];

	xattr.xattr.inode = INODE_ROOT;
	xattr.xattr.key = bytes_text("user.k");
	for (size_t bytes = VALUE_BYTES; bytes > 100; bytes /= 8) {
		rng_bytes(&rng, value, bytes);
		xattr.xattr.value = (struct bytes){value, bytes};
		OK(host_step(host, &xattr));
		save(bytes == VALUE_BYTES ? "secret-version" : "a later version");
		upload();
	}
}

static void assert_history_is_recoverable(void)
{
	const struct hash expected = digest_of(host);
	const struct recovered r = recover();

	OK(r.admitted);
	assert_int_equal(r.found.damaged + r.found.gaps + r.missing, 0);
	assert_memory_equal(&r.digest, &expected, sizeof(expected));
	assert_int_equal(r.versions, floorfix_versions(host));
}

static void test_the_log_shrinks_with_a_truncation(void **state)
{
	uint64_t freed;

	(void)state;
	for (unsigned round = 0; round < 2; round++) {
		churn();
		assert_true(fake_objects_bytes(bucket, "log/") > VALUE_BYTES);
		assert_true(floorfix_truncate(host, 0));
		assert_true(bucket_log_pending(uploader));
		change(10);
		upload();
		assert_in_range(fake_objects_bytes(bucket, "log/"), 1, VALUE_BYTES / 8);
		assert_false(fake_objects_contain(bucket, bytes_text("secret")));
		assert_history_is_recoverable();
		const uint64_t before = requests(FAKE_ALL);

		OK(hostjournal_compact(host, &freed));
		close_store();
		OK(host_forget_index(store));
		open_store(&config);
		upload();
		assert_int_equal(requests(FAKE_ALL), before + START_REQUESTS);
	}
}

/* Returns false if the upload after a truncation has fewer requests. */
static bool truncate_failing(uint64_t n, bool is_killed)
{
	churn();
	assert_true(floorfix_truncate(host, 0));
	churn();
	assert_true(floorfix_truncate(host, 0));
	if (is_killed)
		restart_log();
	fake_objects_fail_nth(bucket, FAKE_ALL, n, n % 2 ? FAKE_AFTER : FAKE_BEFORE,
			      ERR_UNREACHABLE);
	const bool has_failed = bucket_log_upload(uploader) != ERR_OK;

	fake_objects_fail_nth(bucket, FAKE_ALL, 0, FAKE_AFTER, ERR_OK);
	assert_history_is_recoverable();
	upload();
	assert_int_equal(count_objects(), 1);
	assert_history_is_recoverable();
	return has_failed;
}

static void test_every_request_may_fail_after_a_truncation(void **state)
{
	for (unsigned is_killed = 0; is_killed < 2; is_killed++) {
		uint64_t n = 0;

		do {
			(void)tear_down(state);
			(void)set_up(state);
		} while (truncate_failing(++n, is_killed));
		assert_true(n > 3);
	}
}

static void test_an_old_backup_loads_the_checkpoint_of_the_bucket(void **state)
{
	(void)state;
	upload_objects(1);
	back_up();
	churn();
	assert_true(floorfix_truncate(host, 0));
	upload_objects(2);
	const struct hash newer = digest_of(host);
	const uint64_t versions = floorfix_versions(host), floor = floorfix_number(host);

	restore_backup();
	upload();
	const struct hash adopted = digest_of(host);

	assert_memory_equal(&adopted, &newer, sizeof(newer));
	assert_int_equal(floorfix_versions(host), versions);
	assert_int_equal(floorfix_number(host), floor);
	assert_int_equal(count_objects(), 1);
	change(10);
	upload();
	assert_history_is_recoverable();
}

static bool has_partial_checkpoint(void)
{
	const struct checkpoint *c;
	bool has = false;

	host_lock(host);
	for (size_t k = 0; (c = checkpoints_at(host_node(host)->checkpoints, k)); k++)
		has |= c->stored > 0 && c->stored < c->parts;
	host_unlock(host);
	return has;
}

/* Its parts would survive a purge, and there is no retry if the bucket is unset. */
static void test_a_failed_import_leaves_no_partial_checkpoint(void **state)
{
	(void)state;
	back_up();
	for (size_t bytes = 0; bytes < FULL_BYTES + FULL_BYTES / 8; bytes += VALUE_BYTES)
		change(VALUE_BYTES);
	assert_true(floorfix_truncate(host, 0));
	upload();
	assert_int_equal(count_objects(), 2);
	const struct hash newer = digest_of(host);

	restore_backup();
	/* Each object is read once to find the checkpoint, and once for its parts. */
	fake_objects_fail_nth(bucket, FAKE_GET, 4, FAKE_BEFORE, ERR_UNREACHABLE);
	assert_int_equal(bucket_log_upload(uploader), ERR_UNREACHABLE);
	for (int k = 0; k < 10; k++)
		OK(host_step(host, &(struct event){.kind = EV_TICK}));
	assert_false(has_partial_checkpoint());
	upload();
	const struct hash adopted = digest_of(host);

	assert_memory_equal(&adopted, &newer, sizeof(newer));
}

/* Let the recovered device publish a directory, and upload it.  Returns the hash of its bundle. */
static struct hash publish_on_new_device(void)
{
	close_store();
	open_store(&new_config);
	change(10);
	upload();
	host_lock(host);
	const struct log *log = host_node(host)->log;
	const struct hash bundle = log_find(log, log_current(log))->last;

	host_unlock(host);
	close_store();
	open_store(&config);
	return bundle;
}

static bool has_bundle(const struct hash *bundle)
{
	struct log_objects list = {0};
	struct log_retention retention;
	auto_wr entries = {0};
	struct bucket_entry entry;
	struct hash hash;
	bool has = false;

	OK(log_objects_list(objects, &list, &retention));
	for (uint32_t k = 0; k < list.count; k++) {
		OK(log_objects_read(objects, &folder, &list.at[k], &entries));
		for (struct rd r = rd_of(wr_view(&entries));
		     bucket_format_next_entry(&r, &entry);) {
			if (entry.kind != BUCKET_ENTRY_BUNDLE)
				continue;
			bundle_hash(entry.body, &hash);
			has |= memcmp(&hash, bundle, sizeof(hash)) == 0;
		}
	}
	log_objects_fini(&list);
	return has;
}

struct branches {
	struct hash twin, next; /* within the floor */
	struct hash quarantined; /* has the number of twin */
};

static struct branches truncate_beside_a_fork(void)
{
	upload_objects(1);
	assert_recoverable();
	publish_on_new_device();
	run("rm -rf backup && cp -a new backup");
	const struct hash twin = publish_on_new_device(), next = publish_on_new_device();

	upload();
	change_member(MEMBER_REMOVE, &new_device.pub);
	assert_true(has_bundle(&twin) && has_bundle(&next));
	OK(bucket_log_erase(uploader)); /* so that the restored device learns nothing */
	run("rm -rf new/* && cp -a backup/. new");
	const struct hash quarantined = publish_on_new_device();

	upload();
	assert_true(floorfix_truncate(host, 0));
	return (struct branches){twin, next, quarantined};
}

static void test_a_truncation_drops_a_branch_beside_a_quarantined_one(void **state)
{
	(void)state;
	const struct branches b = truncate_beside_a_fork();
	const uint64_t floor = floorfix_number(host);

	change(10);
	assert_true(floorfix_truncate(host, FLOORFIX_NEVER));
	assert_true(floor > 0 && floorfix_number(host) == floor && import_base(host) > floor);
	upload();
	assert_false(has_bundle(&b.twin) || has_bundle(&b.next));
	assert_true(has_bundle(&b.quarantined));
	assert_recoverable();
}

static void set_rebuild_due(bool is_due)
{
	host_lock(host);
	host_node(host)->log->partial = is_due;
	host_unlock(host);
}

static void test_an_erasure_drops_a_branch_that_was_uploaded_before_a_rebuild(void **state)
{
	(void)state;
	const struct branches b = truncate_beside_a_fork();

	set_rebuild_due(true);
	upload();
	assert_true(has_bundle(&b.twin));
	set_rebuild_due(false);
	OK(bucket_log_adopt(uploader));
	upload();
	assert_false(has_bundle(&b.twin) || has_bundle(&b.next));
	assert_true(has_bundle(&b.quarantined));
	assert_recoverable();
}

/* ---- recovery ---- */

static void test_all_keys_are_recovered_after_rotations(void **state)
{
	struct sign_pair lost;

	(void)state;
	for (uint8_t k = 10; k < 14; k++) {
		sample_device(&lost, k);
		change_member(MEMBER_ADD, &lost.pub);
		change_member(MEMBER_REMOVE, &lost.pub);
		change(10);
	}
	upload();
	assert_recoverable();
}

static void test_a_revoked_or_unknown_key_is_refused(void **state)
{
	(void)state;
	change_member(MEMBER_REMOVE, &key.pub);
	upload();
	assert_int_equal(recover().admitted, ERR_REFUSED);
	sample_device(&key, 9);
	assert_int_equal(recover().admitted, ERR_NOENT);
}

static void test_damage_and_gaps_are_reported(void **state)
{
	(void)state;
	upload_objects(1);
	const struct hash first = digest_of(host);

	change(5000);
	upload();
	change(10);
	upload();
	fake_objects_corrupt(bucket, object_name(1), 100);
	struct recovered r = recover();

	assert_int_equal(r.found.damaged, 1);
	assert_int_equal(r.missing, 1);
	assert_memory_equal(&r.digest, &first, sizeof(first));
	fake_objects_lose(bucket, object_name(1));
	r = recover();
	assert_int_equal(r.found.gaps, 1);
	assert_int_equal(r.missing, 1);
}

/* Anybody who knows the folder id can write a valid object, but cannot sign its entries. */
static void test_forged_entries_are_refused_and_not_deleted(void **state)
{
	struct log_objects list = {0};
	struct log_retention retention;
	struct wr entries = {0};
	struct bucket_entry entry;
	unsigned forged = 0;

	(void)state;
	change(10);
	upload();
	OK(log_objects_list(objects, &list, &retention));
	OK(log_objects_read(objects, &folder, &list.at[0], &entries));
	for (struct rd r = rd_of(wr_view(&entries)); bucket_format_next_entry(&r, &entry);) {
		if (entry.kind == BUCKET_ENTRY_DATE)
			continue;
		entries.at[r.at - entries.at - 1] ^= 1; /* in the signature */
		forged++;
	}
	bucket_format_log_digest(&folder, wr_view(&entries), &list.at[0].id);
	OK(log_objects_write(objects, &folder, &list.at[0].id, wr_view(&entries)));
	const struct hash expected = digest_of(host);
	const struct recovered r = recover();

	assert_int_equal(r.missing, forged);
	assert_memory_equal(&r.digest, &expected, sizeof(expected));
	restart_log();
	upload();
	assert_int_equal(count_objects(), 2);
	assert_int_equal(counts().bundles, 1);
	wr_fini(&entries);
	log_objects_fini(&list);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_an_upload_is_one_put_and_shows_no_names),
		TEST(test_small_objects_are_merged),
		TEST(test_a_large_log_is_cut_into_full_objects),
		TEST(test_compaction_and_a_new_index_upload_nothing),
		TEST(test_every_request_may_fail),
		TEST(test_verify_repairs_and_erase_deletes),
		TEST(test_the_retention_time_is_stated),
		TEST(test_an_old_backup_gets_the_newer_changes),
		TEST(test_both_branches_of_a_fork_are_kept),
		TEST(test_a_new_owner_replaces_the_log_without_a_gap),
		TEST(test_the_log_shrinks_with_a_truncation),
		TEST(test_every_request_may_fail_after_a_truncation),
		TEST(test_an_old_backup_loads_the_checkpoint_of_the_bucket),
		TEST(test_a_failed_import_leaves_no_partial_checkpoint),
		TEST(test_a_truncation_drops_a_branch_beside_a_quarantined_one),
		TEST(test_an_erasure_drops_a_branch_that_was_uploaded_before_a_rebuild),
		TEST(test_all_keys_are_recovered_after_rotations),
		TEST(test_a_revoked_or_unknown_key_is_refused),
		TEST(test_damage_and_gaps_are_reported),
		TEST(test_forged_entries_are_refused_and_not_deleted),
	};

	rand_init();
	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
