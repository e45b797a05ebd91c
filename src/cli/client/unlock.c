// SPDX-License-Identifier: MIT
/* unlock.c - see unlock.h */
#include "cli/client/unlock.h"
#include "cli/client/client.h"
#include "cli/client/prompt.h"
#include "cli/term/output.h"
#include "config/device.h"
#include "os/rand.h"

struct secrets { /* wiped at the end */
	struct paths paths;
	char typed[PROMPT_SECRET_MAX], again[PROMPT_SECRET_MAX], why[PATHS_MAX + 256];
	uint8_t seed[DEVICE_SEED];
};

static enum exits ask_old(struct secrets *s)
{
	enum exits x = device_has_passphrase(&s->paths) ? prompt_secret("Passphrase: ", s->typed)
							: EXIT_DONE;
	enum err e = x ? ERR_OK : device_open(&s->paths, s->typed, s->seed, s->why, sizeof(s->why));

	if (e == ERR_NOENT) /* so that it is never on the disk in plain */
		rand_seed(s->seed);
	else if (e)
		x = client_fail(e == ERR_FORGED ? EXIT_REFUSED : EXIT_FAILED, "%s", s->why);
	return x;
}

static enum exits change(struct secrets *s)
{
	enum exits x = ask_old(s);

	if (!x)
		x = prompt_secret("New passphrase (empty to remove it): ", s->typed);
	if (!x)
		x = prompt_secret("Repeat it: ", s->again);
	if (!x && strcmp(s->typed, s->again) != 0)
		x = client_fail(EXIT_USAGE, "the passphrases differ, so nothing was changed");
	if (x)
		return x;
	/* First: a machine on which it could never be unlocked gets none. */
	if ((s->typed[0] && device_unlock(s->seed, s->why, sizeof(s->why))) ||
	    device_store(&s->paths, s->seed, s->typed, s->why, sizeof(s->why)))
		return client_fail(EXIT_FAILED, "%s", s->why);
	output_set("passphrase", json_boolean(s->typed[0]));
	if (!s->typed[0]) {
		output_say("this computer's key now has no passphrase");
		return EXIT_DONE;
	}
	output_say("the passphrase is set. After each boot, run: peerfs unlock");
	output_say("It stops a thief from acting as this computer, but not from reading its disk. "
		   "See peerfs-security(7).");
	return EXIT_DONE;
}

static enum exits no_passphrase(void)
{
	return client_fail(
		EXIT_FALSE,
		"this computer's key has no passphrase. To set one, run: peerfs passphrase");
}

static enum exits give(struct secrets *s)
{
	if (!device_has_passphrase(&s->paths))
		return no_passphrase();
	enum exits x = ask_old(s);

	if (!x && device_unlock(s->seed, s->why, sizeof(s->why)))
		x = client_fail(EXIT_FAILED, "%s", s->why);
	return x;
}

static enum exits with_secrets(enum exits (*run)(struct secrets *s))
{
	static struct secrets s;
	enum exits x = client_paths(&s.paths);

	rand_keep_secret(&s, sizeof(s));
	if (!x)
		x = run(&s);
	explicit_bzero(&s, sizeof(s));
	return x;
}

enum exits unlock_change(void)
{
	return with_secrets(change);
}

enum exits unlock(void)
{
	return with_secrets(give);
}

enum exits unlock_end(void)
{
	struct paths p;
	enum exits x = client_paths(&p);

	if (x)
		return x;
	if (!device_has_passphrase(&p))
		return no_passphrase();
	device_lock(&p);
	return EXIT_DONE;
}
