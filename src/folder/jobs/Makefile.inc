# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/folder/jobs/hostpersonal.c src/folder/jobs/hostpersonal.h \
	src/folder/jobs/sealed_attrs.c src/folder/jobs/sealed_attrs.h \
	src/folder/jobs/sealed_slots.c src/folder/jobs/sealed_slots.h \
	src/folder/jobs/sealing_keys.c src/folder/jobs/sealing_keys.h \
	src/folder/jobs/sealing_pins.c src/folder/jobs/sealing_pins.h \
	src/folder/jobs/hostcensus.c src/folder/jobs/hostcensus.h \
	src/folder/jobs/hostgit.c \
	src/folder/jobs/hostcards.c \
	src/folder/jobs/hostjournal.c src/folder/jobs/hostjournal.h \
	src/folder/jobs/hosterase.c src/folder/jobs/hosterase.h \
	src/folder/jobs/hostscrub.c \
	src/folder/jobs/hostprobe.c src/folder/jobs/hostprobe.h \
	src/folder/jobs/hostplain.c src/folder/jobs/hostplain.h \
	src/folder/jobs/hostcare.c \
	src/folder/jobs/hosttime.c \
	src/folder/jobs/hostrebuild_job.c src/folder/jobs/hostrebuild_job.h
