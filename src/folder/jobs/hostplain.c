// SPDX-License-Identifier: MIT
/*
 * hostplain.c - plain files in the host of ignored files: see hostplain.h
 *
 * A passphrase promises that a thief cannot read the stored contents.  While the device key has
 * one, no plain file is made, and those from before are moved into encrypted blocks.
 */
#include "folder/jobs/hostplain.h"
#include "folder/admission.h"
#include "folder/host_impl.h"
#include "replica/content/extents.h"

#define ENCRYPT_RETRY_USEC (300 * UINT64_C(1000000))

static void lock(void *host)
{
	host_lock(host);
}

static void unlock(void *host)
{
	host_unlock(host);
}

static bool must_encrypt(const struct host *h)
{
	return h->c.has_passphrase && h->c.has_passphrase(h->c.has_passphrase_arg);
}

/* A full disk may have kept the store at a version whose programs know no plain files. */
static bool is_allowed(void *host)
{
	const struct host *h = host;

	return h->c.is_private && files_local(h->files)->version == STORE_VERSION &&
	       !must_encrypt(h);
}

static enum err step(void *host, struct event *ev)
{
	struct host *h = host;
	struct actions a;

	if (ev->kind == EV_WRITE && ev->write.addr == EXTENTS_ZERO)
		hoststep_expect_writes(h, 1); /* as host_data() */
	const enum err e = host_begin(h, ev, &a);

	host_end(h, &a);
	return e;
}

static enum err append(void *host, struct bytes payload)
{
	struct host *h = host;
	uint64_t at;
	const enum err e =
		h->dead ? fail(ERR_IO) : admission_check(h->files, h->index, EV_WRITE, payload.len);

	return e ? e : files_journal_append(h->files, payload, &at);
}

static enum err read_exactly(void *host, uint64_t file, uint64_t off, uint32_t len, uint8_t *to)
{
	uint32_t done = 0;
	const enum err e = host_read(host, file, off, len, 0, false, to, &done);

	return !e && done != len ? fail(ERR_DAMAGED) : e;
}

static enum err write_blocks(void *host, struct bytes data, struct event *ev)
{
	const enum err e = host_data(host, data, ev);

	return e ? e : step(host, ev);
}

static enum err room(void *host, struct inode_id inode, size_t len)
{
	return host_room(host, inode, len);
}

/* fsck and export are given only a path.  They must notice if the whole directory is lost. */
static bool holds_ignored_files(struct host *h)
{
	return h->c.is_private || plaindir_exists(files_plain(h->files)) ||
	       (h->looking && strcmp(files_local(h->files)->name, FILES_PRIVATE) == 0);
}

enum err hostplain_start(struct host *h)
{
	if (!holds_ignored_files(h))
		return ERR_OK;
	struct plain *plain = plain_new(&(struct plain_config){.files = h->files,
							       .node = h->node,
							       .arg = h,
							       .lock = lock,
							       .unlock = unlock,
							       .is_allowed = is_allowed,
							       .step = step,
							       .append = append,
							       .read = read_exactly,
							       .write = write_blocks,
							       .room = room});

	if (!plain)
		return fail(ERR_NOMEM);
	h->plain = plain;
	if (!h->looking)
		plain_sweep(plain);
	return ERR_OK;
}

static bool is_encryption_due(struct host *h)
{
	return plaindir_next(files_plain(h->files), &(struct plain_id){0}) && must_encrypt(h);
}

static enum err remove_discarded(struct host *h)
{
	host_unlock(h);
	const enum err e =
		files_sync(h->files); /* it removes discarded files, and logs its failures */

	host_lock(h);
	return e;
}

static enum err encrypt_all(struct host *h)
{
	host_unlock(h);
	const enum err e = is_encryption_due(h) ? plain_encrypt_all(h->plain) : ERR_OK;

	if (e && e != ERR_CANCELED)
		report(REPORT_WARN,
		       "%s: cannot encrypt some large ignored files, so the passphrase does not "
		       "protect them yet: %s. %s",
		       h->store, err_text(e),
		       e == ERR_NOSPC ? "Free some space on that disk."
				      : "Check the store with peerfs fsck.");
	host_lock(h);
	(void)remove_discarded(h);
	return e;
}

const struct job_kind hostplain_discard_job = {.run = remove_discarded};
const struct job_kind hostplain_encrypt_job = {.run = encrypt_all,
					       .retry_usec = ENCRYPT_RETRY_USEC};

void hostplain_look(struct host *h)
{
	if (!h->plain)
		return;
	const bool encrypts = is_encryption_due(h),
		   discards = plaindir_has_discarded(files_plain(h->files));

	host_lock(h);
	if (encrypts)
		jobs_start(h->jobs, JOB_ENCRYPT);
	if (discards && !jobs_get(h->jobs, JOB_ENCRYPT)->is_running)
		jobs_start(h->jobs, JOB_DISCARD);
	host_unlock(h);
}
