# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/term/yes_no.c src/cli/term/yes_no.h \
	src/cli/term/audience.c src/cli/term/audience.h \
	src/cli/term/confirm.c src/cli/term/confirm.h \
	src/cli/term/dialog.c src/cli/term/dialog.h \
	src/cli/term/form.c src/cli/term/form.h \
	src/cli/term/interrupt.c src/cli/term/interrupt.h \
	src/cli/term/output.c src/cli/term/output.h \
	src/cli/term/progress.c src/cli/term/progress.h \
	src/cli/term/terminal.c src/cli/term/terminal.h
