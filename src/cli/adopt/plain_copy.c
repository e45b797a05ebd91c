// SPDX-License-Identifier: MIT
/* plain_copy.c - copy a mounted folder into a plain directory: the reverse of an adoption */
#include "cli/adopt/plain_copy.h"
#include "base/format.h"
#include "cli/adopt/adopt_space.h"
#include "cli/adopt/adopt_tree.h"
#include "cli/adopt/adopt_walk.h"
#include "cli/client/client.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <sys/statvfs.h>

static enum exits run_job(struct adopt_job *job)
{
	if (adopt_job_require(job, adopt_log_open(-1, "", &job->log)))
		adopt_tree(job);
	if (adopt_job_is_stopped(job) && job->stopped != ADOPT_OTHER_RULES)
		return client_fail(job->stopped == ENOSPC ? EXIT_NO_SPACE : EXIT_FAILED,
				   "cannot copy %s: %s", job->source,
				   job->stopped == EINTR ? "it was interrupted"
							 : strerror(job->stopped));
	if (job->stopped || !adopt_report_is_complete(&job->report))
		return client_fail(
			EXIT_NOT_HERE,
			"cannot copy the files listed above. If one cannot be read, run: "
			"peerfs why PATH");
	return EXIT_DONE;
}

enum exits plain_copy_make(const char *dir, const char *copy, uint64_t *ret_files)
{
	auto_fd root = mkdir(copy, 0700) < 0 ? -1 : adopt_walk_open(AT_FDCWD, copy, O_DIRECTORY);
	struct adopt_size size;
	struct statvfs disk;

	if (root < 0 || fstatvfs(root, &disk) < 0)
		return client_fail(
			EXIT_FAILED,
			"cannot create a directory next to %s: %s. Mount the folder in a "
			"directory that you can write to.",
			dir, strerror(errno));
	const uint64_t available = (uint64_t)disk.f_bavail * disk.f_frsize;

	adopt_space_measure(dir, &size);
	if (disk.f_blocks && size.bytes > available)
		return client_fail(
			EXIT_NO_SPACE,
			"cannot copy %s: it needs %s of free space, and the disk has %s. "
			"Free some space, or mount the folder on a larger disk.",
			dir, format_bytes(size.bytes).text, format_bytes(available).text);
	output_say("copying %s needs %s of free space. Changes that other computers make from now "
		   "on may be missing from the copy.",
		   dir, format_bytes(size.bytes).text);
	(void)fflush(stdout);
	struct adopt_job *job = adopt_job_new(dir);

	if (!job)
		return client_fail(EXIT_FAILED, "out of memory");
	job->is_live = true;
	job->root = ADOPT_ROOT_NEW;
	job->target.dir = copy;
	job->target.root = root;
	job->target.device = "peerfs";
	job->bar.label = "Copying";
	job->bar.total_files = size.files;
	job->bar.total_bytes = size.bytes;
	const enum exits x = run_job(job);

	*ret_files = job->report.copied;
	adopt_job_free(job);
	return x;
}

static bool make_writable(void *arg, const struct adopt_entry *dir)
{
	(void)arg;
	(void)fchmod(dir->fd, S_IRWXU);
	return true;
}

static void remove_entry(void *arg, const struct adopt_entry *e)
{
	(void)arg;
	(void)unlinkat(e->dir, e->name, S_ISDIR(e->st.st_mode) ? AT_REMOVEDIR : 0);
}

void plain_copy_remove(const char *copy)
{
	adopt_walk(copy, &(struct adopt_visitor){.enter = make_writable,
						 .leave = remove_entry,
						 .file = remove_entry});
}
