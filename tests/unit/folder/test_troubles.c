// SPDX-License-Identifier: MIT
/*
 * test_troubles.c - whatever fails under a store, what was acknowledged is there afterwards
 *
 * A short workload runs in a process of its own and ends as killed, with the n-th write, sync or
 * allocation failing, for every n, with room for every number of bytes, and on real disks of every
 * size.  Then bits are flipped, one at a
 * time, anywhere in a store: a start says so, or a file does, and nothing else is shown than was
 * there.  With PEERFS_FULL=1 every n and size, and a bit of every byte (of the index: of
 * every tenth); else some of them.
 */
#include "base/rng.h"
#include "crashfix.h"
#include "folder/host_impl.h"
#include "folder/inbox.h"
#include "replica/node_impl.h"
#include <fcntl.h>
#include <glob.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define SHOWN_MAX 4096

static const enum operation workload[] = {DO_CREATE, DO_WRITE,    DO_FSYNC,  DO_RENAME,
					  DO_CLOSE,  DO_MKDIR,    DO_WRITE,  DO_LINK,
					  DO_CLOSE,  DO_TRUNCATE, DO_UNLINK, DO_FSYNC};
#define STEPS ARRAY_LEN(workload)

static struct trial { /* shared by the processes of a trial */
	char shown[STEPS + 1][SHOWN_MAX]; /* before the first operation, and after each */
	char now[SHOWN_MAX];
	unsigned done; /* so many succeeded, one after another */
	enum err err; /* of the next one */
	bool failed; /* what was to fail did */
} *clean, *notes;
static struct rng rng;
static bool full;
static char sound[SHOWN_MAX]; /* before a bit was flipped */

/* ---- processes ---- */

static struct trial *shared(void)
{
	void *p = mmap(NULL, sizeof(*notes), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
		       0);

	assert_true(p != MAP_FAILED);
	return p;
}

/* Run it in a process that then ends as if killed; its exit status. */
static int apart(int (*what)(void))
{
	int status;

	(void)fflush(NULL);
	pid_t pid = fork();
	if (pid == 0) {
		(void)signal(SIGSEGV, SIG_DFL); /* cmocka has handlers */
		(void)signal(SIGBUS, SIG_DFL);
		(void)signal(SIGFPE, SIG_DFL);
		(void)alarm(300);
		_exit(what());
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	return status;
}

/* ---- the n-th call fails ---- */

static enum witness_failure what_fails;
static uint64_t fails_at;

static int work(void)
{
	struct program p = {.h = NULL};

	witness_fail(what_fails, fails_at);
	if (what_fails == FAIL_ROOM)
		crashfix_patience_ms = 100; /* for a version that finds none */
	notes->done = 0;
	notes->err = crashfix_open(&p.h);
	for (unsigned k = 0; !notes->err && k < STEPS; k++) {
		notes->err = crashfix_do(&p, workload[k]);
		notes->done += !notes->err;
		if (!what_fails)
			crashfix_show(p.h, notes->shown[k + 1], SHOWN_MAX);
	}
	notes->failed = witness_failed();
	return 0;
}

static int look(void)
{
	struct host *h;

	notes->err = crashfix_open(&h);
	if (notes->err)
		return 1;
	crashfix_show(h, notes->now, SHOWN_MAX);
	return 0;
}

static int look_unseen(void)
{
	witness_begin(NULL);
	return look();
}

/* What the workload comes to when nothing fails. */
static void play_clean(void)
{
	witness_again();
	what_fails = FAIL_NOTHING;
	assert_int_equal(apart(look), 0);
	memcpy(notes->shown[0], notes->now, SHOWN_MAX);
	assert_int_equal(apart(work), 0);
	assert_int_equal(notes->done, STEPS);
	memcpy(clean, notes, sizeof(*clean));
}

static void check_trial(const char *what)
{
	const unsigned done = notes->done;
	const enum err err = notes->err;
	int status = apart(look);

	/* What failed may have happened, as the disk may have done what it denies. */
	if (status == 0 && (strcmp(notes->now, clean->shown[done]) == 0 ||
			    (done < STEPS && strcmp(notes->now, clean->shown[done + 1]) == 0)))
		return;
	print_error("%s %llu: %u operations, then %s; status %x, start: %s, shows\n%snot\n%s", what,
		    (unsigned long long)fails_at, done, err_text(err), (unsigned)status,
		    err_text(notes->err), notes->now, clean->shown[done]);
	assert_true(false);
}

static void every_failure(enum witness_failure what, const char *name, uint64_t stride)
{
	unsigned tried = 0;

	play_clean();
	for (fails_at = 1;; fails_at += full ? 1 : 1 + rng_below(&rng, stride)) {
		witness_again();
		what_fails = what;
		int status = apart(work);
		if (status)
			print_error("%s %llu: status %x\n", name, (unsigned long long)fails_at,
				    (unsigned)status);
		assert_int_equal(status, 0);
		if (!notes->failed && notes->done == STEPS)
			break;
		check_trial(name);
		tried++;
	}
	print_message("%s: %u of %llu\n", name, tried, (unsigned long long)fails_at);
	assert_true(tried > 0);
}

static void test_failing_writes(void **state)
{
	(void)state;
	every_failure(FAIL_WRITE, "write", 3);
}

static void test_failing_syncs(void **state)
{
	(void)state;
	every_failure(FAIL_SYNC, "sync", 2);
}

static void test_failing_memory(void **state)
{
	(void)state;
	every_failure(FAIL_MEMORY, "allocation", 60);
}

static void test_failing_room(void **state)
{
	(void)state;
	every_failure(FAIL_ROOM, "byte", 600);
}

/* ---- a bit is flipped ---- */

/*
 * Every line that is shown was there before, or says that it cannot be read.  Links are not looked
 * at.  No name is missing without a word.
 */
static bool is_honest(const char *now, const char *was)
{
	char line[512];

	if (!strstr(now, " cannot be "))
		return strcmp(now, was) == 0;
	for (const char *end; (end = strchr(now, '\n')); now = end + 1) {
		(void)snprintf(line, sizeof(line), "%.*s", (int)(end - now + 1), now);
		char *rest = strstr(line, " cannot be ");
		if (!rest)
			rest = strstr(line, ", links");
		if (rest)
			*rest = 0;
		if (!strstr(was, line))
			return false;
	}
	return true;
}

/* Rot in the last frame of a journal looks like a frame that was being written: it is cut off, and
 * told. */
static bool was_before(const char *now)
{
	for (size_t k = 0; k <= STEPS; k++)
		if (strcmp(now, clean->shown[k]) == 0)
			return true;
	return false;
}

static void flip(const char *path, size_t at, unsigned bit)
{
	uint8_t b = 0;
	int fd = open(path, O_RDWR | O_CLOEXEC);

	assert_true(fd >= 0);
	assert_int_equal(pread(fd, &b, 1, (off_t)at), 1);
	b ^= (uint8_t)(1u << bit);
	assert_int_equal(pwrite(fd, &b, 1, (off_t)at), 1);
	(void)close(fd);
}

static void remove_index(void)
{
	char path[300];

	(void)snprintf(path, sizeof(path), "%s/index/data.mdb", crashfix_store());
	assert_int_equal(unlink(path), 0);
}

/* LMDB trusts its pages: rot in the structure of one may end the process, other rot the start.  The
 * next start is without it, and all is there. */
static void every_bit(const char *file, uint64_t stride)
{
	const bool derived = bytes_prefix(bytes_text(file), bytes_text("index/"));
	unsigned tried = 0, refused = 0, ended = 0;
	char path[300];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/%s", crashfix_store(), file);
	witness_again();
	assert_int_equal(stat(path, &st), 0);
	for (size_t at = 0; at < (size_t)st.st_size; at += 1 + rng_below(&rng, !full     ? stride
									       : derived ? 19
											 : 1)) {
		unsigned bit = (unsigned)rng_below(&rng, 8);
		witness_again();
		flip(path, at, bit);
		int status = apart(look);
		if (status && derived) {
			status = apart(look);
			ended++;
		}
		tried++;
		refused += status == 0x100;
		if ((status == 0x100 && !derived) ||
		    (status == 0 && is_honest(notes->now, sound)) ||
		    (status == 0 && strcmp(file, "journal") == 0 && was_before(notes->now)))
			continue;
		print_error("%s, byte %u, bit %u: status %x, shows\n%snot\n%s", file, (unsigned)at,
			    bit, (unsigned)status, notes->now, sound);
		assert_true(false);
	}
	print_message("%s: %u bits, %u starts refused, %u ended\n", file, tried, refused, ended);
}

/* The store as it is now is what the trials begin with. */
static void begin_here(void)
{
	witness_begin(NULL);
	witness_begin(crashfix_store());
	assert_int_equal(apart(look), 0);
	memcpy(sound, notes->now, SHOWN_MAX);
}

static void test_flipped_bits(void **state)
{
	(void)state;
	play_clean();
	witness_again();
	begin_here();
	every_bit("local.db", 10);
	every_bit("packs/00000001", 100);
	every_bit("index/data.mdb", 1000);
	remove_index();
	begin_here();
	every_bit("journal", 100);
}

static int merge_index(void)
{
	struct host *h;

	return crashfix_open(&h) || index_merge(h->index);
}

/* Damage the index's sorted runs, and the file that lists them. */
static void test_flipped_bits_in_runs(void **state)
{
	char pattern[300];
	glob_t runs;

	(void)state;
	witness_again();
	assert_int_equal(apart(merge_index), 0);
	begin_here();
	(void)snprintf(pattern, sizeof(pattern), "%s/index/*.run", crashfix_store());
	assert_int_equal(glob(pattern, 0, NULL, &runs), 0);
	for (size_t k = 0; k < runs.gl_pathc; k++)
		every_bit(runs.gl_pathv[k] + strlen(crashfix_store()) + 1, 100);
	every_bit("index/data.mdb", 4000);
	globfree(&runs);
}

/* Likewise where a killed daemon has left what is not sealed. */
static void test_flipped_bits_unsealed(void **state)
{
	(void)state;
	witness_again();
	what_fails = FAIL_NOTHING;
	assert_int_equal(apart(work), 0);
	begin_here();
	every_bit("journal", 200);
}

static int write_only(void)
{
	struct program p = {.name = "b"};

	return crashfix_open(&p.h) || crashfix_do(&p, DO_CREATE) || crashfix_do(&p, DO_WRITE);
}

static void test_flipped_bits_in_the_data_log(void **state)
{
	(void)state;
	witness_again();
	assert_int_equal(apart(write_only), 0);
	begin_here();
	every_bit("data/00000003", 500);
}

/* ---- the disk is full ---- */

static unsigned free_kib;

/* Leave so much room on the disk. */
static void fill_disk(void)
{
	char path[300];
	struct statvfs sv;

	(void)snprintf(path, sizeof(path), "%s/ballast", crashfix_store());
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	assert_true(fd >= 0 && fstatvfs(fd, &sv) == 0);
	const uint64_t have = (uint64_t)sv.f_bavail * sv.f_frsize, leave = (uint64_t)free_kib << 10;
	if (have > leave)
		assert_int_equal(fallocate(fd, 0, 0, (off_t)(have - leave)), 0);
	(void)close(fd);
}

/* The disk fills up under a store; what does not fit says so, and has changed nothing. */
static int work_until_full(void)
{
	static char before[SHOWN_MAX];
	struct program p = {.h = NULL};

	witness_begin(NULL); /* blocks are reserved in earnest */
	crashfix_patience_ms = 100;
	notes->failed = false;
	if (crashfix_open(&p.h))
		return 1;
	(void)host_trim_data_log(p.h); /* or the first refusal would make room */
	fill_disk();
	crashfix_show(p.h, notes->now, SHOWN_MAX);
	for (unsigned k = 0; k < STEPS; k++) {
		enum err e = crashfix_do(&p, workload[k]);
		memcpy(before, notes->now, SHOWN_MAX);
		crashfix_show(p.h, notes->now, SHOWN_MAX);
		notes->failed |= e == ERR_NOSPC;
		if (e == ERR_NOSPC && workload[k] != DO_UNLINK && strcmp(before, notes->now) == 0)
			continue;
		if (!e || e == ERR_NOENT || e == ERR_EXIST || e == ERR_AGAIN)
			continue;
		print_error("%s: %s\n%sthen\n%s", crashfix_names[workload[k]], err_text(e), before,
			    notes->now);
		return 2;
	}
	return 0;
}

/* Killed then, it starts again, on the full disk and where there is room. */
static bool full_at(void)
{
	assert_int_equal(mount("tmpfs", crashfix_store(), "tmpfs", 0, "size=16m"), 0);
	witness_again();
	int status = apart(work_until_full);
	const bool failed = notes->failed;
	memcpy(sound, notes->now, SHOWN_MAX);
	for (int more = 0; more < 2 && !status; more++) {
		status = apart(look_unseen) || strcmp(sound, notes->now) != 0;
		if (status)
			print_error("start %d: %s, shows\n%snot\n%s", more, err_text(notes->err),
				    notes->now, sound);
		assert_int_equal(mount("tmpfs", crashfix_store(), "tmpfs", MS_REMOUNT, "size=64m"),
				 0);
	}
	if (status)
		print_error("%u KiB were free\n", free_kib);
	assert_int_equal(status, 0);
	assert_int_equal(umount(crashfix_store()), 0);
	return failed;
}

static void test_full_disks(void **state)
{
	unsigned tried = 0, failed = 0;

	(void)state;
	if (unshare(CLONE_NEWNS) < 0 || mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
		skip();
	for (free_kib = 0; free_kib < 200;
	     free_kib += full ? 4 : 4 * (unsigned)(1 + rng_below(&rng, 8))) {
		failed += full_at();
		tried++;
	}
	print_message("%u disks, too small were %u\n", tried, failed);
	assert_true(failed);
}

/* Receive a bundle of a log that is larger than the journal's margin. */
static struct inbox_told receive_large_bundle(struct host *h, const struct log_inc *of,
					      uint64_t seq)
{
	static const uint8_t plain[3 << 20], nonce[SEAL_NONCE];
	const struct seal_keys unknown = {.epoch = 99};
	struct bundle_head head = {.folder = *host_folder(h),
				   .device = of->device,
				   .nonce = of->nonce,
				   .inc = of->inc,
				   .seq = seq,
				   .prev = seq > 1 ? of->last : (struct hash){{0}},
				   .epoch = unknown.epoch};
	auto_wr body = {0}, message = {0};

	seal_piece(&body, &unknown, &head.folder, SEAL_BUNDLE, 0, sizeof(plain), BYTES_OF(plain),
		   nonce);
	head.body = wr_view(&body);
	wr_u8(&message, WIRE_BUNDLE);
	bundle_encode(&message, &head);
	host_lock(h);
	bundle_sign(&message, 1, &host_node(h)->config.device);
	host_unlock(h);
	return inbox_message(h, 1, wr_view(&message));
}

static int refuse_bundles(void)
{
	struct program p = {.h = NULL};

	witness_begin(NULL);
	if (crashfix_open(&p.h) || crashfix_do(&p, DO_MKDIR) || !host_settle(p.h, 60000))
		return 1;
	host_lock(p.h);
	const struct log *log = host_node(p.h)->log;
	const struct log_inc own = *log_find(log, log_current(log));

	host_unlock(p.h);
	inbox_up(p.h, &(struct link_up){.session = 1, .who = {{1}}, .dialled = true}, false);
	free_kib = 0;
	fill_disk();
	const struct inbox_told next = receive_large_bundle(p.h, &own, own.seq + 1);
	const struct inbox_told other = receive_large_bundle(p.h, &own, own.seq);

	return next.no_space && !next.is_other_branch && other.is_other_branch ? 0 : 2;
}

/* A peer repeats other bundles, but sends this one again only in a new session. */
static void test_a_refused_branch_is_recognized(void **state)
{
	(void)state;
	if (unshare(CLONE_NEWNS) < 0 || mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
		skip();
	assert_int_equal(mount("tmpfs", crashfix_store(), "tmpfs", 0, "size=16m"), 0);
	witness_again();
	const int status = apart(refuse_bundles);

	assert_int_equal(umount(crashfix_store()), 0);
	assert_int_equal(status, 0);
}

/* Give the store the version that a start on a full disk leaves, and create a file. */
static int create_in_older_store(void)
{
	struct program p = {.name = "b"};

	if (crashfix_open(&p.h))
		return 1;
	struct local_db older = *files_local(p.h->files);

	older.version = 1;
	return files_set_local(p.h->files, &older) || crashfix_do(&p, DO_CREATE) ||
	       files_local(p.h->files)->version != STORE_VERSION;
}

static void test_draft_raises_the_version(void **state)
{
	(void)state;
	witness_again();
	assert_int_equal(apart(create_in_older_store), 0);
}

static int setup(void **state)
{
	(void)state;
	full = getenv("PEERFS_FULL") != NULL;
	rng_init_number(&rng, getenv("SEED") ? strtoull(getenv("SEED"), NULL, 10) : 1);
	clean = shared();
	notes = shared();
	crashfix_make();
	witness_begin(crashfix_store());
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	witness_begin(NULL);
	crashfix_remove();
	return 0;
}

int main(void)
{
	/* the last ones begin with stores of their own */
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_failing_writes),
		cmocka_unit_test(test_failing_syncs),
		cmocka_unit_test(test_failing_memory),
		cmocka_unit_test(test_failing_room),
		cmocka_unit_test(test_draft_raises_the_version),
		cmocka_unit_test(test_full_disks),
		cmocka_unit_test(test_a_refused_branch_is_recognized),
		cmocka_unit_test(test_flipped_bits),
		cmocka_unit_test(test_flipped_bits_unsealed),
		cmocka_unit_test(test_flipped_bits_in_the_data_log),
		cmocka_unit_test(test_flipped_bits_in_runs),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
