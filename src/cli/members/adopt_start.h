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

#include "cli/adopt/adopt_space.h"
#include "cli/members/setup.h"
#include "cli/term/confirm.h"
#include "os/ctl.h"

struct adopt_start {
	bool has_files; /* if false, there is nothing to adopt */
	struct adopt_record record;
	struct adopt_size size;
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

/* If a directory has files and there is a terminal, call adopt_start_check() and ask whether to
 * adopt them. */
enum exits adopt_start_offer(const char *arg, enum confirm_default by_default,
			     struct adopt_start *ret);

/* Check the free space, and record the adoption.  c is NULL if the folder has been joined already.
 */
enum exits adopt_start_plan(struct adopt_start *s, struct ctl *c, const char *folder);

void adopt_start_cancel(const struct adopt_start *s);

/* Rename the directory, mount the folder and adopt the files.  Then call setup_finish(). */
enum exits adopt_start_run(struct adopt_start *s, struct ctl *c, const struct paths *p,
			   enum setup_choice choice);

/* Delete the records of an earlier folder with the name of a new one, except that of s. */
void adopt_start_forget_others(const struct adopt_start *s, const char *folder);

#endif
