/* SPDX-License-Identifier: MIT */
/*
 * adopt_start.h - the steps that "create --adopt" and "join --adopt" share
 *
 * A command tries adopt_start_resume() first.  Otherwise it calls adopt_start_check() and, if the
 * directory has files, adopt_start_plan().  It then creates or joins the folder, and calls
 * adopt_start_run() or, if that failed, adopt_start_cancel().  Errors are printed.
 */
#ifndef ADOPT_START_H
#define ADOPT_START_H

#include "cli/adopt/adopt_gitignore.h"
#include "cli/adopt/adopt_space.h"
#include "cli/members/setup.h"
#include "os/ctl.h"

struct adopt_start {
	bool has_files; /* if false, there is nothing to adopt */
	struct adopt_record record;
	struct adopt_size size;
	bool has_stignore, copies_stignore; /* to the rules for this device */
	struct adopt_proposal proposal;
	enum adopt_ignoring ignoring;
	bool is_mounted; /* the folder has taken the directory's place */
};

struct adopt_resume {
	const char *dir; /* as the user typed it */
	const char *folder, *folder_id; /* each must match, unless it is NULL */
	bool move;
	enum setup_choice choice;
};

/* If an earlier command began to adopt the directory, continue, set *ret and return true. */
bool adopt_start_resume(const struct adopt_resume *wanted, enum exits *ret);

/* Check that a directory can be adopted, and measure it.  Nothing is changed. */
enum exits adopt_start_check(const char *dir, bool move, struct adopt_start *ret);

/* Find the files that the directory should not share, and choose the default for them.  Without
 * this call, no rules are written.  Nothing is changed. */
void adopt_start_propose_rules(struct adopt_start *s);

void adopt_start_fini(struct adopt_start *s);

/* Check the free space, write the chosen ignore rules, and record the adoption.  c is NULL if
 * the folder may have been joined already. */
enum exits adopt_start_plan(struct adopt_start *s, struct ctl *c, const char *folder);

void adopt_start_cancel(const struct adopt_start *s);

/* Rename the directory, mount the folder and adopt the files.  keeps is the user's choice of a
 * full copy, which is saved in case the adoption is interrupted. */
enum exits adopt_start_run(struct adopt_start *s, struct ctl *c, const struct paths *p, bool keeps);

/* Delete the records of an earlier folder with the name of a new one, except that of s. */
void adopt_start_forget_others(const struct adopt_start *s, const char *folder);

#endif
