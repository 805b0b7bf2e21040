#!/usr/bin/env bash
# pods.sh DIR SCRIPT starts the pods of DIR as a container engine would, and runs SCRIPT, which can call the functions
# below. A pod is a directory with an address, arguments and variables (files, a line for each), data, which is its volume,
# and root, its root file system, which is mounted read-only.
# The caller gives it namespaces of its own (unshare), so that nothing is left when it ends.
set -euo pipefail
export PODS=${PODS:-$1}
cd "$PODS"

in_pod() { # in_pod NAME COMMAND...
  local env
  mapfile -t env < "$1/env"
  ip netns exec "$1" sh -ec '
    root=$1/root data=$1/data; shift
    mount --bind "$root" "$root"
    mount -o remount,bind,ro "$root"
    mount --bind "$data" "$root/var/lib/tidal"
    if [ -d "$root/../tmp" ]; then chmod 1777 "$root/../tmp"; mount --bind "$root/../tmp" "$root/tmp"; fi
    if [ -d "$root/proc" ]; then mount -t proc proc "$root/proc"; mount --rbind /dev "$root/dev"; fi
    exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"' sh "$PWD/$1" "${env[@]}" chroot --userspec=65532:65532 "$PWD/$1/root" "${@:2}"
}

get() { # get NAME PORT PATH prints the status line
  ip netns exec "$1" bash -ec 'exec 3<> "/dev/tcp/$0/$1"; printf "GET $2 HTTP/1.0\r\n\r\n" >&3; head -1 <&3' "$(< "$1/addr")" "$2" "$3"
}

link_of() { echo "to-$(cksum <<< "$1" | cut -d " " -f 1)"; } # the name of an interface has at most 15 characters

start() { # start NAME
  ip netns add "$1"
  ip link add "$(link_of "$1")" type veth peer name eth0 netns "$1"
  ip link set "$(link_of "$1")" master pods up
  ip -n "$1" addr add "$(< "$1/addr")/24" dev eth0
  ip -n "$1" link set eth0 up
  ip -n "$1" link set lo up
  { run_containers "$1" 2>&1 | sed -u "s/^/$1: /"; } >> /run/log 2>&1 &
}

run_containers() { # run_containers NAME
  local args
  if [ -f "$1/init" ]; then
    mapfile -t args < "$1/init"
    in_pod "$1" "${args[@]}" || return
  fi
  mapfile -t args < "$1/args"
  in_pod "$1" "${args[@]}"
}

# What deploy/container/move.sh needs.
address_of() { cat "$1/addr"; }
take_away() {
  ip netns pids "$1" | xargs -r kill -KILL
  ip link del "$(link_of "$1")"
  ip netns del "$1"
}
lose_disk() { find "$1/data" -mindepth 1 -delete; }
occupy() { # by a cluster of its own, which responds on the same ports
  local root=stranger/root
  mkdir -p stranger/data "$root/usr/bin" "$root/var/lib/tidal"
  chown 65532:65532 stranger/data
  ln -f tidal-0/root/usr/bin/* "$root/usr/bin/"
  echo "$1" > stranger/addr
  printf '%s\n' /usr/bin/tidald serve > stranger/args
  echo TIDAL_DATA_DIR=/var/lib/tidal > stranger/env
  start stranger
}
vacate() { take_away stranger; lose_disk stranger; }
bring_back() {
  local was=$(< "$1/addr") now
  now=10.99.0.$((${was##*.} + 50))
  echo "$now" > "$1/addr"
  for hosts in */root/etc/hosts /etc/hosts; do # in place: some are mounted
    text=$(sed "s/^$was /$now /" "$hosts")
    echo "$text" > "$hosts"
  done
  start "$1"
}

[ "${BASH_SOURCE[0]}" = "$0" ] || return 0
mount -t tmpfs none /run # for the names of ip netns
trap 'code=$?; [ $code = 0 ] || cat /run/log >&2' EXIT
ip link add pods type bridge
ip link set pods up
ip addr add 10.99.0.254/24 dev pods
for pod in *; do
  start "$pod"
done
cat "$pod/root/etc/hosts" > /run/hosts
mount --bind /run/hosts /etc/hosts
eval "$2"
