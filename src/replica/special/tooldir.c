// SPDX-License-Identifier: MIT
/* tooldir.c - recognize a tool's directory by the marker that the tool has put into it */
#include "replica/special/tooldir.h"
#include "base/text.h"
#include <assert.h>

#define PREFIX_PARTS ".gitignore .lock cachedir.tag bin etc include lib lib64 man scripts share "

/* Environments come first, because uv and pixi give theirs a CACHEDIR.TAG too. */
static const struct tooldir_marker markers[] = {
	{"pyvenv.cfg", .parts = PREFIX_PARTS "pyvenv.cfg"},
	{"conda-meta", .is_dir = true,
	 .parts = PREFIX_PARTS ".condarc .messages.txt .nonadmin compiler_compat conda-meta "
			       "condabin doc envs fonts libexec mkspecs nvvm phrasebooks pkgs "
			       "plugins qml resources sbin shell ssl targets translations var "
			       "aarch64-conda-linux-gnu x86_64-conda-linux-gnu "
			       "x86_64-conda_cos6-linux-gnu x86_64-conda_cos7-linux-gnu"},
	/* The Cache Directory Tagging Specification, which Cargo and others follow */
	{"CACHEDIR.TAG", .signature = "Signature: 8a477f597d28d172789f06886806bc55"},
	{"meson-private", .is_dir = true, .may_hold_results = true},
};

const struct tooldir_marker *tooldir_find(tooldir_has *has, void *arg)
{
	for (size_t k = 0; k < ARRAY_LEN(markers); k++)
		if (has(arg, &markers[k]))
			return &markers[k];
	return NULL;
}

bool tooldir_owns(const struct tooldir_marker *marker, struct bytes entry)
{
	assert(marker);
	return !marker->parts || text_is_one_of(entry, marker->parts);
}
