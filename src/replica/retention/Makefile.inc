# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/retention/backlog.c src/replica/retention/backlog.h \
	src/replica/retention/cache_share.c src/replica/retention/cache_share.h \
	src/replica/retention/supplier.c src/replica/retention/supplier.h \
	src/replica/retention/cache.c src/replica/retention/cache.h \
	src/replica/retention/collect.c src/replica/retention/collect.h \
	src/replica/retention/copy_grade.h \
	src/replica/retention/deferred.c src/replica/retention/deferred.h \
	src/replica/retention/departure.c src/replica/retention/departure.h \
	src/replica/retention/history_gap.c src/replica/retention/history_gap.h \
	src/replica/retention/rescue_list.c src/replica/retention/rescue_list.h \
	src/replica/retention/lifetime.c src/replica/retention/lifetime.h \
	src/replica/retention/purge_plan.c src/replica/retention/purge_plan.h \
	src/replica/retention/reachable.c src/replica/retention/reachable.h \
	src/replica/retention/unreadable.c src/replica/retention/unreadable.h \
	src/replica/retention/duty.c src/replica/retention/duty.h \
	src/replica/retention/fallback.c src/replica/retention/fallback.h \
	src/replica/retention/hold_survey.c src/replica/retention/hold_survey.h \
	src/replica/retention/offers.c src/replica/retention/offers.h \
	src/replica/retention/disk_order.c src/replica/retention/disk_order.h \
	src/replica/retention/disk_reserve.c src/replica/retention/disk_reserve.h \
	src/replica/retention/evict.c src/replica/retention/evict.h \
	src/replica/retention/helper_cache.c src/replica/retention/helper_cache.h \
	src/replica/retention/helper_check.c src/replica/retention/helper_check.h \
	src/replica/retention/helper_keeper.c src/replica/retention/helper_keeper.h \
	src/replica/retention/keepers.c src/replica/retention/keepers.h \
	src/replica/retention/working_set.c src/replica/retention/working_set.h
