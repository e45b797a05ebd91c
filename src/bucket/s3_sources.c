// SPDX-License-Identifier: MIT
/* s3_sources.c - see s3_sources.h */
#include "bucket/s3_sources.h"
#include "base/text.h"
#include "bucket/s3_profile.h"
#include "bucket/s3_values.h"
#include "os/caller.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <pwd.h>

#define FILE_MAX (1U << 20)

static struct s3_value from_environment(const char *const variables[])
{
	for (; *variables; variables++) {
		const char *text = caller_getenv(*variables);

		if (text && text_trim(bytes_text(text)).len)
			return (struct s3_value){bytes_text(text), *variables, NULL};
	}
	return (struct s3_value){0};
}

#define ENVIRONMENT(...) from_environment((const char *const[]){__VA_ARGS__, NULL})

static void expand_home(const char *path, char ret[S3_SOURCES_PATH_MAX])
{
	const char *home = caller_getenv("HOME");

	if (strncmp(path, "~/", 2) != 0) {
		(void)snprintf(ret, S3_SOURCES_PATH_MAX, "%s", path);
		return;
	}
	if (!home || !home[0]) {
		const struct passwd *user = getpwuid(geteuid());

		home = user ? user->pw_dir : "~";
	}
	(void)snprintf(ret, S3_SOURCES_PATH_MAX, "%s%s", home, path + 1);
}

/* Read until the end or until the buffer is full.  Returns the length, or -1 and sets errno. */
static ssize_t read_all(const char *path, uint8_t *buffer, size_t size)
{
	auto_fd fd = caller_open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY, 0);
	size_t len = 0;

	if (fd < 0)
		return -1;
	while (len < size) {
		const ssize_t n = TEMP_FAILURE_RETRY(read(fd, buffer + len, size - len));

		if (n < 0)
			return -1;
		if (!n)
			break;
		len += (size_t)n;
	}
	return (ssize_t)len;
}

enum err s3_sources_read(const char *path, struct wr *out, char why[S3_WHY_MAX])
{
	__attribute__((cleanup(s3_sources_erase))) struct wr raw = {0};
	char expanded[S3_SOURCES_PATH_MAX];

	if (!wr_span(&raw, FILE_MAX + 1))
		return s3_why_fail(why, ERR_NOMEM, "out of memory");
	expand_home(path, expanded);
	const ssize_t len = read_all(expanded, raw.at, raw.len);

	if (len < 0)
		return s3_why_fail(why, errno == ENOENT || errno == ENOTDIR ? ERR_NOENT : ERR_INVAL,
				   "cannot read %s: %s", expanded, strerror(errno));
	raw.len = (size_t)len;
	const char *reason =
		raw.len > FILE_MAX ? "it is larger than 1 MiB" : text_decode(wr_view(&raw), out);

	if (reason)
		return s3_why_fail(why, ERR_INVAL, "cannot read %s: %s", expanded, reason);
	return out->bad ? s3_why_fail(why, ERR_NOMEM, "out of memory") : ERR_OK;
}

void s3_sources_erase(struct wr *text)
{
	if (text->at)
		explicit_bzero(text->at, text->len);
	wr_fini(text);
}

static void open_file(struct s3_source_file *file, const char *variable, const char *usual_path)
{
	const struct s3_value path = ENVIRONMENT(variable);

	expand_home(path.text.len ? (const char *)path.text.at : usual_path, file->path);
	const enum err e = s3_sources_read(file->path, &file->text, file->unreadable);

	if (e)
		s3_sources_erase(&file->text);
	if (!e || e == ERR_NOENT)
		file->unreadable[0] = 0;
}

void s3_sources_open(struct s3_sources *s, const char *profile)
{
	const char *chosen =
		profile ? profile
			: (const char *)ENVIRONMENT("AWS_PROFILE", "AWS_DEFAULT_PROFILE").text.at;

	*s = (struct s3_sources){.profile = chosen ? chosen : "default",
				 .profile_is_option = profile,
				 .profile_is_chosen = chosen};
	open_file(&s->files[0], "AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials");
	open_file(&s->files[1], "AWS_CONFIG_FILE", "~/.aws/config");
}

void s3_sources_fini(struct s3_sources *s)
{
	for (size_t i = 0; i < ARRAY_LEN(s->files); i++)
		s3_sources_erase(&s->files[i].text);
}

static struct s3_value from_file(const struct s3_sources *s, const struct s3_source_file *file,
				 const char *key)
{
	const struct bytes text = s3_profile_get(wr_view(&file->text), s->profile, key);

	return (struct s3_value){s3_profile_without_comment(text), key, file->path};
}

struct s3_value s3_sources_find(const struct s3_sources *s, const char *const variables[],
				const char *key)
{
	struct s3_value value = from_environment(variables);

	for (size_t i = 0; i < ARRAY_LEN(s->files) && !value.text.len; i++)
		value = from_file(s, &s->files[i], key);
	return value;
}

enum err s3_sources_endpoint(const struct s3_sources *s, struct s3_value *ret, char why[S3_WHY_MAX])
{
	static const char *const none[] = {NULL};
	const struct s3_source_file *config = &s->files[1];
	const struct bytes services = s3_values_unquote(s3_sources_find(s, none, "services").text);
	char section[128];

	*ret = ENVIRONMENT("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
	if (ret->text.len)
		return ERR_OK;
	if (config->unreadable[0])
		return s3_why_fail(why, ERR_INVAL, "%s. Correct that, or use --endpoint.",
				   config->unreadable);
	*ret = s3_sources_find(s, none, "endpoint_url");
	if (!services.len)
		return ERR_OK;
	(void)snprintf(section, sizeof(section), "services %.*s", (int)services.len,
		       (const char *)services.at);
	if (!s3_profile_exists(wr_view(&config->text), section))
		return s3_why_fail(why, ERR_INVAL,
				   "the profile [%s] refers to [%s], which is not in %s. Add that "
				   "section, or use --endpoint.",
				   s->profile, section, config->path);
	const struct bytes url = s3_profile_get(wr_view(&config->text), section, "endpoint_url");

	if (url.len)
		*ret = (struct s3_value){s3_profile_without_comment(url), "endpoint_url",
					 config->path};
	return ERR_OK;
}

static enum err keys_from_environment(struct s3_keys *ret, char why[S3_WHY_MAX])
{
	*ret = (struct s3_keys){ENVIRONMENT("AWS_ACCESS_KEY_ID"),
				ENVIRONMENT("AWS_SECRET_ACCESS_KEY"),
				ENVIRONMENT("AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN")};
	if (ret->access_key.text.len && ret->secret_key.text.len)
		return ERR_OK;
	if (ret->access_key.text.len)
		return s3_why_fail(why, ERR_INVAL,
				   "AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not");
	if (ret->secret_key.text.len)
		return s3_why_fail(why, ERR_INVAL,
				   "AWS_SECRET_ACCESS_KEY is set, but AWS_ACCESS_KEY_ID is not");
	return ERR_NOENT;
}

static enum err keys_from_file(const struct s3_sources *s, const struct s3_source_file *file,
			       struct s3_keys *ret, char why[S3_WHY_MAX])
{
	if (file->unreadable[0])
		return s3_why_fail(why, ERR_INVAL, "%s", file->unreadable);
	*ret = (struct s3_keys){from_file(s, file, "aws_access_key_id"),
				from_file(s, file, "aws_secret_access_key"),
				from_file(s, file, "aws_session_token")};
	if (ret->access_key.text.len && ret->secret_key.text.len)
		return ERR_OK;
	if (!ret->access_key.text.len && !ret->secret_key.text.len)
		return ERR_NOENT;
	return s3_why_fail(why, ERR_INVAL, "the profile [%s] in %s has no %s", s->profile,
			   file->path,
			   ret->access_key.text.len ? ret->secret_key.name : ret->access_key.name);
}

static enum err explain_absence(const struct s3_sources *s, char why[S3_WHY_MAX])
{
	static const char *const none[] = {NULL};
	const enum err e = s->profile_is_chosen ? ERR_INVAL : ERR_NOENT;
	const struct s3_value indirect =
		s3_sources_find(s, none, "sso_session sso_start_url role_arn credential_process");

	if (indirect.text.len)
		return s3_why_fail(
			why, e,
			"the profile [%s] in %s uses single sign-on, a role or a program, "
			"but peerfs needs a key that does not expire. Create an access key, "
			"and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.",
			s->profile, indirect.file);
	for (size_t i = 0; i < ARRAY_LEN(s->files); i++)
		if (s->profile_is_chosen &&
		    s3_profile_exists(wr_view(&s->files[i].text), s->profile))
			return s3_why_fail(why, e,
					   "the profile [%s] in %s has no aws_access_key_id",
					   s->profile, s->files[i].path);
	if (s->profile_is_chosen)
		return s3_why_fail(why, e, "there is no profile [%s] in %s. Check %s.", s->profile,
				   s->files[0].path,
				   s->profile_is_option ? "--profile" : "AWS_PROFILE");
	if (s->files[0].text.len)
		return s3_why_fail(
			why, e,
			"no credentials: %s has no section [default] with aws_access_key_id "
			"and aws_secret_access_key. To use another section, set AWS_PROFILE.",
			s->files[0].path);
	return s3_why_fail(why, e,
			   "no credentials for the bucket. Set AWS_ACCESS_KEY_ID and "
			   "AWS_SECRET_ACCESS_KEY, or put them into %s.",
			   s->files[0].path);
}

enum err s3_sources_keys(const struct s3_sources *s, struct s3_keys *ret, char why[S3_WHY_MAX])
{
	enum err e = s->profile_is_option ? ERR_NOENT : keys_from_environment(ret, why);

	for (size_t i = 0; i < ARRAY_LEN(s->files) && e == ERR_NOENT; i++)
		e = keys_from_file(s, &s->files[i], ret, why);
	return e == ERR_NOENT ? explain_absence(s, why) : e;
}
