# SPDX-License-Identifier: MIT
systemduserunit_DATA = data/peerfs.service
EXTRA_DIST += data/peerfs.service.in
CLEANFILES += data/peerfs.service
data/peerfs.service: data/peerfs.service.in Makefile
	$(AM_V_GEN)$(MKDIR_P) data && \
		sed 's|[@]sbindir@|$(sbindir)|g; s|[@]bindir@|$(bindir)|g' $(srcdir)/data/peerfs.service.in >$@.tmp && \
		mv $@.tmp $@

# updatedb has no directory for additions: this is for root to link, as peerfs(1) says.
dist_pkgdata_DATA = data/plocate-updatedb.conf

dist_pkgdata_DATA += data/prometheus-alerts.yml

# Firewall profiles.  ufw reads only /etc, where the Debian package puts a copy.
firewallddir = $(prefix)/lib/firewalld/services
dist_firewalld_DATA = data/firewall/peerfs.xml
dist_pkgdata_DATA += data/firewall/peerfs.ufw

# "peerfs autostart on" writes the user unit from the lines in peerfs.service.inc.
CLEANFILES += peerfs.service.inc
AM_CPPFLAGS += -I$(builddir)
src/cli/mounts/unit_file.$(OBJEXT) tidy analyze: peerfs.service.inc
peerfs.service.inc: data/peerfs.service.in
	$(AM_V_GEN)sed 's/[\\"]/\\&/g; s/.*/"&",/' $(srcdir)/data/peerfs.service.in >$@.tmp && \
		mv $@.tmp $@

# The system template is the user unit, run for the user that the instance names.
systemdsystemunit_DATA = data/peerfs@.service
CLEANFILES += data/peerfs@.service
data/peerfs@.service: data/peerfs.service
	$(AM_V_GEN)sed -e 's/^Description=.*/Description=peerfs: the shared folders of %i/' \
		-e '/^Description=/a After=network.target remote-fs.target nss-user-lookup.target' \
		-e '/^Type=/a User=%i' -e 's/daemon hook .*/& --user %i/' \
		-e 's/^WantedBy=.*/WantedBy=multi-user.target/' data/peerfs.service >$@.tmp && \
		mv $@.tmp $@

systemdsystemunit_DATA += data/peerfs-helper.service
EXTRA_DIST += data/peerfs-helper.service.in
CLEANFILES += data/peerfs-helper.service
data/peerfs-helper.service: data/peerfs-helper.service.in Makefile
	$(AM_V_GEN)$(MKDIR_P) data && \
		sed 's|[@]sbindir@|$(sbindir)|g; s|[@]bindir@|$(bindir)|g' \
		$(srcdir)/data/peerfs-helper.service.in >$@.tmp && mv $@.tmp $@

bashcompletiondir = $(datadir)/bash-completion/completions
zshcompletiondir = $(datadir)/zsh/site-functions
fishcompletiondir = $(datadir)/fish/vendor_completions.d
dist_bashcompletion_DATA = completions/bash/peerfs
dist_zshcompletion_DATA = completions/zsh/_peerfs
dist_fishcompletion_DATA = completions/fish/peerfs.fish
