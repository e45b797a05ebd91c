# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/plans/plan_context.h \
	src/replica/plans/past_path.c src/replica/plans/past_path.h \
	src/replica/plans/thinned_time.c src/replica/plans/thinned_time.h \
	src/replica/plans/deletion_start.c src/replica/plans/deletion_start.h \
	src/replica/plans/version_choice.c src/replica/plans/version_choice.h \
	src/replica/plans/readable_choice.c src/replica/plans/readable_choice.h
