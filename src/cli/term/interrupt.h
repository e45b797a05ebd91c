/* SPDX-License-Identifier: MIT */
/* interrupt.h - let a command clean up after Ctrl-C, a hang-up, or Cancel on the page */
#ifndef PEERFS_INTERRUPT_H
#define PEERFS_INTERRUPT_H

/* Only note these signals from now on.  A second Ctrl-C still ends the program at once. */
void interrupt_catch(void);

/* Return true if one has arrived. */
bool interrupt_is_pending(void);

/* Give the signals their earlier actions again. */
void interrupt_release(void);

#endif
