#!/bin/sh
# After the packages were removed. A purge deletes the keys, the certificates and the settings in /etc/tidal. It never deletes what
# cannot be made again: the data of a member, a backup store, the directory of "tidalctl init", or the identity of encrypted backups.
set -e
dir=${DPKG_ROOT:-}/etc/tidal
units=${DPKG_ROOT:-}/etc/systemd/system

# irreplaceable succeeds for a path that a purge has to keep.
irreplaceable() {
	if [ -L "$1" ]; then
		return 1
	elif [ -d "$1" ]; then
		[ -e "$1/votes" ] || [ -d "$1/groups" ] || [ -d "$1/backups" ] || [ -e "$1/authority.key" ]
	else
		[ "${1##*/}" = authority.key ] || { [ -f "$1" ] && grep -qs '^AGE-SECRET-KEY-' "$1"; }
	fi
}

# purge deletes what is in a directory. It follows no link, and enters no other file system.
purge() {
	for path in "$1"/* "$1"/.[!.]* "$1"/..?*; do
		if [ ! -e "$path" ] && [ ! -L "$path" ]; then
			continue
		elif irreplaceable "$path" || { [ ! -L "$path" ] && mountpoint -q "$path"; }; then
			echo "tidal: $path was kept; delete it yourself if you no longer need it"
		elif [ -d "$path" ] && [ ! -L "$path" ]; then
			purge "$path"
		else
			rm -f "$path"
		fi
	done
	rmdir "$1" 2> /dev/null || true
}

# named prints the values of some settings in files of /etc/tidal.
named() {
	pattern=$1
	shift
	cat "$@" 2> /dev/null | grep -v '^ *#' | grep -oE "$pattern" | sed -E "s/^[^:=]*[:=] *//; s/[\"']//g" || true
}

# After a downgrade to 0.8.0, or a failed upgrade from it, its backup units take over again; see preinstall.sh.
saved=${DPKG_ROOT:-}/var/lib/tidal-0.8.0-units.tar
if [ -e "${DPKG_ROOT:-}/usr/lib/systemd/system/tidal-backup-save.timer" ] && [ -e "$saved" ]; then
	tar -xf "$saved" -C "$units"
	rm -f "$saved" "$units"/tidal-backup.service.d/*0.8.0*.conf "$units/multi-user.target.wants/tidal-backup.service"
	if [ -d /run/systemd/system ]; then
		systemctl --quiet stop tidal-backup.service || true
		systemctl daemon-reload
		for unit in tidal-backup-follow.service tidal-backup-save.timer tidal-backup-prune.timer; do
			if systemctl --quiet is-enabled $unit; then systemctl --no-block start $unit || true; fi
		done
	fi
fi

case "$1" in
purge)
	data=$(named '^TIDAL_DATA_DIR=.*' "$dir/tidald.env" | tail -n 1)
	data=${data:-/var/lib/tidal}
	named "key_file: *[\"']?/[^ ,}]*" "$dir/tidal.yaml" | while read -r key; do
		case $key in
		/etc/tidal/*) ;;
		*) echo "tidal: $key is outside /etc/tidal and was kept; it has a secret" ;;
		esac
	done

	if [ -d "$dir" ] && irreplaceable "$dir/."; then
		# The directory itself has data, so only the files of a bundle and of the backup agent are known to be safe to delete.
		(cd "$dir" && rm -f member.pem member.key peer.key api.keys operator.key backup.key backup.env backup-agent.env tidald.env started.json)
		echo "tidal: the other files in $dir were kept; delete them yourself if you no longer need them"
	elif [ -d "$dir" ]; then
		purge "$dir"
	fi

	rm -f "$saved" "$units"/tidal-backup.service.d/*0.8.0*.conf # See preinstall.sh.
	if [ -d "${DPKG_ROOT:-}$data" ]; then
		echo "tidal: the data of the member in $data was kept; delete it yourself if you no longer need it"
	fi
	;;
0)
	# RPM has no purge, and an erased package is often installed again.
	if [ -n "$(ls -A "$dir" 2> /dev/null)" ]; then
		echo "tidal: the keys in /etc/tidal and the data of the member were kept; delete them yourself if you no longer need them"
	fi
	;;
esac
