#!/bin/sh
# After the packages were unpacked: the user of the service, and its unit. The service is not started: it needs a
# configuration first. After an upgrade it runs the former version until it is restarted, one member after the other:
# tidalctl rolling restart.
set -e
if command -v systemd-sysusers > /dev/null; then systemd-sysusers tidal.conf; fi

[ -d /run/systemd/system ] || exit 0

# Until now, the units of 0.8.0 have been running. Its bundles came without the agent's files. See preinstall.sh.
systemctl --quiet stop 'tidal-backup-*' 2> /dev/null || true
systemctl --quiet reset-failed 'tidal-backup-*' || true
systemctl daemon-reload
if [ -e /etc/tidal/member.env ] && [ ! -e /etc/tidal/backup-agent.env ]; then
	echo '{}' | tidalctl backup restore-step backups | grep '"error"' >&2 || true
fi

# The backup agent continues where it has stopped, so it can take the new version at once.
if systemctl --quiet is-active tidald.service tidal-backup.service || systemctl --quiet is-enabled tidal-backup.service; then
	systemctl --no-block restart tidal-backup.service || true
fi
