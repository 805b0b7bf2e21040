#!/bin/sh
# Before the packages are removed, which is not before an upgrade: the services end. The data stays in /var/lib/tidal.
set -e
case "$1" in
remove | 0)
	if [ -d /run/systemd/system ]; then
		systemctl --no-reload disable --now tidald.service tidal-backup.service
	fi
	;;
esac
