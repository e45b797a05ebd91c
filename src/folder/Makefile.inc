# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/folder/admission.c src/folder/admission.h \
	src/folder/arrivals.c src/folder/arrivals.h \
	src/folder/bucket_claim.c src/folder/bucket_claim.h \
	src/folder/bucket_log.c src/folder/bucket_log.h \
	src/folder/bucket_mover.c src/folder/bucket_mover.h \
	src/folder/hostbucket.c src/folder/hostbucket.h \
	src/folder/host.c src/folder/host.h \
	src/folder/host_impl.h \
	src/folder/hostcards.c \
	src/folder/hostcare.c \
	src/folder/hosterase.c src/folder/hosterase.h \
	src/folder/hostgit.c \
	src/folder/hosthands.c \
	src/folder/hosthealth.c \
	src/folder/hosthistory.c src/folder/hosthistory.h \
	src/folder/hostjournal.c src/folder/hostjournal.h \
	src/folder/hostload.c src/folder/hostload.h \
	src/folder/hostplain.c src/folder/hostplain.h \
	src/folder/hostprivate.c \
	src/folder/hostio.c src/folder/hostio.h \
	src/folder/hostrebuild.c src/folder/hostrebuild.h \
	src/folder/hostrebuild_job.c src/folder/hostrebuild_job.h \
	src/folder/hostseed.c src/folder/hostseed.h \
	src/folder/hostsalvage.c src/folder/hostsalvage.h \
	src/folder/hostscrub.c src/folder/hostscrub.h \
	src/folder/hoststart.c src/folder/hoststart.h \
	src/folder/hosttime.c \
	src/folder/import.c src/folder/import.h \
	src/folder/inbox.c src/folder/inbox.h \
	src/folder/log_objects.c src/folder/log_objects.h \
	src/folder/plain.c src/folder/plain.h \
	src/folder/recovery_build.c src/folder/recovery_build.h \
	src/folder/recovery_fetch.c src/folder/recovery_fetch.h \
	src/folder/hostrepair.c src/folder/hostrepair.h \
	src/folder/hostrepair_files.c src/folder/hostrepair_files.h \
	src/folder/residency.c src/folder/residency.h \
	src/folder/tour.c src/folder/tour.h
