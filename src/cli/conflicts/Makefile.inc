# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/conflicts/build_hints.c src/cli/conflicts/build_hints.h \
	src/cli/conflicts/git_resolve.c src/cli/conflicts/git_resolve.h \
	src/cli/conflicts/merge_text.c src/cli/conflicts/merge_text.h \
	src/cli/conflicts/merge_conflicts.c src/cli/conflicts/merge_conflicts.h
