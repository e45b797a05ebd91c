# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/folder/admission.c src/folder/admission.h \
	src/folder/arrivals.c src/folder/arrivals.h \
	src/folder/disk_share.c src/folder/disk_share.h \
	src/folder/host.c src/folder/host.h \
	src/folder/host_impl.h \
	src/folder/hostcontent.c \
	src/folder/hostdrain.c src/folder/hostdrain.h \
	src/folder/hostearly.c src/folder/hostearly.h \
	src/folder/hostcolleagues.c src/folder/hostcolleagues.h \
	src/folder/hostdistrust.c src/folder/hostdistrust.h \
	src/folder/hostfeed.c src/folder/hostfeed.h \
	src/folder/hosthands.c \
	src/folder/hosthealth.c \
	src/folder/hosthistory.c src/folder/hosthistory.h \
	src/folder/hostload.c src/folder/hostload.h \
	src/folder/hostlocal.c src/folder/hostlocal.h \
	src/folder/hostio.c src/folder/hostio.h \
	src/folder/hostrebuild.c src/folder/hostrebuild.h \
	src/folder/hostreceipts.c src/folder/hostreceipts.h \
	src/folder/hostpatch.c src/folder/hostpatch.h \
	src/folder/hostseed.c src/folder/hostseed.h \
	src/folder/hostseek.c src/folder/hostseek.h \
	src/folder/hostsaves.c src/folder/hostsaves.h \
	src/folder/hostsleep.c src/folder/hostsleep.h \
	src/folder/hostspace.c src/folder/hostspace.h \
	src/folder/hoststep.c \
	src/folder/inbox.c src/folder/inbox.h \
	src/folder/jobs.c src/folder/jobs.h \
	src/folder/metering.c src/folder/metering.h \
	src/folder/outgoing.c src/folder/outgoing.h \
	src/folder/plain.c src/folder/plain.h \
	src/folder/plain_journal.c src/folder/plain_journal.h \
	src/folder/missing.c src/folder/missing.h \
	src/folder/readback.c src/folder/readback.h \
	src/folder/residency.c src/folder/residency.h \
	src/folder/tour.c src/folder/tour.h
