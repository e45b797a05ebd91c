// SPDX-License-Identifier: MIT
/*
 * web_upload.c - store an uploaded file, completely or not at all
 *
 * The file is written through the mount, so roles, claims and permissions apply as to any program.
 * It has no name until it is complete and durable.  Before Linux 6.1, FUSE has no O_TMPFILE, and
 * the file has a temporary name instead.
 *
 * The directory must be a shared one, and is opened without following any link.  Ignored names are
 * refused alike whether they exist or not: such files have no history, and are private.
 */
#include "cli/web/web_upload.h"
#include "cli/web/web_text.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/xattr.h>

#define ACL "system.posix_acl_access"

struct upload {
	int dir, file;
	int error; /* of the first write that failed */
	bool exists, replaces, has_temporary;
	struct stat old; /* if it exists */
	char name[NAME_BYTES_MAX + 1], temporary[32];
};

static struct http_reply failure(int error)
{
	return error == EEXIST ? http_text(409, "the file exists")
			       : http_text(error == ENOSPC ? 507 : 403, strerror(error));
}

static int open_beneath(const char *mount, const char *relative)
{
	const struct open_how how = {.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
				     .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS |
						RESOLVE_NO_XDEV};
	auto_fd root = open(mount, O_PATH | O_DIRECTORY | O_CLOEXEC);

	return root < 0 ? -1 : (int)syscall(SYS_openat2, root, relative, &how, sizeof(how));
}

/* Open the directory of a path, which this changes.  Returns NULL, or the reason for a refusal. */
static const char *open_directory(const struct web_backend *backend, char *path, const char *hex,
				  struct upload *u)
{
	char *slash = strrchr(path, '/');
	const size_t folder_len = strcspn(path, "/");

	if (!slash || !folder_len || !slash[1] || strlen(slash + 1) > NAME_BYTES_MAX)
		return "the name is invalid or too long";
	(void)snprintf(u->name, sizeof(u->name), "%s", slash + 1);
	json_auto_t *folder =
		web_backend_ask(backend, "folder", json_pack("{s:s%}", "name", path, folder_len));
	json_auto_t *dir =
		web_backend_ask(backend, "file_info",
				json_pack("{s:s%}", "path_hex", hex, 2 * (size_t)(slash - path)));
	json_auto_t *why = web_backend_ask(backend, "why", json_pack("{s:s}", "path_hex", hex));
	const json_t *ignored = json_object_get(why, "ignored");

	if (!field_text(folder, "mount")[0])
		return "the folder is not mounted on the server. Run there: peerfs mount FOLDER "
		       "DIR";
	if (!field_is(dir, "type", "dir"))
		return "there is no such directory";
	if (!ignored && field_number(why, "exit") != EXIT_NO_SUCH)
		return "the daemon does not answer";
	if (field_flag(ignored, "stays_here") || field_flag(ignored, "matches"))
		return "files of that name are ignored, so it would not be shared";
	*slash = 0;
	u->dir = open_beneath(field_text(folder, "mount"),
			      path[folder_len] ? path + folder_len + 1 : ".");
	return u->dir < 0 ? strerror(errno) : NULL;
}

/* Return true for the files that configure peerfs or git. */
static bool is_setting(const char *path)
{
	return strstr(path, "/.peerfs") || strstr(path, "/.git/") ||
	       strcmp(basename(path), ".git") == 0;
}

/* Check everything that can be known in advance.  Returns a refusal, or status 200. */
static struct http_reply prepare(const struct web_backend *backend, const struct web_access *access,
				 const json_t *hex, uint64_t size, struct upload *u)
{
	char *path = web_text_from_hex(hex);
	const char *refusal;
	struct statfs fs;

	if (access->share && !access->share->uploads)
		refusal = "uploads are not enabled";
	else if (!path || !web_access_covers(access, path))
		refusal = "there is no such directory";
	else if (access->share && is_setting(path))
		refusal = "settings cannot be uploaded";
	else
		refusal = open_directory(backend, path, json_string_value(hex), u);
	free(path);
	if (refusal)
		return http_text(403, refusal);
	if (fstatfs(u->dir, &fs) < 0 || fs.f_type != FUSE_SUPER_MAGIC)
		return failure(ENOTCONN);
	if (size > (uint64_t)fs.f_bavail * (uint64_t)fs.f_frsize)
		return failure(ENOSPC);
	u->exists = fstatat(u->dir, u->name, &u->old, AT_SYMLINK_NOFOLLOW) == 0;
	if (u->exists && !S_ISREG(u->old.st_mode))
		return http_text(403, "only a regular file can be replaced");
	if (u->exists && !(u->old.st_mode & 0222))
		return http_text(403, "the file is read-only, or another device has claimed it");
	return (struct http_reply){.status = 200};
}

json_t *web_upload_check(const struct web_backend *backend, const struct web_access *access,
			 const json_t *request)
{
	struct upload u = {.dir = -1};
	const struct http_reply reply =
		prepare(backend, access, json_object_get(request, "path_hex"),
			field_number(request, "size"), &u);
	json_t *answer =
		reply.body ? web_backend_error(EXIT_REFUSED, "%.*s", (int)reply.len - 1, reply.body)
			   : json_pack("{s:b}", "exists", u.exists);

	fdio_cleanup(&u.dir);
	free(reply.body);
	return answer;
}

static bool copy_permissions(const struct upload *u)
{
	char path[32 + NAME_BYTES_MAX], acl[4096];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d/%s", u->dir, u->name);
	const ssize_t len = lgetxattr(path, ACL, acl, sizeof(acl));

	if (len < 0 && errno != ENODATA && errno != EOPNOTSUPP)
		return false;
	(void)fremovexattr(u->file, ACL); /* it may have inherited one */
	return fchown(u->file, (uid_t)-1, u->old.st_gid) == 0 &&
	       fchmod(u->file, u->old.st_mode & 0777) == 0 &&
	       (len <= 0 || fsetxattr(u->file, ACL, acl, (size_t)len, 0) == 0);
}

/* Returns 0 or an errno. */
static int create_file(struct upload *u)
{
	char random[WEB_ACCESS_TOKEN_LEN + 1];

	if (u->exists && !u->replaces)
		return EEXIST;
	web_access_random(random);
	(void)snprintf(u->temporary, sizeof(u->temporary), NAME_UNNAMED_PREFIX "%.16s", random);
	u->file = openat(u->dir, ".", O_WRONLY | O_TMPFILE | O_CLOEXEC, 0666);
	if (u->file < 0 && errno == EOPNOTSUPP) {
		u->file =
			openat(u->dir, u->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
		u->has_temporary = u->file >= 0;
	}
	return u->file < 0 || (u->exists && !copy_permissions(u)) ? errno : 0;
}

void *web_upload_begin(const struct web_backend *backend, const struct web_access *access,
		       const struct http_request *request, struct http_reply *ret)
{
	json_auto_t *hex = json_string(request->path + strlen(WEB_UPLOAD_PREFIX));
	const char *condition = http_header(request, "If-Match");
	struct upload *u = malloc(sizeof(*u));

	if (!u)
		return NULL;
	*u = (struct upload){
		.dir = -1, .file = -1, .replaces = condition && strcmp(condition, "*") == 0};
	*ret = prepare(backend, access, hex,
		       strtoull(http_header(request, "Content-Length"), NULL, 10), u);
	const int error = ret->status == 200 ? create_file(u) : 0;

	if (error)
		*ret = failure(error);
	if (ret->status == 200)
		return u;
	web_upload_close(u);
	return NULL;
}

void web_upload_write(void *upload, struct bytes part)
{
	struct upload *u = upload;

	while (part.len && !u->error) {
		const ssize_t len = write(u->file, part.at, part.len);

		if (len < 0)
			u->error = errno;
		else
			part = (struct bytes){part.at + len, part.len - (size_t)len};
	}
}

/* Returns false with errno set. */
static bool give_name(struct upload *u)
{
	char path[32];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", u->file);
	if (!u->has_temporary) {
		if (linkat(AT_FDCWD, path, u->dir, u->exists ? u->temporary : u->name,
			   AT_SYMLINK_FOLLOW) < 0)
			return false;
		if (!u->exists)
			return true;
	}
	u->has_temporary = renameat2(u->dir, u->temporary, u->dir, u->name,
				     u->exists ? 0 : RENAME_NOREPLACE) < 0;
	return !u->has_temporary;
}

struct http_reply web_upload_finish(void *upload)
{
	struct upload *u = upload;

	if (!u->error && (fsync(u->file) < 0 || !give_name(u) || fsync(u->dir) < 0))
		u->error = errno;
	return u->error ? failure(u->error) : http_text(201, "uploaded");
}

void web_upload_close(void *upload)
{
	struct upload *u = upload;

	if (u->has_temporary)
		(void)unlinkat(u->dir, u->temporary, 0);
	fdio_cleanup(&u->file);
	fdio_cleanup(&u->dir);
	free(u);
}
