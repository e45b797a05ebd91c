# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/tree/git/worktree_rule.c src/replica/tree/git/worktree_rule.h \
	src/replica/tree/git/gitscan.c src/replica/tree/git/gitscan.h \
	src/replica/tree/git/gitobjects.c src/replica/tree/git/gitobjects.h \
	src/replica/tree/git/gitpacked.c src/replica/tree/git/gitpacked.h \
	src/replica/tree/git/gitstack.c src/replica/tree/git/gitstack.h \
	src/replica/tree/git/gitmerge.c src/replica/tree/git/gitmerge.h
