#!/usr/bin/env bash
# The part of node.sh that runs in the namespaces of the node. It is not for the machine itself.
set -euo pipefail

readonly address=10.244.0.1 services=10.96.0.0/16
readonly volumes=40 # None is used twice, so a new claim gets an empty one.

# run runs a command with the environment of the node alone.
run() { exec env -i -C /work HOME=/root PATH=/conda/bin:/usr/sbin:/usr/bin KUBECONFIG=/etc/kubernetes/admin "$@"; }

# boot is process 1. It mounts the root tree, and changes into it.
boot() {
  local dir=$1 tools=$2 controllers=$3 name
  [ $$ = 1 ] || { echo 'this needs namespaces of its own' >&2; exit 2; }
  mkdir "$dir/root"
  mount --bind "$dir/root" "$dir/root"
  cd "$dir/root"
  mkdir -p conda dev go/{cache,modules,root} machine proc root run sys usr var/{lib,log} work
  mkdir -m 1777 tmp var/tmp
  for name in bin lib lib64 sbin; do ln -s "usr/$name" "$name"; done
  ln -s ../run var/run
  write_etc "$dir" "$tools"

  mount -t overlay -o "ro,lowerdir=$tools/debian/usr:/usr" overlay usr
  mount --bind -o ro "$tools/conda" conda
  mount --bind "$dir" work
  mount --bind -o ro "$4" go/root
  mount --bind "$5" go/cache
  mount --bind -o ro "$6" go/modules
  mount -t tmpfs -o mode=755 tmpfs run
  mount_devices
  mount_kernel "$controllers"

  pivot_root . machine
  cd /
  umount --lazy machine
  mount --make-rshared / # The kubelet needs that. The mounts were private before, so none reaches the machine.
  run catatonit -- bash /work/inside.sh serve
}

write_etc() {
  cp -r "$1/etc" etc
  cp -a /etc/alternatives etc/
  cp -L --parents /etc/os-release /etc/protocols /etc/ssl/openssl.cnf /etc/ssl/certs/ca-certificates.crt .
  cp "$2/debian/bin/busybox" root/
  echo 'root:x:0:0::/root:/bin/bash' > etc/passwd
  echo 'root:x:0:' > etc/group
  echo "127.0.0.1 localhost"$'\n'"$address node" > etc/hosts
  echo "nameserver $address" > etc/resolv.conf
  openssl rand -hex 16 > etc/machine-id
  echo "maxOpenFiles: $(ulimit -Hn)" >> etc/kubernetes/kubelet.yaml
}

mount_devices() {
  mount -t tmpfs -o mode=755 tmpfs dev
  cp -a /dev/{full,null,random,tty,urandom,zero} dev/
  mkdir dev/{pts,shm}
  mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
  ln -s pts/ptmx dev/ptmx
  ln -s /proc/self/fd dev/fd
  ln -s null dev/kmsg # The kubelet opens it, and has no business in the machine's log.
}

# mount_kernel lets the node write only the settings of its own network and its own cgroups.
mount_kernel() {
  local name value
  mount -t proc proc proc
  mount --bind proc/sys/net proc/sys/net
  mount --rbind proc/sys proc/sys
  mount -o remount,bind,ro proc/sys

  # The kubelet insists on these values, so it reads them from files of its own.
  while read -r name value; do
    echo "$value" > "run/${name//\//.}"
    mount --bind "run/${name//\//.}" "proc/sys/$name"
  done << END
kernel/keys/root_maxbytes 25000000
kernel/keys/root_maxkeys 1000000
kernel/panic 10
kernel/panic_on_oops 1
vm/overcommit_memory 1
vm/panic_on_oom 0
END

  mount -t sysfs -o ro sysfs sys
  mount -t tmpfs -o mode=755 tmpfs sys/fs/cgroup
  for name in $1; do
    mkdir "sys/fs/cgroup/$name"
    mount -t cgroup -o "$name" cgroup "sys/fs/cgroup/$name"
  done
}

start() { "$@" > "/work/log/$1" 2>&1 & }

# await repeats a command until it succeeds, for about two minutes.
await() {
  for _ in $(seq 400); do
    if "$@" > /dev/null 2>&1; then return; fi
    sleep 0.3
  done
  "$@"
}

serve() {
  [ $PPID = 1 ] || { echo 'this needs namespaces of its own' >&2; exit 2; }
  cd /etc/kubernetes
  make_network
  make_credentials
  start containerd
  start etcd --data-dir=/run/etcd
  start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=$address --advertise-address=$address \
    --tls-cert-file=node.crt --tls-private-key-file=node.key --token-auth-file=tokens --authorization-mode=RBAC \
    --service-account-issuer=node --service-account-key-file=node.key --service-account-signing-key-file=node.key \
    --service-cluster-ip-range=$services --kubelet-preferred-address-types=InternalIP
  make_pause_image

  await kubectl get --raw=/readyz
  start kube-controller-manager --kubeconfig=admin --leader-elect=false --secure-port=0 --root-ca-file=node.crt \
    --service-account-private-key-file=node.key
  start kube-scheduler --kubeconfig=admin --leader-elect=false --secure-port=0
  start kubelet --kubeconfig=admin --config=kubelet.yaml --node-ip=$address
  start kube-proxy --config=proxy.yaml
  start coredns
  print_volumes | kubectl create -f -
  await kubectl wait --for=condition=Ready --timeout=1s node/node
  touch /work/ready
  wait
}

make_network() {
  hostname node
  ip link set lo up
  ip link add pods address 02:00:00:00:00:01 up type bridge # Without an address of its own, a bridge changes it with its ports.
  ip address add $address/22 dev pods
  ip route add $services dev pods
  echo 1 | tee /proc/sys/net/ipv4/ip_forward > /proc/sys/net/bridge/bridge-nf-call-iptables
}

make_credentials() {
  local token
  token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" > tokens
  openssl ecparam -genkey -noout -name prime256v1 -out node.key
  openssl req -x509 -days 1 -key node.key -subj /CN=node -addext "subjectAltName=IP:$address,IP:10.96.0.1" -out node.crt
  (umask 077 && cat > admin) << END
apiVersion: v1
kind: Config
current-context: node
clusters: [{name: node, cluster: {server: "https://$address:6443", certificate-authority: /etc/kubernetes/node.crt}}]
users: [{name: admin, user: {token: $token}}]
contexts: [{name: node, context: {cluster: node, user: admin}}]
END
}

# The volumes are local ones, to which fsGroup applies. Like a new disk, each belongs to root and has lost+found.
print_volumes() {
  local i
  cat << END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END
  for i in $(seq $volumes); do
    install -d -m 700 "/var/lib/volumes/$i/lost+found"
    cat << END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: local-$i}
spec:
  storageClassName: local
  accessModes: [ReadWriteOnce]
  capacity: {storage: 20Gi}
  local: {path: /var/lib/volumes/$i}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
END
  done
}

# offer gives containerd an image of buildah.
offer() {
  buildah push -q "$1" "docker-archive:/var/tmp/image:$1"
  await ctr version
  ctr -n k8s.io images import /var/tmp/image
  rm /var/tmp/image
}

make_pause_image() {
  local pause
  pause=$(buildah from scratch)
  buildah copy -q "$pause" /usr/bin/catatonit /pause
  buildah config --user 65535:65535 --entrypoint '["/pause", "-P"]' "$pause"
  buildah commit -q --rm "$pause" localhost/pause:1
  offer localhost/pause:1
}

# build DIR TAG makes localhost/tidal:TAG from the unchanged Dockerfile in DIR. Busybox with the machine's Go stands in for its base.
build() {
  local base name
  base=$(buildah from scratch)
  for name in sh mkdir; do buildah copy -q "$base" /root/busybox "/bin/$name"; done
  buildah copy -q "$base" /etc/ssl/certs /etc/ssl/certs
  buildah config --env PATH=/go/root/bin:/bin --env GOCACHE=/go/cache --env GOMODCACHE=/go/modules --env GOTMPDIR=/etc \
    --env GOPROXY=off --env GOTOOLCHAIN=local "$base"
  buildah commit -q --rm "$base" "localhost/$(grep -o 'golang:[0-9.]*' "$1/deploy/container/Dockerfile")"

  # The network "host" is that of the node.
  buildah build --format docker --pull-never --build-arg BUILDPLATFORM=linux/amd64 \
    --network host --ulimit "nofile=$(ulimit -Hn)" --ulimit "nproc=$(ulimit -Hu)" \
    -v /go/root:/go/root:ro -v /go/modules:/go/modules:ro -v /go/cache:/go/cache -f "$1/deploy/container/Dockerfile" -t "localhost/tidal:$2" "$1"
  offer "localhost/tidal:$2"
}

case $1 in
  boot | serve | run | build) "$@" ;;
  *) echo "unknown command $1" >&2; exit 2 ;;
esac
