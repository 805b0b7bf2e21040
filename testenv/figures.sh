#!/usr/bin/env bash
# Prints the figures of docs/reference/performance.md in its order. It takes about an hour and a half on an idle machine with 2 cores and
# needs 6 GB of disk. TIDAL_RANKING names a directory with judged data for the quality of search and feeds.
# TIDAL_SHOPS, an absolute path, adds the large site, which takes hours more and keeps its data in that directory.
set -uo pipefail
cd "$(dirname "$0")/.."
export CGO_ENABLED=0 # as in a release
failed=0
figures() { # figures TITLE COMMAND...
  printf '\n== %s\n   %s\n' "$1" "${*:2}"
  "${@:2}" 2>&1 | grep -v '^=== \|^time=\|^{' || { failed=1; echo "FAILED: $1"; }
}
cluster() { figures "$1" go test -tags soak -count=1 -timeout 30m ./testenv/cluster "${@:2}"; }

uptime
figures 'Writes, beside etcd' go -C testenv/duel run . -writes -rows requests,users -for 3s
figures 'Writes to a million items' go -C testenv/duel run . -writes -rows items -cache 256MiB
cluster 'Non-voters' -run none -bench 'CostOfNonVoters|CostOfDistance' -benchtime 1x
figures 'Clients' go test -tags soak ./testenv/clients -run none -bench Signals -benchtime 5x
figures 'Beside an expensive key' go test ./daemon/server/httpd -run XXX -bench BesideAnExpensiveKey -benchtime 2000x
TIDAL_IMPORT_MB=32 cluster 'Import' -run none -bench CostOfImport -benchtime 1x
figures 'Change feeds, beside etcd and NATS' go -C testenv/duel run . -rounds 3 -for 1s
cluster 'Failures' -v -run 'Soak_FailsOver|Cluster_PromotesUnderLoad'
cluster 'Recovery from an overload' -run none -bench RecoveryFromOverload -benchtime 1x
cluster 'Resources' -run none -bench CostOfIdling -benchtime 1x
cluster 'Membership changes under load, and joining' -v -run Soak_Gate -figures
cluster 'Backups' -run none -bench 'CostOfBackups|CostOfRestores' -benchtime 1x -figures
figures 'Clusters of a fleet, beside etcd' go -C testenv/duel run . -fleet 100000 -for 10s
figures 'Search and feeds' go -C testenv/rank run . -compare "${TIDAL_RANKING:-no data}"
figures 'Reads, beside Meilisearch and PostgreSQL' go run ./testenv/reads
if [ -n "${TIDAL_SHOPS:-}" ]; then
  large() { figures "The large site: $*" go test -tags soak -v -timeout 0 ./testenv/site -run none -bench Large -data "$TIDAL_SHOPS/$1" -items "$@"; }
  large 300000 -members 1
  large 3000000 -members 3
  large 10000000 -members 1 -memory 4096
  figures 'Reads at two sizes' go run ./testenv/reads -memory 2048 \
    -items 3000000 -data "$TIDAL_SHOPS/3000000" -smaller 300000 -smaller-data "$TIDAL_SHOPS/300000"
fi
figures 'Shapes of items' go test -tags soak -timeout 0 -run none -bench Shapes -benchtime 1x ./testenv/shapes -items 100
cluster 'Forwarding, the cost of the search, shards' -v -run none -bench 'CostOf(Forwarding|Search|Settings|Sharding)' -benchtime 1x
uptime
exit $failed
