# SPDX-License-Identifier: MIT
applicationsdir = $(datadir)/applications
appicondir = $(datadir)/icons/hicolor/scalable/apps
nautilusdir = $(datadir)/nautilus-python/extensions
sleepwantsdir = $(systemdsystemunitdir)/sleep.target.wants
dist_applications_DATA = data/desktop/peerfs.desktop
dist_nautilus_DATA = data/desktop/peerfs_nautilus.py
dist_systemdsystemunit_DATA = data/desktop/peerfs-sleep.service

# The tray shows the same icons as the page's tab.
stateicondir = $(datadir)/icons/hicolor/scalable/status
stateicon_DATA = $(STATE_ICONS)
bin_SCRIPTS = peerfs-tray
EXTRA_DIST += data/desktop/peerfs_tray.py
CLEANFILES += peerfs-tray
peerfs-tray: data/desktop/peerfs_tray.py
	$(AM_V_GEN)$(INSTALL_SCRIPT) $(srcdir)/data/desktop/peerfs_tray.py $@

install-data-local:
	$(MKDIR_P) '$(DESTDIR)$(sleepwantsdir)' '$(DESTDIR)$(appicondir)'
	ln -sf ../peerfs-sleep.service '$(DESTDIR)$(sleepwantsdir)'
	$(INSTALL_DATA) $(srcdir)/data/web/icon.svg '$(DESTDIR)$(appicondir)/peerfs.svg'

uninstall-local:
	rm -f '$(DESTDIR)$(sleepwantsdir)/peerfs-sleep.service' '$(DESTDIR)$(appicondir)/peerfs.svg'
