// SPDX-License-Identifier: MIT
/* volume.c - see volume.h */
#include "cli/mounts/volume.h"
#include "cli/term/output.h"
#include "mount/attach.h"
#include "os/field.h"
#include "os/mountinfo.h"
#include <glob.h>
#include <sys/socket.h>

struct scan { /* of one process's mounts */
	const char *dir;
	struct mountinfo ours;
	bool is_readable, has_mount, is_our_namespace, holds;
};

static void visit(void *arg, const struct mountinfo *mount)
{
	struct scan *s = arg;

	s->is_readable = true;
	s->has_mount |= mount->ours && mount->number == s->ours.number;
	s->is_our_namespace |= mount->id == s->ours.id;
	/* The copy in a sandboxed service is unmounted together with the original. */
	s->holds |= mount->ours && mount->number == s->ours.number &&
		    !(mount->propagates && strcmp(basename(mount->on), basename(s->dir)) == 0);
}

enum exits volume_check(const char *dir)
{
	struct mountinfo ours;
	glob_t files = {0};
	long holder = 0;

	if (mountinfo_find(dir, &ours))
		(void)glob("/proc/[0-9]*/mountinfo", GLOB_NOSORT, NULL, &files);
	for (size_t i = 0; !holder && i < files.gl_pathc; i++) {
		struct scan s = {.dir = dir, .ours = ours};

		mountinfo_each_in(files.gl_pathv[i], visit, &s);
		if (s.holds && !s.is_our_namespace)
			holder = strtol(files.gl_pathv[i] + strlen("/proc/"), NULL, 10);
	}
	globfree(&files);
	if (!holder || mount_is_dead(dir))
		return EXIT_DONE;
	return client_fail(EXIT_FAILED,
			   "cannot unmount %s: it is in use in the container of process %ld. Stop "
			   "that container, or run: peerfs umount --lazy %s",
			   dir, holder, output_quote(dir));
}

bool volume_end(struct ctl *daemon, const char *folder, const char *dir)
{
	json_auto_t *facts = client_peek(daemon, "folder", json_pack("{s:s}", "name", folder));
	struct scan s = {.dir = dir, .ours.number = (unsigned)field_number(facts, "connection")};
	struct ucred peer = {0};
	char file[64];

	/* If the daemon sees it, it has a second mount point, or this command is in a container. */
	(void)getsockopt(daemon->fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof(peer)});
	(void)snprintf(file, sizeof(file), "/proc/%ld/mountinfo", (long)peer.pid);
	mountinfo_each_in(file, visit, &s);
	if (!s.ours.number || !s.is_readable || s.has_mount)
		return false;
	json_auto_t *ended = client_peek(daemon, "end_mount", json_pack("{s:s}", "name", folder));

	if (ended)
		output_warn("a container or program still had the earlier mount of \"%s\". Restart "
			    "it, so that it sees the files again.",
			    folder);
	return ended != NULL;
}
