#!/usr/bin/env bash
# The commands of the stages. .ci/run has their table, and starts this script once for each stage, with these variables:
#
#   CI_TMP    a directory that the stages of one run share
#   CI_SEED   a number that depends only on the tree of the commit
#   CI_TURN   the turn from 1 to 4, or empty if the stage is to run in full
#
# Each combination of GOOS, GOARCH, CGO_ENABLED, -trimpath and -race compiles every dependency again, which takes minutes.
# Stages therefore use Go's defaults or release_build, and only the stage "race" has a configuration of its own.
set -euo pipefail
source .ci/install.sh

# soak runs tests with the tag soak. Keep their timeout below the limit of the stage, so that a test that hangs prints its
# goroutines. A -timeout among the arguments overrides this one.
soak() { go test -tags soak -v -count=1 -timeout 14m "$@"; }

# release_build is `go build` as a release calls it. Without grpcnotrace, gRPC brings the pages of golang.org/x/net/trace,
# 4 MB that nothing here serves.
release_build() { CGO_ENABLED=0 go build -trimpath -tags grpcnotrace -ldflags '-s -w' "$@"; }

# release_programs builds both programs once in a run, and makes the tests of real processes use them.
release_programs() {
  export TIDALD=$CI_TMP/bin/tidald TIDALCTL=$CI_TMP/bin/tidalctl
  [ -x "$TIDALD" ] || release_build -o "$CI_TMP/bin/" ./cmd/tidald ./cmd/tidalctl
}

# go_files prints the Go files of the work tree, including untracked ones.
go_files() { comm -23 <(git ls-files --cached --others --exclude-standard '*.go' | sort -u) <(git ls-files --deleted | sort -u); }

# work_tree prints the hash of the work tree, including changes that are not committed.
work_tree() {
  GIT_INDEX_FILE=$CI_TMP/index git add --all
  GIT_INDEX_FILE=$CI_TMP/index git write-tree
}

stage_format() {
  local dirty
  dirty=$(go_files | grep -v '\.pb\.go$' | xargs gofmt -l)
  [ -z "$dirty" ] || { printf 'gofmt would change:\n%s\n' "$dirty"; return 1; }
}

stage_test() {
  debian zsh fish tmux prometheus man-db mandoc e2fsprogs
  go mod download
  go test ./...
}

stage_generated() {
  local before after
  before=$(work_tree)
  go generate ./...
  after=$(work_tree)
  git --no-pager diff --exit-code "$before" "$after"
}

stage_binaries() {
  release_programs
  wc -c "$TIDALD" "$TIDALCTL" | awk '
    NR <= 2 {
      limit = NR == 1 ? 31.5 : 23
      printf "%s: %.1f MB, at most %.1f\n", NR == 1 ? "tidald" : "tidalctl", $1 / 1e6, limit
      if ($1 / 1e6 > limit) over = 1
    }
    END { exit over }'
}

stage_workflows() {
  tool actionlint
  actionlint -verbose .github/workflows/*.yaml deploy/github/*.yaml
}

stage_race() {
  export CGO_ENABLED=1
  go test -race -short -timeout 20m ./daemon/{replica,peer,data,status,ops,httpd,lifecycle,member,journal,events,proxy} ./ctl/client
  go test -race -run Fail ./daemon/state # -race turns on the invariants of Pebble
}

stage_lint() {
  tool golangci-lint
  source .ci/lint.sh
  lint_new_files
}

stage_vet() {
  go vet -tags soak ./...
  go -C testenv/demo vet .
}

stage_sweeps() { soak -timeout 35m ./testenv/sweep; }

stage_simulation() { # the fixed seeds in two processes, because the simulator has one thread
  local failed=0
  soak -timeout 35m -run 'Sim_(Seeds|Shards|Restores|Repeats|NonVoters)' ./testenv/sim &
  soak -timeout 35m -run Sim_Kept ./testenv/sim || failed=1
  wait $!
  [ $failed = 0 ]
  soak -timeout 35m -run Sim_Soak ./testenv/sim -fresh 120 -first "$CI_SEED" -floors=false
  soak -timeout 35m -run Sim_Shards ./testenv/sim -sharded 20 -first "$CI_SEED"
}

stage_floors() { soak -timeout 55m -run Sim_Soak ./testenv/sim -fresh 400 -first $((CI_SEED + 120)); }

stage_properties() { # the tests whose body calls rapid
  local package files tests
  for package in $(git grep --untracked -lF 'seeded.Properties()' -- '*_test.go' | xargs -n1 dirname); do
    files=("$package"/*_test.go)
    tests=$(awk '/^func / { name = $2; sub(/\(.*/, "", name) } /rapid\.(Make)?Check\(/ && name ~ /^Test/ { print name }' "${files[@]}" | sort -u | paste -sd'|')
    RAPID_SEED=$CI_SEED RAPID_CHECKS=${RAPID_CHECKS:-1000} go test -count=1 -timeout 30m -run "^($tests)\$" "./$package"
  done
}

stage_replays() { # in two processes, because the simulator has one thread
  local failed=0
  soak -timeout 35m -run 'Sim_Restores|Sim_Catalogue' ./testenv/sim -restored 40 &
  soak -timeout 35m -run 'Sim_Repeats|Model_' ./testenv/sim -repeat 64 || failed=1
  wait $!
  return $failed
}

stage_mutants() { soak -timeout 35m ./testenv/mutants -some 3 -turn $((CI_SEED / 4)); }

stage_platforms() { # the targets of goreleaser.yaml
  local platform programs platforms=(linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64)
  case $CI_TURN in # Other stages have compiled the packages for linux/amd64 and Windows, and turn 1 has the race detector.
    1) platforms=(linux/amd64 windows/amd64) ;;
    2 | 3 | 4) platforms=(linux/amd64 windows/amd64 "${platforms[CI_TURN - 1]}") ;;
  esac
  for platform in "${platforms[@]}"; do
    programs=(./cmd/tidalctl)
    [ "${platform%/*}" = windows ] || programs+=(./cmd/tidald)
    GOOS=${platform%/*} GOARCH=${platform#*/} release_build -o "$CI_TMP/$platform/" "${programs[@]}"
    echo "$platform: ${programs[*]}"
  done
}

stage_kubernetes() { go -C deploy/kubernetes/check test -count=1 ./...; }

stage_ranking() {
  [ -n "${TIDAL_RANKING:-}" ] || { go -C testenv/rank vet .; echo 'skipped: TIDAL_RANKING names no data'; return 0; }
  go -C testenv/rank run . "$TIDAL_RANKING"
}

stage_compatibility() {
  release_programs
  soak -timeout 25m -run Soak ./testenv/compat
}

stage_scenarios() { # the packages with tests that call testenv.Long
  local packages
  packages=$(git grep --untracked -lF 'testenv.Long(' -- '*_test.go' | sed 's|^|./|; s|/[^/]*$||' | sort -u)
  debian postgresql
  release_programs
  # shellcheck disable=SC2086 # The paths of packages are single words.
  soak -p 1 -skip Soak $packages
}

stage_upgrades() {
  release_programs
  soak -run Soak_Upgrade ./testenv/cluster
}

# The stage "processes" has every soak test of testenv/cluster that no other stage selects.
readonly membership_tests='Soak_(Gate|Join|Remove|Change)' drill_tests='Soak_(Runbooks|Drill|RestoreABackup)'

stage_processes() {
  debian strace e2fsprogs iproute2
  release_programs
  soak -timeout 25m -run Soak -skip "$membership_tests|$drill_tests|Soak_Upgrade|OfLargeOutboxes" ./testenv/cluster
}

stage_membership() {
  debian iproute2
  release_programs
  soak -run "$membership_tests" ./testenv/cluster
}

stage_drills() { # dist/drills keeps a JUnit file of each drill
  release_programs
  timeout --kill-after=10s 5m "$TIDALCTL" drill run all --local --junit dist/drills
  soak -run "$drill_tests" ./testenv/cluster
}

stage_docker() { # without an engine, the stage "containers" runs the same script on hosts in network namespaces
  local volumes
  docker info > /dev/null 2>&1 || { echo 'skipped: no Docker engine'; return 0; }
  export COMPOSE_FILE=deploy/container/compose.yaml
  volumes=$(docker volume ls --quiet --filter label=com.docker.compose.project=tidal)
  [ -z "$volumes" ] || { echo 'skipped: the drill would delete the data of the compose project tidal'; return 0; }
  release_programs
  trap 'docker compose down --volumes' EXIT
  docker compose up --build --detach
  (umask 077 && docker compose run --rm -T keys cat /keys/operator.key > "$CI_TMP/key")
  export PATH=$CI_TMP/bin:$PATH TIDALCTL_TOKEN_FILE=$CI_TMP/key
  export TIDALCTL_ENDPOINTS=http://127.0.0.1:9501,http://127.0.0.1:9502,http://127.0.0.1:9503
  tidalctl wait --for=healthy --timeout 2m
  docker compose exec -T tidal-0 tidalctl drill run leader-loss --yes
  tidalctl drill run --yes -- deploy/container/move.sh tidal-2
}

stage_containers() {
  debian iproute2 curl
  release_programs
  soak -run Soak ./testenv/deploy
}

stage_mysql() {
  TIDAL_TEST_MYSQLD="" soak -run Soak ./daemon/events/mysql # the tests install MariaDB
  mysql_server
  if [ -z "${TIDAL_TEST_MYSQLD:-}" ]; then
    echo "skipped: the tests against MySQL need micromamba, or the path of its server in TIDAL_TEST_MYSQLD"
    return 0
  fi
  soak -run Soak -skip 'FleetFigures|TenMinutes' ./daemon/events/mysql
}

stage_s3() { go -C testenv/s3 test -count=1 ./...; }

stage_openapi() { # the test installs the packages of testenv/openapi/typescript
  command -v python3 > /dev/null || debian python3
  nodejs
  go -C testenv/openapi test -count=1 -timeout 18m .
}

stage_release() {
  debian rpm man-db mandoc iproute2
  tool goreleaser
  tool syft
  goreleaser check
  go -C deploy/release test -count=1 -v -timeout 55m .
}

"stage_$1"
