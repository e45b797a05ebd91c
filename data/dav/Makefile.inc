# SPDX-License-Identifier: MIT
# WebDAV: Apache's configuration, and the user unit that confines Apache.
dist_pkgdata_DATA += data/dav/dav.conf data/dav/dav-check.sh
systemduserunit_DATA += data/dav/peerfs-dav@.service
EXTRA_DIST += data/dav/peerfs-dav.service.in
CLEANFILES += data/dav/peerfs-dav@.service
mount-programs: data/dav/peerfs-dav@.service
data/dav/peerfs-dav@.service: data/dav/peerfs-dav.service.in Makefile
	$(AM_V_GEN)$(MKDIR_P) data/dav && \
		sed 's|[@]pkgdatadir@|$(pkgdatadir)|g' \
		$(srcdir)/data/dav/peerfs-dav.service.in >$@.tmp && mv $@.tmp $@
