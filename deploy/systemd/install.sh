#!/bin/sh
# Installs Tidal from its unpacked archive, on a Linux with systemd: sudo ./install.sh
# The files go where the packages put them, so that a package can replace them later. Run it again to upgrade; a member that is running
# keeps its version until it is restarted.
set -eu
cd "$(dirname "$0")"

if [ "$(id -u)" != 0 ]; then
	echo "install.sh: this needs root; run it with sudo" >&2
	exit 1
fi

sh deploy/systemd/preinstall.sh
rm -f /usr/lib/systemd/system/tidal-backup-follow.service /usr/lib/systemd/system/tidal-backup-save.* /usr/lib/systemd/system/tidal-backup-prune.* # See preinstall.sh.

install -d /etc/tidal /usr/lib/systemd/system /usr/lib/sysusers.d /usr/share/tidal /usr/share/man/man1 /usr/share/bash-completion/completions
install -m 755 tidald tidalctl /usr/bin/
install -m 644 deploy/systemd/*.service /usr/lib/systemd/system/
install -m 644 deploy/systemd/sysusers.conf /usr/lib/sysusers.d/tidal.conf
install -m 644 tidal.yaml /usr/share/tidal/
install -m 644 man/*.1 /usr/share/man/man1/
install -m 644 completions/tidalctl.bash /usr/share/bash-completion/completions/tidalctl
if [ -d /etc/needrestart/conf.d ]; then install -m 644 deploy/systemd/needrestart.conf /etc/needrestart/conf.d/tidald.conf; fi

sh deploy/systemd/postinstall.sh
echo "Tidal is installed. To start the member of this host: sudo tidalctl start BUNDLE"
