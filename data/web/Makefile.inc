# SPDX-License-Identifier: MIT
WEB_FILES = \
	data/web/base.css \
	data/web/views.css \
	data/web/index.html \
	data/web/actions.js \
	data/web/api.js \
	data/web/compare.js \
	data/web/conflicts.js \
	data/web/details.js \
	data/web/devices.js \
	data/web/dialog.js \
	data/web/diff.js \
	data/web/dom.js \
	data/web/files.js \
	data/web/format.js \
	data/web/invite.js \
	data/web/main.js \
	data/web/map.js \
	data/web/overview.js \
	data/web/paths.js \
	data/web/rates.js \
	data/web/residency.js \
	data/web/route.js \
	data/web/space.js \
	data/web/store.js \
	data/web/widgets.js \
	data/web/icon.svg
EXTRA_DIST += $(WEB_FILES) data/web/README.md

# src/cli/web/web_files.c includes the bytes of these files.
CLEANFILES += web_files.inc
src/cli/web/web_files.$(OBJEXT) tidy cppcheck: web_files.inc
web_files.inc: $(WEB_FILES) data/web/Makefile.inc
	$(AM_V_GEN)for file in $(WEB_FILES); do \
		test -s $(srcdir)/$$file || exit; \
		echo "FILE_OF(\"$${file#data/web}\","; \
		od -An -v -tu1 $(srcdir)/$$file | sed 's/[0-9][0-9]*/&,/g'; \
		echo ")"; \
	done >$@.tmp && mv $@.tmp $@
