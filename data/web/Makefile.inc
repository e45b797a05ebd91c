# SPDX-License-Identifier: MIT
STATE_ICONS = \
	data/web/peerfs-off.svg \
	data/web/peerfs-problem.svg \
	data/web/peerfs-syncing.svg \
	data/web/peerfs-stalled.svg \
	data/web/peerfs-quiet.svg \
	data/web/peerfs-ready.svg
WEB_FILES = \
	$(STATE_ICONS) \
	data/web/base.css \
	data/web/setup.css \
	data/web/views.css \
	data/web/receive.css \
	data/web/index.html \
	data/web/receive.html \
	data/web/actions.js \
	data/web/activity.js \
	data/web/advice.js \
	data/web/api.js \
	data/web/batch.js \
	data/web/compare.js \
	data/web/computers.js \
	data/web/conflicts.js \
	data/web/decisions.js \
	data/web/details.js \
	data/web/devices.js \
	data/web/dialog.js \
	data/web/diff.js \
	data/web/dom.js \
	data/web/exif.js \
	data/web/files.js \
	data/web/folder.js \
	data/web/format.js \
	data/web/formats.js \
	data/web/help.js \
	data/web/invitation.js \
	data/web/guests.js \
	data/web/invite.js \
	data/web/limits.js \
	data/web/local.js \
	data/web/login.js \
	data/web/main.js \
	data/web/map.js \
	data/web/overview.js \
	data/web/paper.js \
	data/web/paths.js \
	data/web/personal.js \
	data/web/picker.js \
	data/web/plan.js \
	data/web/recovery.js \
	data/web/preview.js \
	data/web/problems.js \
	data/web/questions.js \
	data/web/rates.js \
	data/web/receive.js \
	data/web/recent.js \
	data/web/removal.js \
	data/web/residency.js \
	data/web/route.js \
	data/web/rules.js \
	data/web/selection.js \
	data/web/sending.js \
	data/web/settings.js \
	data/web/setup.js \
	data/web/share.js \
	data/web/space.js \
	data/web/store.js \
	data/web/sums.js \
	data/web/thumbnails.js \
	data/web/tidy.js \
	data/web/upload.js \
	data/web/viewer.js \
	data/web/widgets.js \
	data/web/icon.svg
EXTRA_DIST += $(WEB_FILES) data/web/README.md

# For src/cli/web/web_files.c: an array with #embed for each file, and the list WEB_FILES(row).  The
# checksum is for ccache, which does not notice a change of an embedded file.
CLEANFILES += web_files.inc
src/cli/web/web_files.$(OBJEXT) tidy analyze: web_files.inc
web_files.inc: $(WEB_FILES) data/web/Makefile.inc
	$(AM_V_GEN)rows=; count=0; { for file in $(WEB_FILES); do \
		count=$$((count + 1)); \
		rows="$$rows row(\"$${file#data/web}\", file_$$count)"; \
		printf 'static const uint8_t file_%s[] = {\n#embed "%s" /* %s */\n};\n' \
			$$count "$(srcdir)/$$file" "$$(cksum <$(srcdir)/$$file)"; \
	done; echo "#define WEB_FILES(row)$$rows"; } >$@.tmp && mv $@.tmp $@

# The units of "peerfs web --listen".  The system template runs for the user that the instance names.
systemduserunit_DATA += data/peerfs-web.service
systemdsystemunit_DATA += data/peerfs-web@.service
EXTRA_DIST += data/peerfs-web.service.in
CLEANFILES += data/peerfs-web.service data/peerfs-web@.service
data/peerfs-web.service: data/peerfs-web.service.in Makefile
	$(AM_V_GEN)$(MKDIR_P) data && \
		sed 's|[@]bindir@|$(bindir)|g' $(srcdir)/data/peerfs-web.service.in >$@.tmp && mv $@.tmp $@
data/peerfs-web@.service: data/peerfs-web.service
	$(AM_V_GEN)sed -e '/^Description=/a After=network.target remote-fs.target nss-user-lookup.target' \
		-e '/^\[Service]/a User=%i' -e 's/web\.env/web-%i.env/' \
		-e 's/^WantedBy=.*/WantedBy=multi-user.target/' data/peerfs-web.service >$@.tmp && mv $@.tmp $@
