#!/bin/sh
# boot.sh ROOT SHARE: becomes the systemd of a host. It is process 1 of new namespaces, and root only within them.
set -eu

mount --no-mtab --rbind "$1" "$1"
cd "$1"
mount --no-mtab --bind "$2" backups
mount --no-mtab -t proc proc proc
mount --no-mtab -t sysfs -o ro sysfs sys
mount --no-mtab -t cgroup2 cgroup2 sys/fs/cgroup

mount --no-mtab -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom tty; do
	touch dev/$device
	mount --no-mtab --bind /dev/$device dev/$device
done
mkdir dev/pts dev/shm
mount --no-mtab -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
ln -s pts/ptmx dev/ptmx

pivot_root . mnt
umount --no-mtab --lazy /mnt
exec env -i container=tidal-test /lib/systemd/systemd
