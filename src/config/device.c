// SPDX-License-Identifier: MIT
/*
 * device.c - make or read the device's key
 *
 * The file is made under another name, synced and linked into place, so that there is never half a
 * key, and of two programs that make one at once the second takes the first one's.
 *
 * Under a passphrase it is, as in peerfs-store(5):
 *	0	4	magic	"PFSK"
 *	4	1	version	1
 *	5	32	device
 *	37	4	passes	of Argon2id
 *	41	4	KiB
 *	45	16	salt
 *	61	24	nonce
 *	85	48	the seed, sealed
 */
#include "config/device.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/rand.h"
#include "store/index_place.h"
#include <fcntl.h>
#include <linux/keyctl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#define SEALED_LEN (85 + DEVICE_SEED + SEAL_TAG)
#define PASSES 3 /* with the next, what libsodium calls moderate: a second */
#define KIB (256u << 10)
#define PASSES_MAX 64 /* of a file that may be damaged */
#define KIB_MAX (4u << 20)
#define USER_ALL 0x3f3f0000 /* keyctl_setperm(3): for whoever is this user, in whatever session */

static const uint8_t magic[] = {'P', 'F', 'S', 'K', 1};

struct key_file {
	uint8_t at[SEALED_LEN + 1];
	size_t len;
};

static enum err damaged(const char *path, char *why, size_t why_len)
{
	(void)snprintf(why, why_len, DEVICE_DAMAGED ". " DEVICE_RESTORE, path);
	return fail(ERR_DAMAGED);
}

static enum err file_read(const char *path, struct key_file *ret, char *why, size_t why_len)
{
	struct stat st;
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0) {
		if (errno == ENOENT)
			return ERR_NOENT;
		(void)snprintf(why, why_len, "cannot read the computer's key %s: %s", path,
			       strerror(errno));
		return fail(ERR_IO);
	}
	if (fstat(fd, &st) < 0 || (st.st_mode & 077)) {
		(void)snprintf(why, why_len, DEVICE_EXPOSED ". Run: chmod 600 '%s'", path, path);
		return fail(ERR_REFUSED);
	}
	if (fdio_read_some(fd, ret->at, sizeof(ret->at), 0, &ret->len) ||
	    (ret->len != DEVICE_SEED &&
	     (ret->len != SEALED_LEN || memcmp(ret->at, magic, sizeof(magic)) != 0)))
		return damaged(path, why, why_len);
	return ERR_OK;
}

/* ---- the keyring ---- */

#define KEYRING_NAME (sizeof("peerfs:") + 2 * sizeof(struct device_id))

static void keyring_name(const uint8_t *device, char ret[KEYRING_NAME])
{
	memcpy(ret, "peerfs:", sizeof("peerfs:"));
	ids_hex((struct bytes){device, sizeof(struct device_id)}, ret + strlen(ret));
}

static long keyring_find(const struct key_file *sealed)
{
	char name[KEYRING_NAME];

	keyring_name(sealed->at + sizeof(magic), name);
	return syscall(SYS_keyctl, KEYCTL_SEARCH, KEY_SPEC_USER_KEYRING, "user", name, 0);
}

enum err device_unlock(const uint8_t seed[DEVICE_SEED], char *why, size_t why_len)
{
	char name[KEYRING_NAME];
	struct sign_pair pair;

	sign_pair_init(&pair, seed);
	keyring_name(pair.pub.b, name);
	explicit_bzero(&pair, sizeof(pair));
	/* In our own ring first: only there may its rights be changed. */
	const long key =
		syscall(SYS_add_key, "user", name, seed, DEVICE_SEED, KEY_SPEC_PROCESS_KEYRING);

	if (key >= 0 && syscall(SYS_keyctl, KEYCTL_SETPERM, key, USER_ALL) == 0 &&
	    syscall(SYS_keyctl, KEYCTL_LINK, key, KEY_SPEC_USER_KEYRING) == 0)
		return ERR_OK;
	(void)snprintf(why, why_len, "cannot use the kernel keyring, which a passphrase needs: %s",
		       strerror(errno));
	return fail(ERR_IO);
}

void device_lock(const struct paths *p)
{
	struct key_file f;
	const long key =
		file_read(p->key, &f, NULL, 0) || f.len != SEALED_LEN ? -1 : keyring_find(&f);

	if (key >= 0)
		(void)syscall(SYS_keyctl, KEYCTL_INVALIDATE, key);
	explicit_bzero(&f, sizeof(f));
}

/* ---- the file ---- */

enum err device_read(const struct paths *p, struct sign_pair *ret, char *why, size_t why_len)
{
	struct key_file f;
	enum err e = file_read(p->key, &f, why, why_len);

	if (!e && f.len == SEALED_LEN &&
	    syscall(SYS_keyctl, KEYCTL_READ, keyring_find(&f), f.at, DEVICE_SEED) != DEVICE_SEED) {
		(void)snprintf(why, why_len, DEVICE_LOCKED ". Run: peerfs unlock");
		e = ERR_AGAIN;
	}
	if (!e)
		sign_pair_init(ret, f.at);
	explicit_bzero(&f, sizeof(f));
	return e;
}

bool device_has_passphrase(const struct paths *p)
{
	struct stat st;

	return stat(p->key, &st) == 0 && st.st_size == SEALED_LEN;
}

static enum err unseal(const struct key_file *f, const char *passphrase, uint8_t ret[DEVICE_SEED])
{
	struct rd r = rd_of((struct bytes){f->at, f->len});
	uint8_t key[KEY_LEN];

	(void)rd_span(&r, sizeof(magic) + sizeof(struct device_id));
	const uint32_t passes = rd_u32(&r), kib = rd_u32(&r);
	const uint8_t *salt = rd_span(&r, SEAL_SALT), *nonce = rd_span(&r, SEAL_NONCE);
	enum err e = passes > PASSES_MAX || kib > KIB_MAX
			     ? fail(ERR_DAMAGED)
			     : seal_stretch(bytes_text(passphrase), salt, passes, kib, key);

	if (!e && !seal_plain_open(key, nonce, rd_bytes(&r, rd_left(&r)), ret))
		e = fail(ERR_FORGED);
	explicit_bzero(key, sizeof(key));
	return e;
}

enum err device_open(const struct paths *p, const char *passphrase, uint8_t ret[DEVICE_SEED],
		     char *why, size_t why_len)
{
	struct key_file f;
	enum err e = file_read(p->key, &f, why, why_len);

	if (e)
		return e;
	if (f.len == DEVICE_SEED)
		memcpy(ret, f.at, DEVICE_SEED);
	else
		e = unseal(&f, passphrase, ret);
	explicit_bzero(&f, sizeof(f));
	if (e)
		(void)snprintf(why, why_len, "cannot unlock %s: %s", p->key,
			       e == ERR_FORGED ? "wrong passphrase" : err_text(e));
	return e;
}

static enum err seal(const uint8_t seed[DEVICE_SEED], const char *passphrase, struct key_file *ret)
{
	struct wr w = {.at = ret->at, .room = sizeof(ret->at)};
	uint8_t salt[32], nonce[32], key[KEY_LEN];
	struct sign_pair pair;

	rand_seed(salt);
	rand_seed(nonce);
	enum err e = seal_stretch(bytes_text(passphrase), salt, PASSES, KIB, key);

	if (e)
		return e;
	sign_pair_init(&pair, seed);
	wr_raw(&w, magic, sizeof(magic));
	wr_raw(&w, pair.pub.b, sizeof(pair.pub.b));
	wr_u32(&w, PASSES);
	wr_u32(&w, KIB);
	wr_raw(&w, salt, SEAL_SALT);
	wr_raw(&w, nonce, SEAL_NONCE);
	seal_plain(key, nonce, (struct bytes){seed, DEVICE_SEED},
		   wr_span(&w, DEVICE_SEED + SEAL_TAG));
	ret->len = w.len;
	explicit_bzero(&pair, sizeof(pair));
	explicit_bzero(key, sizeof(key));
	return ERR_OK;
}

/* A flush of the directory can fail after the new file has taken the name. */
static void explain_failed_store(const char *path, const struct key_file *written, enum err e,
				 char *why, size_t why_len)
{
	struct key_file found = {0};
	const bool is_replaced = !file_read(path, &found, why, why_len) &&
				 bytes_equal((struct bytes){found.at, found.len},
					     (struct bytes){written->at, written->len});

	explicit_bzero(&found, sizeof(found));
	(void)snprintf(why, why_len, "cannot write %s: %s. %s", path, err_text(e),
		       is_replaced ? "The change has taken effect, but a power cut may undo it."
				   : "The key is unchanged.");
}

enum err device_store(const struct paths *p, const uint8_t seed[DEVICE_SEED],
		      const char *passphrase, char *why, size_t why_len)
{
	struct key_file f = {.len = DEVICE_SEED};
	enum err e = paths_make(p->data);

	if (passphrase[0]) {
		e = e ? e : seal(seed, passphrase, &f);
	} else {
		device_lock(p);
		memcpy(f.at, seed, DEVICE_SEED);
	}
	auto_fd dir = e ? -1 : open(p->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (!e)
		e = fdio_replace(dir, strrchr(p->key, '/') + 1, (struct bytes){f.at, f.len}, 0600);
	if (e)
		explain_failed_store(p->key, &f, e, why, why_len);
	explicit_bzero(&f, sizeof(f));
	return e;
}

static enum err key_make(const char *path, char *why, size_t why_len)
{
	char temp[PATHS_MAX + 32];
	uint8_t seed[32];
	bool ok;

	(void)snprintf(temp, sizeof(temp), "%s.new-%ld", path, (long)getpid());
	auto_fd fd = open(temp, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	rand_seed(seed);
	ok = fd >= 0 && write(fd, seed, sizeof(seed)) == (ssize_t)sizeof(seed) && fsync(fd) == 0;
	explicit_bzero(seed, sizeof(seed));
	if (ok && link(temp, path) < 0 && errno != EEXIST)
		ok = false;
	if (ok && dirsync_parent(path) < 0) /* No store can be opened without its key. */
		ok = false;
	if (!ok)
		(void)snprintf(why, why_len, "cannot create the computer's key %s: %s", path,
			       strerror(errno));
	(void)unlink(temp);
	return ok ? ERR_OK : fail(ERR_IO);
}

enum err device_load(const struct paths *p, struct sign_pair *ret, bool *made, char *why,
		     size_t why_len)
{
	enum err e = device_read(p, ret, why, why_len);

	*made = e == ERR_NOENT;
	if (e != ERR_NOENT)
		return e;
	e = paths_make(p->data);
	if (e) {
		(void)snprintf(why, why_len, "cannot create %s: %s", p->data, strerror(errno));
		return e;
	}
	e = key_make(p->key, why, why_len);
	return e ? e : device_read(p, ret, why, why_len);
}

static void show_store(const char *store, void (*show)(void *arg, const char *place), void *arg)
{
	char index[PATHS_MAX];

	show(arg, store);
	if (index_place_get(store, index) && access(index, F_OK) == 0)
		show(arg, index);
}

void device_places(const struct paths *p, const struct conf *c,
		   void (*show)(void *arg, const char *place), void *arg)
{
	char path[PATHS_MAX];
	auto_dirlist list =
		dirlist_open(AT_FDCWD, paths_store(p, "", path, sizeof(path)) ? "" : path);

	show(arg, p->data);
	show(arg, p->run);
	if (!list.error)
		show(arg, path);
	while (dirlist_next(&list))
		if (list.name[0] != '.' && !paths_store(p, list.name, path, sizeof(path)))
			show_store(path, show, arg);
	for (size_t k = 0; k < c->folder_count; k++)
		if (c->folders[k].store[0])
			show_store(c->folders[k].store, show, arg);
}
