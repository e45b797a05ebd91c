/* SPDX-License-Identifier: MIT */
/* pair_steps.h - common steps of the tests that use a pair.  A step that fails ends the test. */
#ifndef PAIR_STEPS_H
#define PAIR_STEPS_H

#include "pair.h"

/* Declare a cmocka test that initializes the static pair *p.  The pair is freed after the test. */
#define PAIR_STEPS_TEST(name, p)                                                                   \
	cmocka_unit_test_prestate_setup_teardown(name, NULL, pair_steps_teardown, p)
int pair_steps_teardown(void **pair);

/* Initialize a pair in which B is a writer.  Return a new file of A that B has received. */
struct inode_id pair_steps_share(struct pair *p, const char *name, struct bytes content);
/* Let time pass, and deliver all messages after each tenth of a second. */
void pair_steps_pass(struct pair *p, unsigned seconds);
/* Let A request a checkpoint, and wait until it has become A's base. */
void pair_steps_checkpoint(struct pair *p);
/* Let an admin retire or remove a member, or accept or reject its changes. */
void pair_steps_admit(struct side *admin, enum member_kind what, const struct side *subject);
/* Tell a device that the files of its store are erased, which its purge must be waiting for. */
void pair_steps_erase_files(struct pair *p, struct side *s);
/* End the link, and restart a device from an image, which is an earlier copy of its side. */
void pair_steps_restore(struct side *s, const struct side *image);
/* End the link, and restart a device as `peerfs daemon restart` does.  Its files stay open. */
void pair_steps_hand_over(struct pair *p, struct side *s);

#endif
