// SPDX-License-Identifier: MIT
/*
 * web_password.c - the shared password, and the limits on guesses
 *
 * The file has one line, the Argon2id hash with its random salt.  It is read for each request, so a
 * new password ends all logins at once.  Blanks around a password do not count, because editors
 * and phone keyboards add them.
 */
#include "cli/gateway/web_password.h"
#include "base/hash.h"
#include "base/ratelimit.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "cli/client/prompt.h"
#include "cli/gateway/gateway_password.h"
#include "cli/gateway/web_state.h"
#include "cli/http/http_syntax.h"
#include "cli/term/output.h"
#include "os/caller.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/report.h"
#include <arpa/inet.h>
#include <fcntl.h>
#include <pthread.h>
#include <sodium.h>

#define CHARACTERS_MIN 8
#define HASH_PASSES 4
#define HASH_MEMORY (16U << 20) /* a NAS has little */
#define CLIENT_BURST 5
#define CLIENT_INTERVAL_MS 60000
#define TOTAL_BURST 20
#define TOTAL_INTERVAL_MS 15000

/* The lock also lets only one hash use its memory at a time. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static uint64_t client_limits[2][1024], total_limit; /* strangers, and known addresses */

static NOINLINE int open_directory(const char *path, bool creates)
{
	struct paths paths;
	char why[512];

	if (path) {
		const int len = (int)(basename(path) - path);

		if (snprintf(paths.data, sizeof(paths.data), "%.*s.", len, path) >= PATHS_MAX)
			return -1;
	} else if (paths_find(&paths, why, sizeof(why)) || (creates && paths_make(paths.data))) {
		return -1;
	}
	return open(paths.data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static enum exits store(const char *path, struct bytes password)
{
	char hash[crypto_pwhash_STRBYTES];
	size_t characters = 0;
	struct hash key;

	for (struct bytes rest = password; rest.len; characters++) {
		uint32_t c = 0;
		const size_t len = text_next_char(rest, &c);

		if (!len || c < ' ')
			return client_fail(EXIT_USAGE, "invalid password: it must be one line of "
						       "Unicode text, without tabs");
		rest = text_after(rest, len);
	}
	if (characters < CHARACTERS_MIN || password.len >= PROMPT_SECRET_MAX)
		return client_fail(
			EXIT_USAGE,
			"invalid password: it needs at least %d characters, and less than 1 KiB",
			CHARACTERS_MIN);
	if (crypto_pwhash_argon2id_str(hash, (const char *)password.at, password.len, HASH_PASSES,
				       HASH_MEMORY) < 0)
		return client_fail(EXIT_FAILED, "out of memory");
	hash_blake(bytes_text(hash), &key);
	enum err e = gateway_password_begin(&key);

	if (e)
		return client_fail(exits_of(e), "cannot store the password: %s", err_text(e));
	caller_use_rights(path && client_is_roots(path));
	auto_fd dir = open_directory(path, true);

	e = dir < 0 ? fdio_errno(errno)
		    : fdio_replace(dir, path ? basename(path) : WEB_PASSWORD_FILE, bytes_text(hash),
				   0600);
	caller_use_rights(false);
	if (e)
		return client_fail(exits_of(e), "cannot store the password: %s", err_text(e));
	output_say("the password is set, and the previous one's logins and links have ended");
	return EXIT_DONE;
}

static enum exits ask_and_store(const char *path)
{
	char typed[2][PROMPT_SECRET_MAX];
	enum exits x = prompt_secret("New password: ", typed[0]);

	if (!x)
		x = prompt_secret("Repeat it: ", typed[1]);
	if (!x)
		x = strcmp(typed[0], typed[1]) == 0
			    ? store(path, text_trim(bytes_text(typed[0])))
			    : client_fail(EXIT_USAGE,
					  "the two passwords differ. Nothing was changed.");
	explicit_bzero(typed, sizeof(typed));
	return x;
}

enum exits web_password_set(const char *file, const char *path)
{
	struct wr text = {0};

	caller_use_rights(path && caller_owns(path));
	const bool exists = path && faccessat(AT_FDCWD, path, F_OK, AT_EACCESS) == 0;

	caller_use_rights(false);
	if (exists && !web_password_key(path, &(struct hash){0}))
		return client_fail(EXIT_REFUSED,
				   "cannot store the password: %s exists, and is not a password "
				   "hash. Name a new file.",
				   path);
	if (!file && isatty(STDIN_FILENO))
		return ask_and_store(path);
	enum exits x = prompt_file(file ? file : "-", NULL, &text);

	if (!x)
		x = store(path, text_trim(wr_view(&text)));
	prompt_erase(&text);
	return x;
}

static bool load(const char *path, char ret[crypto_pwhash_STRBYTES], struct hash *ret_key)
{
	caller_use_rights(path && caller_owns(path));
	auto_fd dir = open_directory(path, false);
	auto_fd fd = openat(dir, path ? basename(path) : WEB_PASSWORD_FILE, O_RDONLY | O_CLOEXEC);
	size_t len = 0;

	caller_use_rights(false);
	if (fd < 0 || fdio_read_some(fd, ret, crypto_pwhash_STRBYTES - 1, 0, &len))
		return false;
	ret[len] = 0;
	hash_blake(bytes_text(ret), ret_key);
	/* The key of an empty or truncated file would be easy to guess. */
	return crypto_pwhash_argon2id_str_needs_rehash(ret, HASH_PASSES, HASH_MEMORY) >= 0;
}

bool web_password_key(const char *path, struct hash *ret)
{
	char hash[crypto_pwhash_STRBYTES];

	return load(path, hash, ret);
}

void web_password_note_upgrade(void)
{
	/* A password in another file has left records if anybody has logged in with it. */
	auto_fd records = web_state_open(NULL, "", false);

	if (records >= 0 || web_password_key(NULL, &(struct hash){}))
		gateway_password_note_upgrade();
}

/* id is the client's address in hexadecimal.  Only wrong guesses count. */
static unsigned verify(const char *path, struct bytes password, const char *id, struct hash *ret)
{
	char hash[crypto_pwhash_STRBYTES];

	if (!load(path, hash, ret))
		return 403;
	const bool is_known = !web_state_find(ret, "addresses", id);
	uint64_t *limit =
		&client_limits[is_known][hash_xxh(bytes_text(id), 0) % ARRAY_LEN(client_limits[0])];
	const uint64_t now_ms = clock_usec() / 1000;
	uint64_t own = *limit, total = total_limit;

	if (!ratelimit_take(&own, CLIENT_BURST, CLIENT_INTERVAL_MS, now_ms) ||
	    (!is_known && !ratelimit_take(&total, TOTAL_BURST, TOTAL_INTERVAL_MS, now_ms)))
		return 429;
	if (crypto_pwhash_argon2id_str_verify(hash, (const char *)password.at, password.len) != 0) {
		*limit = own;
		total_limit = total;
		return 403;
	}
	if (!is_known) /* a full disk must not prevent the login */
		(void)web_state_put(ret, "addresses", id, "");
	return 200;
}

unsigned web_password_check(const char *path, const char *guess, const char *client,
			    struct hash *ret)
{
	char id[2 * sizeof(struct in6_addr) + 1];
	struct http_syntax_network from;

	if (!http_syntax_network(client, &from))
		return 403;
	const bool is_v4 = IN6_IS_ADDR_V4MAPPED(&from.address);

	/* An IPv6 client is known by its network, in which it can choose any address. */
	ids_hex((struct bytes){from.address.s6_addr, is_v4 ? 16 : 8}, id);
	(void)pthread_mutex_lock(&lock);
	const unsigned status = verify(path, text_trim(bytes_text(guess)), id, ret);

	(void)pthread_mutex_unlock(&lock);
	return status;
}

void web_password_log(const char *client, const char *outcome)
{
	char text[INET6_ADDRSTRLEN];
	struct http_syntax_network from;

	if (!http_syntax_network(client, &from))
		return;
	const bool is_v4 = IN6_IS_ADDR_V4MAPPED(&from.address);

	(void)inet_ntop(is_v4 ? AF_INET : AF_INET6, from.address.s6_addr + (is_v4 ? 12 : 0), text,
			sizeof(text));
	report(REPORT_INFO, "login from %s %s", text, outcome);
}
