# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# Check the settings of peerfs-dav@FOLDER, in its sandbox and before Apache starts.
# Usage: sh dav-check.sh FOLDER SETTINGS-FILE
folder=$1 settings=$2

refuse() {
	printf 'cannot start: %s\n' "$1"
	exit 1
}

# Apache sees all of /served, so only the mounted folder may be there, and no store.
cd /served || exit
stray=$(find . -type d -exec test -d '{}/.peerfs' ';' -prune -o ! -type d -printf %P -quit \
	2>/dev/null)
if [ -n "$stray" ]; then
	refuse "~/served/$folder/$stray is not in a mounted folder. Move it away."
fi

# systemd skips a line that it cannot use, so Apache would serve the default directory and port.
line=$(grep -sanEv -m 1 '^\s*($|[#;]|(DIRECTORY|PORT)\s*=)' "$settings" | cut -d : -f 1)
if [ -n "$line" ]; then
	refuse "line $line of ~/dav/$folder.env must start with DIRECTORY=, PORT= or #. \
Save the file as UTF-8 without a byte order mark."
fi

case $PORT in '' | *[[:space:]]*)
	refuse "PORT must be a port or ADDRESS:PORT, not \"$PORT\". Put a comment on its own line."
esac

# Outside the folder are the TLS key and the passwords.
case /$DIRECTORY/ in */../*)
	refuse 'DIRECTORY must not contain "..". Name a directory of the folder.'
esac

# This is no error, because a member may still create the directory.
if [ -d files/.peerfs ] && [ ! -d "files/$DIRECTORY" ]; then
	printf 'the folder has no directory "%s", so every request fails. %s\n' "$DIRECTORY" \
		"Create it, or correct DIRECTORY in ~/dav/$folder.env."
fi
