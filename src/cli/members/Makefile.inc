# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/members/address.c src/cli/members/address.h \
	src/cli/members/adopt_start.c src/cli/members/adopt_start.h \
	src/cli/members/bucket_recovery.c src/cli/members/bucket_recovery.h \
	src/cli/members/create.c src/cli/members/create.h \
	src/cli/members/full_copy.c src/cli/members/full_copy.h \
	src/cli/members/invite.c src/cli/members/invite.h \
	src/cli/members/inviting.c src/cli/members/inviting.h \
	src/cli/members/join_input.c src/cli/members/join_input.h \
	src/cli/members/join_request.c src/cli/members/join_request.h \
	src/cli/members/last_copies.c src/cli/members/last_copies.h \
	src/cli/members/leaving.c src/cli/members/leaving.h \
	src/cli/members/paper_ask.c src/cli/members/paper_ask.h \
	src/cli/members/paper_command.c src/cli/members/paper_command.h \
	src/cli/members/paper_folders.c src/cli/members/paper_folders.h \
	src/cli/members/paper_print.c src/cli/members/paper_print.h \
	src/cli/members/paper_plan.c src/cli/members/paper_plan.h \
	src/cli/members/until.c src/cli/members/until.h \
	src/cli/members/person.c src/cli/members/person.h \
	src/cli/members/leftovers.c src/cli/members/leftovers.h \
	src/cli/members/invitations.c src/cli/members/invitations.h \
	src/cli/members/offer_keeper.c src/cli/members/offer_keeper.h \
	src/cli/members/offering.c src/cli/members/offering.h \
	src/cli/members/own_folders.c src/cli/members/own_folders.h \
	src/cli/members/own_question.c src/cli/members/own_question.h \
	src/cli/members/setup_resume.c src/cli/members/setup_resume.h \
	src/cli/members/namesakes.c src/cli/members/namesakes.h \
	src/cli/members/pair.c src/cli/members/pair.h \
	src/cli/members/place.c src/cli/members/place.h \
	src/cli/members/plan.c src/cli/members/plan.h \
	src/cli/members/plan_form.c src/cli/members/plan_form.h \
	src/cli/members/plan_run.c src/cli/members/plan_run.h \
	src/cli/members/recovery_offer.c src/cli/members/recovery_offer.h \
	src/cli/members/qr.h \
	src/cli/members/rename.c src/cli/members/rename.h \
	src/cli/members/setup.c src/cli/members/setup.h \
	src/cli/members/owner_key.c src/cli/members/owner_key.h \
	src/cli/members/owner_recovery.c src/cli/members/owner_recovery.h \
	src/cli/members/sheet.c src/cli/members/sheet.h \
	src/cli/members/sheet_restore.c src/cli/members/sheet_restore.h \
	src/cli/members/sheet_session.c src/cli/members/sheet_session.h \
	src/cli/members/sheet_words.c src/cli/members/sheet_words.h \
	src/cli/members/store_place.c src/cli/members/store_place.h \
	src/cli/members/unattended.c src/cli/members/unattended.h
if QRENCODE
libcli_a_SOURCES += src/cli/members/qr.c
else
libcli_a_SOURCES += src/cli/members/qr_none.c
endif
