#!/bin/sh
# Runs inside a new tree of debootstrap, and makes it the disk of a server as a provider delivers it.
set -eu

# The operator logs in with a key, and may use sudo without a password.
useradd --create-home --shell /bin/bash admin
echo 'admin ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/admin
mkdir -m 700 /home/admin/.ssh
ssh-keygen -q -t ed25519 -N '' -f /home/admin/.ssh/id_ed25519
cp /home/admin/.ssh/id_ed25519.pub /home/admin/.ssh/authorized_keys
printf '%s\n' 'StrictHostKeyChecking accept-new' 'LogLevel ERROR' 'KexAlgorithms curve25519-sha256' > /home/admin/.ssh/config
chown -R admin:admin /home/admin/.ssh

# The hosts have no name server, no console, no kernel of their own and no use for maintenance.
: > /etc/resolv.conf
echo 'hosts: files' > /etc/nsswitch.conf
printf '%s: files\n' passwd group shadow >> /etc/nsswitch.conf
systemctl mask --quiet apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer e2scrub_reap.service fstrim.timer \
	getty.target console-getty.service systemd-logind.service sys-kernel-debug.mount sys-kernel-tracing.mount sys-kernel-config.mount \
	sys-fs-fuse-connections.mount dev-hugepages.mount proc-sys-fs-binfmt_misc.automount
: > /etc/machine-id
rm -rf /dev/* /var/cache/apt/archives/*.deb /var/lib/apt/lists/*
mkdir /backups
