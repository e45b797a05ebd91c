# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/watch/desktop.c src/cli/watch/desktop.h \
	src/cli/watch/dir_watch.c src/cli/watch/dir_watch.h \
	src/cli/watch/event_stream.c src/cli/watch/event_stream.h \
	src/cli/watch/event_text.c src/cli/watch/event_text.h \
	src/cli/watch/exporter.c src/cli/watch/exporter.h \
	src/cli/watch/log_file.c src/cli/watch/log_file.h \
	src/cli/watch/log_journal.c src/cli/watch/log_journal.h \
	src/cli/watch/log_lines.c src/cli/watch/log_lines.h \
	src/cli/watch/log_show.c src/cli/watch/log_show.h \
	src/cli/watch/notifier.c src/cli/watch/notifier.h \
	src/cli/watch/prometheus.c src/cli/watch/prometheus.h \
	src/cli/watch/reminders.c src/cli/watch/reminders.h \
	src/cli/watch/sample.c src/cli/watch/sample.h \
	src/cli/watch/screen.c src/cli/watch/screen.h \
	src/cli/watch/top.c src/cli/watch/top.h \
	src/cli/watch/top_view.c src/cli/watch/top_view.h
