#!/usr/bin/env bash
# A Kubernetes of one node, seen from the machine. inside.sh is the same node seen from within.
#
#   node.sh DIR check          print why this machine cannot run the node, or nothing
#   node.sh DIR up             run the node until standard input ends, and then remove it; prints the id of its process 1 once it is ready
#   node.sh DIR run COMMAND    run a command on the node, where DIR is /work
#
# The programs are unpacked in a cache, and nothing is installed. The node has its own namespaces and root tree, and a subtree of the
# caller's cgroups. Its network is a bridge without a default route.
set -euo pipefail
here=$(dirname "$(realpath "$0")") dir=$1 verb=$2
shift 2

readonly kubernetes=1.34.3 helm=4.2.0 etcd=3.4.16 coredns=1.8.4
readonly tools=${XDG_CACHE_HOME:-$HOME/.cache}/tidal-ci/node-$kubernetes-$helm-$etcd-$coredns
readonly controllers='blkio cpu cpuacct cpuset devices freezer memory pids'

# cgroup_of prints the directory of the caller's cgroup for a controller.
cgroup_of() { echo "/sys/fs/cgroup/$1$(sed -n "s/^[0-9]*:$1://p" /proc/self/cgroup)"; }

check() {
  local controller
  [ "$(id -u)" = 0 ] || { echo 'it needs root'; return; }
  grep -qs bookworm /etc/os-release && [ "$(uname -m)" = x86_64 ] || { echo 'it needs Debian 12 on amd64'; return; }
  [ -e "$tools/complete" ] || command -v micromamba > /dev/null || { echo 'it needs micromamba'; return; }
  command -v ip > /dev/null && command -v openssl > /dev/null || { echo 'it needs iproute2 and openssl'; return; }
  for controller in $controllers; do
    [ -w "$(cgroup_of "$controller")/tasks" ] || { echo "it needs a hierarchy of cgroup v1 for $controller alone"; return; }
  done
  unshare --net --mount --pid --cgroup --fork test -e /proc/sys/net/bridge 2> /dev/null || echo 'it needs namespaces, and filters on bridges'
}

fetch_tools() {
  local package name
  [ ! -e "$tools/complete" ] || return 0
  rm -rf "$tools"
  mkdir -p "$tools/packages"
  cd "$tools/packages"
  apt-get download -qq buildah busybox-static catatonit conntrack containerd containernetworking-plugins golang-github-containers-common \
    iptables libgpgme11 libip4tc2 libip6tc2 libmnl0 libnetfilter-conntrack3 libnfnetlink0 libnftnl11 libsubid4 libxtables12 runc
  for package in *.deb; do dpkg -x "$package" "$tools/debian"; done
  for name in {ip,ip6}tables{,-restore,-save}; do ln -s xtables-nft-multi "$tools/debian/usr/sbin/$name"; done

  micromamba create -y -q -p "$tools/conda" --override-channels -c conda-forge \
    kubernetes-{client,node,server}=$kubernetes kubernetes-helm=$helm etcd=$etcd coredns=$coredns
  touch "$tools/complete"
}

make_cgroups() {
  local controller parent
  for controller in $controllers; do
    parent=$(cgroup_of "$controller")
    mkdir "$parent/tidal-node-$$"
    echo "$parent/tidal-node-$$" >> "$dir/cgroups"
    if [ "$controller" = cpuset ]; then
      cat "$parent/cpuset.cpus" > "$parent/tidal-node-$$/cpuset.cpus"
      cat "$parent/cpuset.mems" > "$parent/tidal-node-$$/cpuset.mems"
    fi
  done
}

enter_cgroups() {
  local cgroup
  while read -r cgroup; do echo "$BASHPID" > "$cgroup/cgroup.procs"; done < "$dir/cgroups"
}

# A cgroup can be removed only once the kernel has ended its processes.
remove_cgroups() {
  local cgroup
  while read -r cgroup; do
    for _ in $(seq 100); do
      if find "$cgroup" -depth -type d -delete 2> /dev/null; then break; fi
      sleep 0.2
    done
  done < "$dir/cgroups"
}

up() {
  fetch_tools >&2
  cp -r "$here/inside.sh" "$here/etc" "$dir/"
  mkdir -p "$dir/log" "$(go env GOCACHE)"
  make_cgroups
  trap down EXIT
  (
    enter_cgroups
    exec unshare --cgroup --ipc --mount --net --pid --uts --propagation private --fork --kill-child \
      bash "$dir/inside.sh" boot "$dir" "$tools" "$controllers" "$(go env GOROOT)" "$(go env GOCACHE)" "$(go env GOMODCACHE)"
  ) < /dev/null > "$dir/log/boot" 2>&1 &
  node=$!

  until [ -e "$dir/ready" ]; do
    kill -0 "$node" || { tail "$dir/log/boot" >&2; exit 1; }
    sleep 0.2
  done
  pgrep -P "$node" | tee "$dir/pid"
  cat > /dev/null
}

# The end of its process 1 ends all others of the node, and its mounts and its network go with them.
down() {
  pkill -KILL -P "${node:-$$}" || true
  wait || true
  remove_cgroups
  rm -rf --one-file-system "$dir/root"
}

run() {
  enter_cgroups
  exec nsenter --target "$(< "$dir/pid")" --cgroup --ipc --mount --net --pid --uts bash /work/inside.sh run "$@"
}

case $verb in
  check | up | run) "$verb" "$@" ;;
  *) echo "unknown command $verb" >&2; exit 2 ;;
esac
