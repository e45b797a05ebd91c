# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/tree/undo/unchanged.c src/replica/tree/undo/unchanged.h \
	src/replica/tree/undo/untrash.c src/replica/tree/undo/untrash.h \
	src/replica/tree/undo/revert_scope.c src/replica/tree/undo/revert_scope.h \
	src/replica/tree/undo/revert.c src/replica/tree/undo/revert.h
