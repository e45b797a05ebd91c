/* SPDX-License-Identifier: MIT */
/*
 * envfile.h - decide whether a file ".env" is one person's own, and stays on its device
 *
 * Each colleague puts their own keys into such a file, so sharing it leaks and overwrites them.
 * Only the name counts: a .gitignore may come later in a copy.  In a folder of one person, the file
 * is shared like any other, because nothing could make it again.
 */
#ifndef PEERFS_ENVFILE_H
#define PEERFS_ENVFILE_H

#include "base/bytes.h"

#define ENVFILE_RULE "a person's own .env" /* as "why" names the rule */

/* Return true for a name that starts with ".env", unless its last word says that the file is a
 * template or is encrypted, as in ".env.example".  A format such as ".json" may follow that word.
 */
bool envfile_is_name(struct bytes name);

/* Return true if a personal file of that name gets sealed copies.  An editor's swap file does not.
 */
bool envfile_gets_copy(struct bytes name);

/* Return true if editors give such a name to the old or new contents during a save. */
bool envfile_is_transient(struct bytes name);

struct envfile_facts {
	bool has_colleagues; /* a reader or an invitee may be another person */
	bool was_personal; /* the folder has sealed copies, and the last file of that name was local
			    */
	bool has_exception; /* a line with "!" in this device's own rules matches the file */
	bool is_local; /* it exists, on this device only */
	bool was_shared; /* the shared tree has a file of that name, or had one a moment ago */
};

enum envfile_verdict {
	ENVFILE_LOCAL,
	ENVFILE_ONE_PERSON,
	ENVFILE_EXCEPTION,
	ENVFILE_ALREADY_SHARED,
};

/* Return ENVFILE_LOCAL, or the reason why the rule does not apply.  The caller makes an exception
 * for the files that git tracks. */
enum envfile_verdict envfile_decide(const struct envfile_facts *facts);

#endif
