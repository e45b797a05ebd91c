// SPDX-License-Identifier: MIT
/* resolve_reason.c - see resolve_reason.h */
#include "daemon/rpc/history/resolve_reason.h"
#include <stdarg.h>

#define CHANGED_MEANWHILE "a program or another computer changed it meanwhile."

__attribute__((format(printf, 2, 3))) static void append(char text[FOLDERS_TEXT],
							 const char *format, ...)
{
	const size_t used = strlen(text);
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text + used, FOLDERS_TEXT - used, format, args);
	va_end(args);
}

static enum exits say_conflict(struct folders_say *r, const char *text)
{
	return folders_failed(r, EXIT_CONFLICT, "%s", text);
}

enum exits resolve_reason_error(struct folders_say *r, enum err e)
{
	if (e == ERR_STALE)
		return say_conflict(r, CHANGED_MEANWHILE " Run: peerfs conflicts");
	if (e == ERR_BUSY)
		return folders_failed(r, exits_of(e),
				      "it is being written. Close the file and try again.");
	return folders_failed(r, e == ERR_NOTDIR ? EXIT_NO_SUCH : exits_of(e), "%s", err_text(e));
}

enum exits resolve_reason_no_conflict(struct folders_say *r)
{
	return folders_failed(r, EXIT_NO_SUCH,
			      "it has no conflict. To list the conflicts, run: peerfs conflicts");
}

enum exits resolve_reason_unrepaired(struct folders_say *r)
{
	return folders_failed(r, exits_of(ERR_TIMEDOUT),
			      "its list of refs is on no connected computer. To see which "
			      "computers are connected, run: peerfs peers");
}

/* Describe a failure to restore the entries of a directory. */
static const char *directory_failure(enum err e)
{
	if (e == ERR_INVAL)
		return "--keep does not name exactly one side. Use --whole with --keep mine, "
		       "theirs or DEVICE.";
	if (e == ERR_AGAIN)
		return CHANGED_MEANWHILE;
	if (e == ERR_NODATA)
		return "the history no longer has all of that side.";
	if (e == ERR_REFUSED)
		return "another computer has claimed a file in it. Run: peerfs claims";
	if (e == ERR_UNREACHABLE)
		return "no connected computer has all files of that side. To see which computers "
		       "are connected, run: peerfs peers";
	if (e == ERR_BUSY)
		return "a file in it is being written. Close the file and try again.";
	return err_text(e);
}

/* ---- one group ---- */

static void append_names(char text[FOLDERS_TEXT], const struct conflict_group *g)
{
	for (uint32_t k = 0; k < g->count; k++)
		append(text, "%s \"%.*s\"", k ? "," : "", (int)g->members[k].entry.name_len,
		       (const char *)g->members[k].entry.name);
}

static enum exits say_no_single_match(struct folders_say *r, const struct resolve_plan *plan)
{
	const struct keep_option keep = plan->request.keep;
	const bool several = plan->refusal == RESOLVE_SEVERAL_MATCH;

	r->text[0] = 0;
	if (keep_option_is_side(keep))
		append(r->text, "%s from %s", several ? "several versions are" : "no version is",
		       keep.kind == KEEP_MINE ? "this computer" : "another computer");
	else
		append(r->text, "no version is named \"%s\"", keep.text);
	append(r->text, ". Choose a version with --keep NAME, where NAME is one of");
	append_names(r->text, &plan->group);
	return EXIT_CONFLICT;
}

static enum exits say_no_sides(struct folders_say *r, const struct conflict_group *g)
{
	if (g->has_survived)
		return say_conflict(
			r, "one computer removed this directory, so files may be missing from it. "
			   "To get one computer's whole side, use --whole on the topmost such "
			   "directory. To accept it as it is, use --keep both.");
	return folders_failed(
		r, EXIT_CONFLICT,
		"there is no side to choose, because %s. Use --keep both to leave it "
		"where it is, or move or remove it.",
		g->is_location ? "only its location is in conflict"
			       : "a directory of the same name exists and cannot be replaced");
}

static enum exits say_git_obstacle(struct folders_say *r, const struct resolve_plan *plan)
{
	const char *ref = plan->obstacle_tip->ref.text;

	if (plan->obstacle == GIT_COPY_CHECKED_OUT)
		return folders_failed(
			r, EXIT_CONFLICT,
			"%s is checked out, and keeping one side would remove it. "
			"Change to another branch with git switch, or use --keep both.",
			ref);
	return folders_failed(r, EXIT_CONFLICT,
			      "git has %s %s, so it is an ordinary ref now. Choose with git "
			      "merge, git reset or git branch -D, and then use --keep both.",
			      plan->obstacle == GIT_COPY_PACKED ? "packed" : "changed", ref);
}

enum exits resolve_reason_group(struct folders_say *r, const struct resolve_plan *plan,
				const char *folder)
{
	switch (plan->refusal) {
	case RESOLVE_NOT_REFUSED:
		return EXIT_DONE;
	case RESOLVE_CLAIMED:
		return say_conflict(r, "another computer has claimed it. Run: peerfs claims");
	case RESOLVE_NO_SIDES:
		return say_no_sides(r, &plan->group);
	case RESOLVE_NO_MATCH:
	case RESOLVE_SEVERAL_MATCH:
		return say_no_single_match(r, plan);
	case RESOLVE_EMPTIED_UNCLEAR:
		return say_conflict(r, "--keep does not name exactly one side. Use --keep base to "
				       "bring the files back, or --keep both to leave the "
				       "directory as it is.");
	case RESOLVE_NO_BASE:
		return say_conflict(r, "the version that both sides started from is not in the "
				       "history. Use --keep mine, theirs, both or NAME.");
	case RESOLVE_NOTHING_TO_REFILL:
		return say_conflict(r, "this computer's history has no files that are missing from "
				       "it. Try a computer with a full copy, or use --keep both to "
				       "leave the directory as it is.");
	case RESOLVE_REFILL_FAILED:
		return folders_failed(r, exits_of(plan->error),
				      "not all of its files were restored: %s",
				      directory_failure(plan->error));
	case RESOLVE_GIT_OBSTACLE:
		return say_git_obstacle(r, plan);
	case RESOLVE_NEEDS_MOUNT:
		return folders_failed(
			r, EXIT_CONFLICT,
			"git needs a mount to merge the branches. Run: peerfs mount %s", folder);
	case RESOLVE_NEEDS_REPOSITORY:
		return say_conflict(r, "it holds all branches of one side. To keep them, run: "
				       "peerfs resolve REPOSITORY --keep both");
	case RESOLVE_FAILED:
		break;
	}
	return resolve_reason_error(r, plan->error);
}

/* ---- one side of a directory ---- */

static const char *absence_text(enum side_absence absence)
{
	switch (absence) {
	case SIDE_NO_PREVIOUS:
		return "the history has no earlier --whole for this directory. Leave out --again.";
	case SIDE_ALREADY_CHOSEN:
		return "a side was already chosen. To finish or change that choice, which also "
		       "undoes all changes since then, add --again.";
	case SIDE_IS_CHANGED_UNIT:
		return "it has changed since the sides met. Choosing single files can corrupt the "
		       "repository. Copy your work elsewhere, and clone or check it out again.";
	case SIDE_HAS_CHANGED_UNIT:
		return "it has changed since the sides met. To keep one side of the repository's "
		       "own data and of each file in conflict, use --all on the work tree instead "
		       "of --whole.";
	case SIDE_HAS_GIT:
		return "it has a git repository, whose branches peerfs merges when the sides meet. "
		       "Use --all instead of --whole. git status then shows what is left of the "
		       "other side.";
	case SIDE_INSEPARABLE:
		return "its sides cannot be separated. Choosing single files can corrupt a "
		       "database, so copy the directory first. Then run: peerfs conflicts";
	case SIDE_NO_CONFLICTS:
		break;
	}
	return "it has no conflicts inside, and no concurrent changes were found. "
	       "To list the files that were removed from it, run: peerfs versions DIR";
}

enum exits resolve_reason_side(struct folders_say *r, const struct side_plan *plan,
			       enum side_absence absence)
{
	const char *state = plan->has_begun ? "it was only partly restored (add --again to finish)"
					    : "nothing was changed";
	const enum err e = plan->error;

	assert(plan->outcome != SIDE_KEPT);
	if (plan->outcome == SIDE_ONLY_PLANNED)
		return say_conflict(r, "nothing was changed: it has changed since the sides met. "
				       "To see which changes would be undone, use --whole with "
				       "--dry-run. To undo them, use --whole with --yes.");
	if (plan->outcome == SIDE_NO_SIDES)
		return folders_failed(r, EXIT_CONFLICT, "%s: %s", state, absence_text(absence));
	return folders_failed(r, e == ERR_INVAL || e == ERR_NODATA ? EXIT_CONFLICT : exits_of(e),
			      "%s: %s", state, directory_failure(e));
}
