#!/bin/sh
# Before the packages are unpacked: carries the backup units of 0.8.0 over to tidal-backup.service, whose agent then declares
# the same policy. Delete this script in the release after, with the lines in the other scripts that mention it.
set -e
units=/etc/systemd/system
agent=$units/tidal-backup.service.d
saved=/var/lib/tidal-0.8.0-units.tar # for a downgrade

[ -e /usr/lib/systemd/system/tidal-backup-save.timer ] && [ -e /etc/tidal/backup.env ] && [ ! -e $saved ] || exit 0

is_on() { systemctl --quiet is-enabled "tidal-backup-$1" 2> /dev/null || systemctl --quiet is-active "tidal-backup-$1" 2> /dev/null; }

# calendars prints the save timer's OnCalendar= expressions. An empty one resets the list.
calendars() {
	timer=$units/tidal-backup-save.timer
	[ -f $timer ] || timer=/usr/lib/systemd/system/tidal-backup-save.timer
	awk 'sub(/^ *OnCalendar *= */, "") { list = $0 == "" ? "" : list $0 "\n" } END { printf "%s", list }' \
		$timer $(ls $units/tidal-backup-save.timer.d/*.conf 2> /dev/null)
}

# schedule prints the flags that come closest to the save timer: its median interval, from the time of its next run.
schedule() {
	runs=$(calendars | while read -r calendar; do
		LC_ALL=C systemd-analyze calendar --iterations=15 "$calendar" | sed -nE 's/^ *(Next elapse|Iter[a-z.]* #[0-9]+): //p' | date -f - +%s
	done | sort -nu | head -n 15)
	interval=$(echo "$runs" | awk 'NR > 1 { print $1 - last } { last = $1 }' | sort -n | sed -n 8p)

	if [ -n "$interval" ]; then
		format=%H:%M
		[ $((interval % 604800)) != 0 ] || format=%a,%H:%M # A weekly timer keeps its weekday.
		echo "--every=${interval}s --at=$(LC_ALL=C date -u -d "@$(echo "$runs" | head -n 1)" +$format)"
	elif grep -Eq "^BACKUP_EVERY=[\"']?0[\"']?$" /etc/tidal/backup.env; then
		echo --every=24h
	fi
}

# settings prints the lines of a drop-in with which the agent does only what the enabled units did.
settings() {
	if is_on save.timer; then
		flags=$(schedule)
		if [ "$flags" = "--every=86400s --at=02:00" ] && ! grep -q '^BACKUP_EVERY=' /etc/tidal/backup.env; then
			flags= # These are the defaults.
		fi
	elif ! is_on follow.service; then
		echo UnsetEnvironment=BACKUP_STORE
		return
	elif is_on prune.timer; then
		flags=--every=24h # The agent prunes only after a scheduled backup.
	else
		flags=--every=0
	fi

	is_on follow.service || flags="$flags --follow=false"
	if ! is_on prune.timer; then
		echo UnsetEnvironment=BACKUP_KEEP
		flags="$flags --keep=0"
	fi
	[ -z "$flags" ] || echo "Environment=\"BACKUP_FLAGS=$flags\""
}

lines=$(settings)
mkdir -p $agent
if [ -n "$lines" ]; then
	printf '%s\n' '# What the backup units of Tidal 0.8.0 did on this host. This overrides backup.env.' '[Service]' "$lines" > $agent/from-0.8.0.conf
	printf '%s\n' "tidal: tidal-backup.service replaces the backup units, with these settings in $agent/from-0.8.0.conf:" "$lines"
fi

# The operator's drop-ins may have credentials or a proxy. The agent can already write to a store outside the system's directories.
for file in $units/tidal-backup-follow.service.d/*.conf $units/tidal-backup-save.service.d/*.conf; do
	if [ ! -f "$file" ] || { [ "${file##*/}" = tidal-store.conf ] && ! grep -Eq '="?-?/(usr|etc|boot)/' "$file"; }; then
		continue
	elif grep -Eq '^ *(Exec[A-Za-z]*|Type|Restart) *=' "$file"; then
		echo "tidal: warning: $file changes how the unit runs, and was not carried over; it is in $saved"
	else
		directory=${file%.service.d/*}
		cp -p "$file" "$agent/0.8.0-${directory##*-}-${file##*/}"
	fi
done
rmdir $agent 2> /dev/null || true

cd $units
leftovers=$(ls -d ./*.wants/tidal-backup-* tidal-backup-* 2> /dev/null | grep -E 'tidal-backup-(follow|save|prune)\.(service|timer)(\.d)?$' || true)
(umask 077 && tar -cf $saved --files-from /dev/null $leftovers)

# This host need not have a member whose unit would start the agent.
if [ "$lines" != UnsetEnvironment=BACKUP_STORE ]; then
	mkdir -p multi-user.target.wants
	ln -sf /usr/lib/systemd/system/tidal-backup.service multi-user.target.wants/
fi
rm -rf $leftovers /var/lib/systemd/timers/stamp-tidal-backup-*.timer
