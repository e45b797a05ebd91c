/* SPDX-License-Identifier: MIT */
/* overtaken.h - versions that arrive while a program works on an earlier one */
#ifndef PEERFS_OVERTAKEN_H
#define PEERFS_OVERTAKEN_H

#include "replica/content/content.h"
#include "replica/content/protection.h"

#define OVERTAKEN_GRACE_USEC (UINT64_C(10) * 1000 * 1000)

struct file;
struct overtaken_editor;

void overtaken_begin_step(struct content *c, uint64_t now_usec);
/* Note an EV_OPEN that has succeeded, and set its results needs_reads and needs_exits. */
void overtaken_note_open(struct content *c, struct event *ev);
/* Note that a program has read from an open file. */
void overtaken_note_read(struct content *c, uint64_t file);
/* Note that the active draft of f has got its dot.  is_whole: it shows no byte of its base. */
void overtaken_note_commit(struct content *c, const struct file *f, bool is_whole);
/* Note that an event has put a file at a location, and set its result needs_exits.  If its caller
 * has not loaded that name, this counts as a load.  Call overtaken_note_name() afterwards. */
void overtaken_note_creation(struct content *c, const struct place *at, struct event *ev);
/* Note that a program has removed or renamed the file at a location. */
void overtaken_note_removal(struct content *c, const struct place *at, struct process_id by);
/* Note that a program has created, renamed or linked a file, which is now at a location. */
void overtaken_note_name(struct content *c, const struct place *at, struct process_id by);
/* Note that a record of another device is about to change a name of an inode. */
void overtaken_note_link(struct content *c, struct inode_id inode);
/* Note an EV_RELEASE, before it commits the file's draft. */
void overtaken_note_close(struct content *c, const struct event *ev);

/*
 * Return true if a save at this location would now replace an overtaken version of the file.
 * replacement is the file that takes its place, or {0, 0} if that is not known.  If the saver is
 * known, the copy is counted against what it has loaded.
 */
bool overtaken_is_at(struct content *c, struct inode_id file, const struct place *at,
		     struct inode_id replacement, struct process_id saver);
/* Like overtaken_is_at(), but return the reason. */
enum protection overtaken_judge(struct content *c, struct inode_id file, const struct place *at,
				struct inode_id replacement, struct process_id saver);
/* Like overtaken_is_at(), for the removal of a backup.  The file heir now has its former name. */
bool overtaken_is_in_backup(struct content *c, struct inode_id backup, const struct place *at,
			    struct inode_id heir, struct process_id saver);
/*
 * Return true if the active draft of f is a save over an overtaken version.  *ret_base receives the
 * version that the editor had, or zeros if that is not known.  It may be one of another inode.
 */
bool overtaken_spares_base(struct content *c, const struct file *f, bool overwrites_all,
			   struct dot *ret_base);

/* Return the timestamp of the version from which a program's save over an overtaken one starts.
 * Returns 0 if that is not known, and STALE_BASE_EXPIRED if the history lacks it. */
uint64_t overtaken_base_timestamp(struct content *c, const struct place *at, struct dot overtaken,
				  struct process_id saver);

/* Note that a location is about to become free, and that a new file there would complete a save
 * over an unseen version of a file.  Unless saver_pid is 0, only that process can complete it. */
void overtaken_note_vacancy(struct content *c, struct inode_id file, const struct place *at,
			    uint32_t saver_pid);
/* Find the k-th file, from 0, of the vacancies at a location.  Returns false if there is none. */
bool overtaken_find_vacancy(struct content *c, const struct place *at, uint32_t k,
			    struct inode_id *ret);
/* End the vacancies at a location that a process fills, up to the next one whose save that
 * completes, and return its file in *ret.  Returns false once all have ended. */
bool overtaken_fill_vacancy(struct content *c, const struct place *at, struct process_id by,
			    struct inode_id *ret);
/* Return true if a file may still get a name back, so that other devices must not collect it. */
bool overtaken_has_vacancies(const struct content *c);

/* Return the earliest start of a save that may still be judged.  A hand-over needs no entry whose
 * grace period has ended before that. */
uint64_t overtaken_horizon(const struct content *c);
/* Add an entry of the previous daemon.  Its grace period starts again. */
void overtaken_take_close(struct content *c, const struct overtaken_editor *editor);
void overtaken_take_vacancy(struct content *c, struct inode_id file, const struct place *at);

/* Return true if a program has opened the name at a place for reading, successfully or not. */
bool overtaken_has_opened(struct content *c, const struct place *at, struct process_id who);
/* Return true if a program has opened or created the file at a place. */
bool overtaken_has_load(struct content *c, const struct place *at, struct process_id who);
/* Return true if a version is the last that a program has read or saved at a place. */
bool overtaken_has_version(struct content *c, const struct place *at, struct process_id who,
			   struct dot version);

#endif
