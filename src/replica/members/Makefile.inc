# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/members/access_date.c src/replica/members/access_date.h \
	src/replica/members/ancestry.c src/replica/members/ancestry.h \
	src/replica/members/owner_pin.c src/replica/members/owner_pin.h \
	src/replica/members/owner_rule.c src/replica/members/owner_rule.h \
	src/replica/members/cards.c src/replica/members/cards.h \
	src/replica/members/grants.c src/replica/members/grants.h \
	src/replica/members/roster_guest.c src/replica/members/roster_guest.h \
	src/replica/members/roster.c src/replica/members/roster.h \
	src/replica/members/roster_addresses.c \
	src/replica/members/roster_ask.c \
	src/replica/members/roster_dates.c src/replica/members/roster_dates.h \
	src/replica/members/roster_impl.h \
	src/replica/members/roster_keys.c \
	src/replica/members/roster_names.c \
	src/replica/members/roster_owner.c src/replica/members/roster_owner.h \
	src/replica/members/roster_quota.c \
	src/replica/members/roster_recovery.c src/replica/members/roster_recovery.h \
	src/replica/members/roster_removal.c src/replica/members/roster_removal.h \
	src/replica/members/roster_departures.c src/replica/members/roster_departures.h \
	src/replica/members/roster_people.c src/replica/members/roster_people.h \
	src/replica/members/roster_rules.c \
	src/replica/members/roster_undo.c src/replica/members/roster_undo.h \
	src/replica/members/roster_void.c src/replica/members/roster_void.h \
	src/replica/members/roster_warning.c src/replica/members/roster_warning.h \
	src/replica/members/roster_write.c \
	src/replica/members/seats.c src/replica/members/seats.h
