# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/plans/plan_context.h \
	src/replica/plans/past_files.c src/replica/plans/past_files.h \
	src/replica/plans/past_path.c src/replica/plans/past_path.h \
	src/replica/plans/succession.c src/replica/plans/succession.h \
	src/replica/plans/thinned_time.c src/replica/plans/thinned_time.h \
	src/replica/plans/deletion_start.c src/replica/plans/deletion_start.h \
	src/replica/plans/version_choice.c src/replica/plans/version_choice.h \
	src/replica/plans/readable_choice.c src/replica/plans/readable_choice.h \
	src/replica/plans/plan_actions.c src/replica/plans/plan_actions.h \
	src/replica/plans/staged_plan.h \
	src/replica/plans/put_plan.c src/replica/plans/put_plan.h \
	src/replica/plans/restore_plan.c src/replica/plans/restore_plan.h \
	src/replica/plans/unreadable_plan.c src/replica/plans/unreadable_plan.h \
	src/replica/plans/refill_plan.c src/replica/plans/refill_plan.h \
	src/replica/plans/git_conflict.c src/replica/plans/git_conflict.h \
	src/replica/plans/keep_option.h \
	src/replica/plans/conflict_set.c src/replica/plans/conflict_set.h \
	src/replica/plans/conflict_group.c src/replica/plans/conflict_group.h \
	src/replica/plans/resolve_choice.c src/replica/plans/resolve_choice.h \
	src/replica/plans/resolve_plan.c src/replica/plans/resolve_plan.h \
	src/replica/plans/side_plan.c src/replica/plans/side_plan.h \
	src/replica/plans/merge_plan.c src/replica/plans/merge_plan.h
