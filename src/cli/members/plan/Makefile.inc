# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/members/plan/adopt_start.c src/cli/members/plan/adopt_start.h \
	src/cli/members/plan/join_request.c src/cli/members/plan/join_request.h \
	src/cli/members/plan/lone_folder.c src/cli/members/plan/lone_folder.h \
	src/cli/members/plan/paper_plan.c src/cli/members/plan/paper_plan.h \
	src/cli/members/plan/team_plan.c src/cli/members/plan/team_plan.h \
	src/cli/members/plan/plan.c src/cli/members/plan/plan.h \
	src/cli/members/plan/plan_dir.c src/cli/members/plan/plan_dir.h \
	src/cli/members/plan/plan_form.c src/cli/members/plan/plan_form.h \
	src/cli/members/plan/plan_run.c src/cli/members/plan/plan_run.h \
	src/cli/members/plan/plan_state.h \
	src/cli/members/plan/setup_resume.c src/cli/members/plan/setup_resume.h
