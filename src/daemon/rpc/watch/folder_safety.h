/* SPDX-License-Identifier: MIT */
/*
 * folder_safety.h - whether a folder is safe
 *
 * This is the only place that decides it.  JSON, the metrics and the headline of "status" read the
 * result.  The census knows only the shared tree, so each other kind of work that can be on this
 * computer alone needs a fact here.
 */
#ifndef PEERFS_FOLDER_SAFETY_H
#define PEERFS_FOLDER_SAFETY_H

#include "replica/parts/copies/census.h"

struct folder_safety_facts {
	enum census_safety census;
	uint32_t copies; /* as in struct census_report */
	bool has_personal_at_risk; /* a personal file or an edited copy: see unionfs_personal.h */
	bool has_unpublished_commits; /* They are in the journal of a database. */
	bool has_former_builds; /* STORED(0.10.0): that release has kept such directories local. */
};

enum folder_safety {
	FOLDER_SAFE,
	FOLDER_UNCONFIRMED, /* No file is known to be in only one place. */
	FOLDER_SINGLE_COPY, /* of a shared file */
	FOLDER_LOCAL_WORK, /* Something outside the shared tree is only on this computer. */
};

enum folder_safety folder_safety_decide(const struct folder_safety_facts *facts);

#endif
