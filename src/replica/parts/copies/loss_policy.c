// SPDX-License-Identifier: MIT
/* loss_policy.c - what the commands that end a membership or role do about each kind of loss */
#include "replica/parts/copies/loss_policy.h"
#include <assert.h>

#define GO LOSS_PROCEED
#define WARN LOSS_WARN
#define ASK LOSS_ASK
#define WAIT LOSS_WAIT
#define FETCH LOSS_FETCH
#define STOP LOSS_REFUSE

/*
 * A revocation must never wait, and an absent device cannot be asked, so those commands only warn.
 * So does "role", which deletes nothing.  A removed helper cannot export its store, so
 * even its revocation needs another copy.
 *
 * Eviction needs no row: it drops no needed block of any kind without receipts.  Neither does
 * "keep none", which only allows eviction, and reports the files that must stay.
 */
/* clang-format off */
static const enum loss_action table[LOSS_COMMANDS][LOSS_KINDS] = {
	/*                         ig-   un-   un-   cur-   un-   last          quar- his-
	 *                         nored publ. del.  rent   list. read.  held   ant.  tory */
	[LOSS_LEAVE]            = {STOP, STOP, STOP, STOP,  STOP, STOP,  STOP,  STOP, WAIT},
	[LOSS_LEAVE_LAST]       = {GO,   GO,   GO,   GO,    GO,   GO,    GO,    STOP, GO},
	[LOSS_LEAVE_READ_ONLY]  = {STOP, GO,   GO,   GO,    GO,   GO,    GO,    GO,   GO},
	[LOSS_RETIRE]           = {WARN, STOP, GO,   FETCH, STOP, FETCH, FETCH, STOP, FETCH},
	[LOSS_REMOVE_HELPER]    = {GO,   GO,   GO,   STOP,  STOP, GO,    GO,    WARN, GO},
	[LOSS_RETIRE_UNCHECKED] = {GO,   GO,   GO,   WARN,  GO,   GO,    GO,    WARN, GO},
	[LOSS_REVOKE]           = {GO,   GO,   GO,   ASK,   GO,   GO,    GO,    WARN, GO},
	[LOSS_ROLE]             = {GO,   GO,   GO,   WARN,  GO,   GO,    GO,    GO,   GO},
};
/* clang-format on */

enum loss_action loss_policy(enum loss_command command, enum loss_kind kind)
{
	assert(command < LOSS_COMMANDS && kind < LOSS_KINDS);
	return table[command][kind];
}
