// SPDX-License-Identifier: MIT
/* check_key.c - check the device key */
#include "cli/doctor/check_key.h"
#include "cli/mounts/account.h"
#include "config/device.h"
#include "daemon/unopened.h"
#include "os/field.h"

static void report_unreadable(struct check *c, enum err e, const char *why)
{
	const struct paths *p = &c->inputs->paths;
	json_t *problem;

	if (e == ERR_AGAIN) {
		problem = problem_add(c->problems, PROBLEM_DEVICE_KEY, DEVICE_LOCKED);
		problem_fix(problem, "Run", "peerfs unlock");
	} else if (e == ERR_REFUSED) {
		problem = problem_add(c->problems, PROBLEM_DEVICE_KEY, DEVICE_EXPOSED, p->key);
		problem_fix(problem, "Run", "chmod 600 '%s'", p->key);
	} else if (e == ERR_DAMAGED) {
		problem = problem_add(c->problems, PROBLEM_DEVICE_KEY, DEVICE_DAMAGED, p->key);
		problem_explain(problem, DEVICE_RESTORE);
		problem_fix(problem, "If there is no backup", "mv %s %s.damaged",
			    output_quote(p->key), output_quote(p->key));
	} else {
		problem = problem_add(c->problems, PROBLEM_DEVICE_KEY, "%s", why);
		problem_fix(problem, "If it belongs to another user, run as root",
			    "chown -R %s: %s", account_name(), output_quote(p->data));
	}
}

static void report_mismatch(struct check *c, const json_t *folder, const struct device_id *owner,
			    bool has_key)
{
	const char *key = c->inputs->paths.key, *name = field_text(folder, "name");
	char id[2 * sizeof(owner->b) + 1];
	json_t *p = problem_add(c->problems, PROBLEM_STORE_KEY,
				has_key ? "the computer's key %s does not open \"%s\""
					: "the computer's key %s is missing, and \"%s\" needs it",
				key, name);

	ids_hex(BYTES_OF(owner->b), id);
	problem_explain(p, "The store opens only with the key of computer %.8s. %s", id,
			has_key ? "Folders that were created or joined since the key changed need "
				  "the present key, which the fix keeps as device.key.~N~."
				: "The next start of the daemon would create another key.");
	problem_fix(p, "Restore the original key", "install --backup=numbered -m 600 BACKUP %s",
		    output_quote(key));
	if (c->inputs->status && !inputs_is_open(folder))
		problem_fix(p, "Then run", "peerfs daemon restart");
	problem_fix(p, "If there is no backup, move the store away and join the folder again",
		    "peerfs daemon stop; mv %s DIR", output_quote(field_text(folder, "store")));
}

/* Report each store that was created with another key.  device is NULL if there is no key. */
static void check_stores(struct check *c, const struct device_id *device)
{
	const json_t *folder;
	size_t i;

	json_array_foreach(c->inputs->folders, i, folder)
	{
		struct device_id owner;

		if (unopened_store_owner(field_text(folder, "store"), &owner) &&
		    (!device || !device_equal(device, &owner)))
			report_mismatch(c, folder, &owner, device != NULL);
	}
}

void check_key(struct check *c)
{
	char why[2 * PATHS_MAX + 256];
	struct sign_pair key = {0};
	const enum err e = device_read(&c->inputs->paths, &key, why, sizeof(why));
	const struct device_id device = key.pub;

	explicit_bzero(&key, sizeof(key));
	if (!e || e == ERR_NOENT)
		check_stores(c, e ? NULL : &device);
	else if (e != ERR_AGAIN || !c->inputs->status) /* a running daemon has a locked key */
		report_unreadable(c, e, why);
}
