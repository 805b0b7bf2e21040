#!/bin/sh
# After the packages were unpacked: the user of the service, and its unit. The service is not started: it needs a
# configuration first. After an upgrade it runs the former version until it is restarted, one member after the other:
# tidalctl rolling restart.
set -e
if command -v systemd-sysusers > /dev/null; then systemd-sysusers tidal.conf; fi

# The unit that saves backups announces one for each night. That would be wrong for a timer whose times the operator has changed.
settings=/etc/tidal/backup.env
timer=/etc/systemd/system/tidal-backup-save.timer
if [ -f $settings ] && ! grep -q '^BACKUP_EVERY=' $settings && grep -qs '^On' $timer $timer.d/*.conf; then
	printf '\n%s\n%s\n' '# The longest time between two runs of tidal-backup-save.timer, such as 7d; 0: a missed backup is only a warning.' BACKUP_EVERY=0 >> $settings
fi

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	# A backup follower continues where it has stopped, so it can take the new version at once.
	systemctl --no-block try-restart tidal-backup-follow.service || true
fi
