# shellcheck shell=bash
# What Kubernetes does with the pods of pods.sh, for a script that sources this file. The files in /run/ready are the endpoints of
# the Service for clients. READINESS is the path of the readiness probe.
mkdir -p /run/ready

# probe NAME runs the readiness probe of a pod, with the period and the threshold of the StatefulSet.
probe() {
  local failures=0
  while :; do
    if curl -sf -m 1 -o /dev/null "http://$1:9090$READINESS"; then
      failures=0
      touch "/run/ready/$1"
    elif ((++failures >= 2)); then
      rm -f "/run/ready/$1"
    fi
    sleep 2
  done
}

watch_pod() { probe "$1" & echo $! > "/run/probe-$1"; }
create_pod() { start "$1"; watch_pod "$1"; }

# delete_pod NAME takes a pod out of the Service, and stops it.
delete_pod() {
  kill "$(< "/run/probe-$1")"
  rm -f "/run/probe-$1" "/run/ready/$1"
  ip netns pids "$1" | xargs -r kill -TERM
  while [ -n "$(ip netns pids "$1")" ]; do sleep 0.1; done
  take_away "$1"
}

# await_endpoints NAME... waits until the Service has exactly these pods.
await_endpoints() {
  local deadline=$((SECONDS + 120))
  until [ "$(ls /run/ready | xargs)" = "$*" ]; do
    ((SECONDS < deadline)) || { echo "the Service has $(ls /run/ready | xargs), want $*"; return 1; }
    sleep 0.2
  done
}

# set_replicas COUNT creates and deletes the pods of the voters. Like the API server, it does not wait for a pod to end.
set_replicas() {
  local pod
  for pod in tidal-[0-9]; do
    if ((${pod#tidal-} < $1)); then
      [ -e "/run/probe-$pod" ] || create_pod "$pod"
    elif [ -e "/run/probe-$pod" ]; then
      delete_pod "$pod" &
    fi
  done
}

# kubectl has the commands of the manual. REPLICAS stands for the number in statefulset.yaml.
kubectl() {
  local name
  [ "$1" != -n ] || shift 2
  case "$1 $2" in
    'exec -i') in_pod "$3" "${@:5}" ;;
    exec\ *) in_pod "$2" "${@:4}" < /dev/null ;;
    'apply -k') set_replicas "$REPLICAS" ;;
    'delete pod')
      delete_pod "$3"
      if [ -e "/run/deleted-data-$3" ]; then lose_disk "$3"; fi
      create_pod "$3"
      ;;
    'delete pvc')
      if [ "${4:-}" = --wait=false ]; then touch "/run/deleted-$3"; return; fi
      for name in "${@:3}"; do
        while [ -e "/run/netns/${name#data-}" ]; do sleep 0.1; done # A claim stays until its pod has ended.
        lose_disk "${name#data-}"
      done
      ;;
    *) echo "kubelet.sh has no kubectl $*" >&2; return 1 ;;
  esac
}

# call HOST PATH [FLAG]... sends one request with the operator's key, and prints the response and its status on one line.
call() {
  curl -sS -m 20 -w ' status=%{http_code}' -H "Authorization: Bearer $(< tidal-0/root/run/tidal/keys/operator.key)" "${@:3}" "http://$1:9500$2" 2>&1 | tr -d '\n' || true
  echo
}

# client writes and reads through the Service until /run/stop exists, and never repeats a request.
client() {
  local n=0 endpoints pod
  until [ -e /run/stop ]; do
    endpoints=(/run/ready/*)
    pod=${endpoints[++n % ${#endpoints[@]}]##*/}
    echo "$pod $(call "$pod" /items -d "{\"id\":\"i$n\"}")"
    echo "$pod $(call "$pod" /items -d "{\"collection\":\"archive\",\"id\":\"i$n\"}")"
    echo "$pod $(call "$pod" "/items/i$n?collection=archive&consistency=linearizable")"
  done
}

for pod in tidal-[0-9]; do watch_pod "$pod"; done
