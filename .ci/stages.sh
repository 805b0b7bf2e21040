#!/usr/bin/env bash
# The commands of the stages. .ci/run has their table, and starts this script once for each stage. .ci/helpers.sh describes
# the variables that it sets.
#
# A short form selects fewer seeds or tests than the deep form, and demands the same of them. Where a stage selects tests by
# name, the deep form of one stage takes all that no other stage takes, so that a new test always runs.
set -euo pipefail
source .ci/helpers.sh
source .ci/install.sh

# Each combination of GOOS, GOARCH, CGO_ENABLED, -trimpath, -race and -fuzz compiles every dependency again, which takes
# minutes. All stages therefore compile as a release does. That also tests the code that is shipped, links the tests without the
# C toolchain, and lets clones in different directories share the build cache. Neither a release nor a test keeps the debug
# information, so the compiler need not spend time on it.
readonly default_cgo=${CGO_ENABLED:-} default_flags=${GOFLAGS:-}
GOFLAGS="$(go env GOFLAGS) -trimpath -gcflags=all=-dwarf=false"
export GOFLAGS CGO_ENABLED=0

# with_go_defaults runs a command with the settings of a developer's own `go` command.
with_go_defaults() { CGO_ENABLED=$default_cgo GOFLAGS=$default_flags "$@"; }

# The compiler and the linters are about a tenth faster if they collect garbage less often. Tests keep Go's default, see tuned_go_test.
case $1 in binaries | generated | lint | platforms) export GOGC=400 GOMEMLIMIT=4GiB ;; esac

# soak runs tests with the tag soak, and prints what they log.
soak() { go_test -tags soak -v "$@"; }

# release_build is `go build` as a release calls it. Without grpcnotrace, gRPC brings the pages of golang.org/x/net/trace,
# 4 MB that nothing here serves.
release_build() { go build -tags grpcnotrace -ldflags '-s -w' "$@"; }

# for_platform runs a command with the environment of a release for a platform such as darwin/arm64. Programs for another
# system never run here, so the short form compiles them without optimization, which takes two fifths less time.
for_platform() {
  local platform=$1 flags=$GOFLAGS
  shift
  if ! deep && [ "${platform%/*}" != linux ]; then flags+=" '-gcflags=all=-N -l -dwarf=false'"; fi
  GOOS=${platform%/*} GOARCH=${platform#*/} GOFLAGS=$flags "$@"
}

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
  debian bash-completion zsh fish tmux prometheus man-db mandoc e2fsprogs systemd
  go mod download
  if deep; then with_go_defaults go test ./... -json | CI_RECORD=/dev/null results; fi

  # This is the README's command. The tag full would link and run most packages a second time, so two settings take its place:
  # a slow test runs if -run selects it, and the variable asks for all cases of each property. The stage "lint" runs vet.
  RAPID_CHECKS=100 tuned_go_test ./... -run . -count=1 -vet=off -json | results

  # These packages have no tests without the tag.
  # shellcheck disable=SC2046 # The paths of packages are single words.
  go_test $(packages_with '^//go:build [(]?full' '*_test.go')
}

stage_generated() {
  local before after
  before=$(work_tree)
  go generate ./...
  after=$(work_tree)
  git --no-pager diff --exit-code "$before" "$after"
}

stage_binaries() { release_programs; }

stage_lint() {
  tool actionlint
  actionlint -verbose .github/workflows/*.yaml deploy/github/*.yaml

  go vet -tags soak ./...

  tool golangci-lint
  source .ci/lint.sh
  lint_new_files
}

# side_by_side calls two functions at the same time, because the simulator has one thread.
side_by_side() {
  local first second failed=0
  "$1" &
  first=$!
  "$2" &
  second=$!
  wait $first || failed=1
  wait $second || failed=1
  return $failed
}

kept_seeds() { soak -run Sim_Kept ./testenv/sim; }

# first_seeds runs every test of the simulator that has no other place.
first_seeds() { soak -skip 'Sim_Kept|Sim_Soak|Sim_Catalogue|Model_' ./testenv/sim; }

fixed_seeds() {
  side_by_side kept_seeds first_seeds
  deep || return 0
  soak -run 'Sim_Shards|Sim_NonVoters|Sim_Restores' ./testenv/sim -first "$CI_SEED" -sharded 40 -non-voters 40 -restored 40
}

# The short form checks the rates of faults and of allocations. Only hundreds of seeds reach every marker.
floors() { soak -run Sim_Soak ./testenv/sim -first $((CI_SEED + 1000)) -fresh "$(by_form 48 600)" -floors="$(by_form false true)"; }

repeated_seeds() { soak -run 'Sim_Repeats|Model_' ./testenv/sim -first "$CI_SEED" -repeat "$(by_form 4 64)"; }

catalogue_seeds() {
  soak -run Sim_Catalogue ./testenv/sim
  if deep; then soak -run Sim_Catalogue ./testenv/sim -first "$CI_SEED" -catalogues 36; fi
}

replays() { side_by_side repeated_seeds catalogue_seeds; }

stage_simulation() {
  local parts part
  parts=$(printf '%s\n' fixed_seeds floors replays | slice)
  for part in $parts; do "$part"; done
}

stage_platforms() { # the targets of goreleaser.yaml
  local platform programs platforms=(linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64)
  # Three targets have every system and every architecture. The stages "binaries" and "lint" share their compiled packages.
  deep || platforms=(linux/amd64 darwin/arm64 windows/amd64)
  for platform in "${platforms[@]}"; do
    programs=(./cmd/tidalctl)
    [ "${platform%/*}" = windows ] || programs+=(./cmd/tidald)
    for_platform "$platform" release_build -o "$CI_TMP/$platform/" "${programs[@]}"
    echo "$platform: ${programs[*]}"
  done
  arm64_kernel
}

# arm64_kernel compares the assembly for arm64 with the portable code, under an emulator. On arm64, the stage "test" does that.
arm64_kernel() {
  local tests=.
  [ "$(go env GOHOSTARCH)" != arm64 ] || return 0
  debian qemu-user
  if ! command -v qemu-aarch64 > /dev/null; then
    skip "the kernel for arm64 is not tested: qemu-aarch64 is not installed"
    return
  fi
  deep || tests=$(any_of TestAbove_ TestEstimates_ TestAngles_ TestSetCode_ TestEncode_IsFrozen TestCentres_MatchTheirFixture)
  # Only the test is built for arm64, and not the program that reads its results.
  GOOS=linux GOARCH=arm64 go test -tags full -exec qemu-aarch64 -count=1 -run "$tests" -json ./daemon/index/vector |
    results -run "$tests"
}

stage_kubernetes() {
  kubernetes_tools
  go_test -C deploy/kubernetes/check ./...
}

stage_kubelet() {
  debian iproute2 openssl
  soak -timeout 60m ./testenv/kubelet
}

stage_ranking() {
  local data=${TIDAL_RANKING:-../shared/data/ranking}
  if [ -z "${TIDAL_RANKING:-}" ] && [ ! -d "$data" ]; then
    skip "no judged data: testenv/rank/README.md says where to get it for TIDAL_RANKING"
    return
  fi
  data=$(cd "$data" && pwd) # go -C would resolve a relative path in another directory.
  go -C testenv/rank run . "$data"
}

stage_modules() { # The short form leaves out the modules without tests.
  local module packages
  for module in $(git ls-files --cached --others --exclude-standard '*/go.mod' ':!*/testdata/*' | xargs -n1 dirname); do
    packages=./...
    [ "$module" != testenv/openapi ] || packages=. # The package below it needs a client that its test generates.
    if deep; then go -C "$module" vet "$packages"; fi
    case $module in deploy/kubernetes/check | deploy/release | testenv/openapi | testenv/s3) continue ;; esac
    if [ -n "$(git ls-files --cached --others --exclude-standard "$module/*_test.go")" ]; then go_test -C "$module" ./...; fi
  done
}

# The result changes with the database and not only with the commit, so this stage has no short form. It also checks the standard
# library of the Go on PATH. go.mod names no patch release, because an older Go would then have to download that release.
stage_advisories() {
  local database=${CI_VULNDB:-https://vuln.go.dev} refusal
  if ! refusal=$(curl --fail --silent --show-error --location --max-time 30 --output /dev/null "$database/index/db.json" 2>&1); then
    skip "the database of vulnerabilities at $database cannot be read: $(tail -1 <<< "$refusal")"
    return
  fi
  tool govulncheck
  govulncheck -db "$database" -tags grpcnotrace -show version ./cmd/tidald ./cmd/tidalctl
}

stage_properties() { # the tests whose body calls rapid, also those that call testenv.Long
  local packages package tests failed=0
  packages=$(packages_with 'seeded\.Properties\(\)' '*_test.go' | slice)
  for package in $packages; do
    tests=$(tests_with 'rapid[.](Make)?Check[(]' "$package" | exactly)
    go_test -tags soak -run "$tests" "$package" -rapid.seed "$CI_SEED" -rapid.checks 1000 || failed=1
  done
  return $failed
}

# cluster_tests runs the soak tests of testenv/cluster that the arguments select.
cluster_tests() {
  release_programs
  soak "$@" ./testenv/cluster
}

readonly drill_tests='Soak_Runbook|Soak_Drill|Soak_RestoreABackup'

stage_processes() { # The deep form has every soak test of testenv/cluster that no other stage selects.
  debian strace e2fsprogs iproute2 nginx-light
  if deep; then
    cluster_tests -run Soak -skip "$drill_tests|Soak_Upgrade"
  else
    cluster_tests -run "$(any_of Soak_{AllKilledAgainAndAgain,AllCopiesOfAShardAreKilled,PartitionOfTheLeader,SplitAndReconcile} \
      Soak_{ReadyForWrites,HealthCheck,MountedSecrets,DiskFullOnTheLeader,FailedSync,FlippedByteInASealedSegment,RestoredOldDisk,RecoverFromOneOfThree} \
      Soak_{DocumentedRequests,SurfaceForwardedWriteLands,BehindNginx,StarvedMembersRecover,FullMemberRecoversAfterADeletion} \
      Soak_{GateScale,GateHostNames,GateDivergentMember,JoinFiveAtOnce,RemoveWhileDown})"
  fi
}

stage_drills() { # dist/drills keeps a JUnit file of each drill
  debian iproute2 curl
  release_programs
  timeout --kill-after=10s 5m "$TIDALCTL" drill run "$(by_form leader-loss all)" --local --junit dist/drills
  cluster_tests -run "$(by_form 'Soak_Runbook|Soak_RestoreABackup|Soak_DrillOfABackup|Soak_DrillIsUndone|Soak_DrillKeepsEvidence|Soak_DrillJudgesApplications' "$drill_tests")"
}

stage_hosts() {
  debian debootstrap iproute2
  go -C deploy/release run ./pack -arch "$(go env GOHOSTARCH)" -out "$CI_TMP/packages"
  export TIDAL_DEB=$CI_TMP/packages/tidal.deb
  soak -run "$(by_form "$(any_of TestReadme_ TestMistakes_ TestHints_ TestSudo_Passwords TestGuides_TwoOperators)" .)" ./testenv/guides
  # The test of the README follows the page of a restore.
  soak -run "$(by_form 'Soak_Pages/(rolling-restart|rotate-the-certificates)' .)" ./testenv/pages
}

stage_containers() {
  debian iproute2 curl
  kubernetes_tools
  release_programs
  soak -run "$(by_form 'Soak_MembersStart|Soak_Kubernetes' Soak)" ./testenv/deploy
  with_docker
}

with_docker() { # Without an engine, testenv/deploy has run the same script on hosts in network namespaces.
  local volumes image refusal
  docker info > /dev/null 2>&1 || { skip 'no Docker engine is running'; return; }
  export COMPOSE_FILE=deploy/container/compose.yaml
  volumes=$(docker volume ls --quiet --filter label=com.docker.compose.project=tidal)
  [ -z "$volumes" ] || { skip 'the drill would delete the data of the compose project tidal'; return; }
  docker compose version > /dev/null 2>&1 || { skip 'the Docker client has no Compose 2'; return; }
  for image in $(sed -n 's/^FROM .*\(golang:[^ ]*\).*/\1/p' deploy/container/Dockerfile) $(docker compose config --images | grep -v '^tidal:'); do
    docker image inspect "$image" > /dev/null 2>&1 || refusal=$(timeout 5m docker pull --quiet "$image" 2>&1) ||
      { skip "the Docker engine cannot pull $image: $(tail -1 <<< "$refusal")"; return; }
  done
  release_programs
  trap 'docker compose down --volumes' EXIT
  docker compose up --build --detach
  (umask 077 && docker compose run --rm -T keys cat /keys/operator.key > "$CI_TMP/key")
  export PATH=$CI_TMP/bin:$PATH TIDALCTL_TOKEN_FILE=$CI_TMP/key
  export TIDALCTL_ENDPOINTS=http://127.0.0.1:9501,http://127.0.0.1:9502,http://127.0.0.1:9503
  tidalctl wait --for=healthy --timeout 2m
  docker compose exec -T tidal-0 tidalctl drill run leader-loss --yes
  docker compose exec -T tidal-0 tidalctl drill run leader-loss --local --yes
  docker run --rm --entrypoint tidalctl tidal:dev drill run leader-loss --local --yes
  tidalctl drill run --yes -- deploy/container/move.sh tidal-2
  restore_with_compose
}

# restore_with_compose follows docs/operate/containers.md: an item that is imported and backed up survives the loss of all volumes.
restore_with_compose() {
  # With root as the owner, the permissions of the key and of the backup would not be tested as a user meets them.
  export HOST_DIR=$CI_TMP/compose-files HOST_UID=$UID HOST_GID=${GROUPS[0]}
  [ "$HOST_UID" != 0 ] || HOST_UID=1000 HOST_GID=1000
  install -d -m 750 -o "$HOST_UID" -g "$HOST_GID" "$HOST_DIR"
  printf 'id,title\n1,Mug\n' | install -m 644 /dev/stdin "$HOST_DIR/shop.csv"
  docker compose run --rm -T tidalctl import items shop.csv --collection shop --yes
  docker compose run --rm -T tidalctl backup save backups

  docker compose down
  docker volume rm tidal_tidal-{0,1,2}
  RESTORE_FROM=backups docker compose -f "$COMPOSE_FILE" -f deploy/container/restore.yaml up --detach
  docker compose run --rm -T tidalctl wait --for=healthy --timeout 2m
  docker compose run --rm -T tidalctl items show 1 --collection shop
}

stage_compatibility() {
  debian iproute2
  release_programs
  soak ./testenv/compat -earlier="$(by_form false true)" -statements="$(by_form false true)"
  # The short form upgrades a cluster of the last release, and opens the stored data of all releases.
  if deep; then
    soak -run Soak_Upgrade ./testenv/cluster
  else
    soak -run "$(any_of Soak_Upgrade{FromTheRelease,IsTakenBack,OpensStored})" ./testenv/cluster
  fi
}

# The short form runs the tests that call testenv.Long. The deep form runs all tests of each package that the tag soak changes,
# except those that other stages select.
stage_scenarios() {
  local packages package failed=0
  debian postgresql chromium iproute2 kcat
  tool nats
  release_programs
  if ! deep; then
    packages=$(packages_with 'testenv\.Long\(' '*_test.go' | grep -vx ./testenv/operator)
    for package in $packages; do
      soak -run "$(tests_with 'testenv[.]Long[(]' "$package" | exactly)" "$package" || failed=1
    done
    return $failed
  fi
  packages=$(packages_with 'testenv\.(Long\(|Soak)|^//go:build .*soak' '*_test.go')
  for package in $packages; do
    case $package in
      ./testenv/sim | ./testenv/sweep | ./testenv/mutants | ./testenv/compat | ./testenv/operator | ./testenv/site | ./testenv/shapes | ./daemon/stream/eventhub/mysql) ;;
      ./testenv/guides | ./testenv/pages) ;; # the stage "hosts"
      ./testenv/clients) ;; # the stage "libraries"
      ./testenv/kubelet | ./testenv/files) ;; # the stages with these names
      ./testenv/cluster | ./testenv/deploy) soak -skip Soak "$package" || failed=1 ;;
      *) soak "$package" || failed=1 ;;
    esac
  done
  return $failed
}

# first_seeds_of_blocks prints where each block of incidents in this slice begins. The deep form has five blocks, because one test
# plays its incidents one after the other.
first_seeds_of_blocks() { seq "$CI_SEED" 100 $((CI_SEED + 400)) | slice; }

stage_operator() {
  local blocks first failed=0
  debian prometheus
  if ! deep; then
    soak -skip "Soak|Crossing" ./testenv/operator -seeds 3
    return
  fi
  blocks=$(first_seeds_of_blocks)
  for first in $blocks; do
    soak -skip "Soak|Crossing|Pairs" ./testenv/operator -seed "$first" -seeds 100 || failed=1
  done
  soak -run Pairs ./testenv/operator -pairs "$CI_SLICE" || failed=1
  return $failed
}

stage_incidents() {
  local blocks first failed=0
  release_programs
  debian iproute2 iptables
  blocks=$(first_seeds_of_blocks)
  for first in $blocks; do
    soak -run Soak -parallel 6 ./testenv/operator -seed "$first" -seeds 6 || failed=1
  done
  return $failed
}

stage_site() {
  local runs
  if ! deep; then
    soak -run Soak_Old ./testenv/site
    return
  fi
  runs=$(tests_with '^func TestSoak' ./testenv/site | slice)
  soak -run "$(exactly <<< "$runs")" ./testenv/site -days 400
}

stage_shapes() { # A run mostly waits for the merges of its member, and the work that it counts does not depend on the load.
  release_programs
  if deep; then
    soak -parallel 3 ./testenv/shapes -items 400
  else
    soak -parallel 7 -skip NoSizeIsACliff ./testenv/shapes
  fi
}

stage_crossing() {
  local blocks first failed=0
  if ! deep; then
    soak -run "$(any_of TestCrossing_ TestTimeline_IsTrue TestRecovery_)" ./testenv/operator -seeds 6
    return
  fi
  blocks=$(first_seeds_of_blocks)
  for first in $blocks; do
    soak -run Crossing ./testenv/operator -seed "$first" -seeds 20 || failed=1
  done
  return $failed
}

stage_files() {
  debian postgresql mariadb-server-core mariadb-client-core
  release_programs
  soak ./testenv/files
}

stage_mysql() {
  TIDAL_TEST_MYSQLD="" soak -skip "$(by_form FleetFigures '^$')" ./daemon/stream/eventhub/mysql # The tests install MariaDB.
  mysql_server
  if [ -z "${TIDAL_TEST_MYSQLD:-}" ]; then
    skip 'the tests against MySQL need micromamba, or the path of its server in TIDAL_TEST_MYSQLD'
    return
  fi
  soak -run Soak -skip 'FleetFigures|TenMinutes' ./daemon/stream/eventhub/mysql
}

stage_s3() { go_test -C testenv/s3 -run . ./...; }

stage_clients() {
  command -v chromium > /dev/null || debian chromium
  nodejs

  # The test installs the packages of testenv/openapi/typescript. The package below it compiles only beside a client that the
  # test generates.
  go_test -C testenv/openapi .

  # The build of the example checks its types.
  release_programs
  TIDAL_BIN=$(dirname "$TIDALD") npm --prefix docs/example test
  TIDAL_BIN=$(dirname "$TIDALD") npm --prefix testenv/instantsearch test
}

# The test builds the packages in a directory of its own, and runs ruff, mypy, eslint and tsc there.
stage_libraries() {
  nodejs
  python_tools
  release_programs
  soak -skip "$(by_form Soak_Libraries/NextJS '^$')" ./testenv/clients
}

stage_release() {
  debian rpm man-db mandoc iproute2
  nodejs
  python_tools
  tool goreleaser
  tool syft
  goreleaser check
  go_test -C deploy/release -v ./...
}

# The stage "test" has run a part of the cases of every sweep. The short form runs all cases of the cheaper ones.
stage_sweeps() { soak -run "$(by_form 'TestLog_|TestState_|TestTail_Crash|TestCopies_Crash' .)" ./testenv/sweep; }

# The race detector makes the tests of these packages take minutes, so the short form runs a sample of them.
readonly slow_with_race='^\./(daemon|daemon/(cluster/member|query/columns|replication/(apply|snapshot)|server/(data|httpd)))$'

# raced_packages prints the packages of the short form: those that start goroutines in a member or in an application.
raced_packages() { concurrent_packages ':!*_test.go' | grep -E '^\./(daemon|ctl/client|ctl/forward)(/|$)'; }

# shellcheck disable=SC2086 # The paths of packages are single words.
stage_race() { # -race also turns on the invariants of Pebble, which the tests of failing disks in daemon/state need.
  local packages quick slow package omitted failed=0
  export CGO_ENABLED=1
  if deep; then
    # The tests of ctl/verbs run the commands of its children.
    packages=$({ concurrent_packages && printf '%s\n' ./daemon/state ./ctl/verbs; } | slice)
    # Members that run in real time miss their deadlines if they share the processors with another package.
    go_test -race -p 1 $packages
    return
  fi
  packages=$(raced_packages)
  quick=$(grep -vE "$slow_with_race" <<< "$packages")
  slow=$(grep -E "$slow_with_race" <<< "$packages")
  go_test -race -short $quick || failed=1
  for package in $slow; do
    omitted=$(tests_with '^func Test' "$package" | all_but_one_in 8)
    go_test -race -short -skip "$(exactly <<< "$omitted")" "$package" || failed=1
  done
  go_test -race -run Fail ./daemon/state || failed=1
  return $failed
}

stage_mutants() {
  local names=ack_before_sync,speak_early,id_reused
  if deep; then names=$(basename -s .patch testenv/mutants/*.patch | slice | paste -sd,); fi
  soak ./testenv/mutants -only "$names"
}

# fuzz runs the fuzzer on a target, and prints the input with which it fails.
fuzz() {
  local package=$1 target=$2 log=$CI_TMP/fuzz.log input
  echo "fuzzing $package $target"
  if go test "$package" -run '^$' -fuzz "^$target\$" -fuzztime "${CI_FUZZTIME:-1m}" -fuzzminimizetime 10s > "$log" 2>&1 &&
    grep 'execs: ' "$log" | tail -n 1; then
    echo 'passed 1' >> "$CI_RECORD"
    return 0
  fi
  cat "$log"
  input=$(sed -n 's/.*Failing input written to //p' "$log")
  if [ -n "$input" ]; then
    printf 'The failing input is %s:\n' "$package/$input"
    cat "$package/$input"
  fi
  echo "failed go test $package -run '^$target\$${input:+/${input##*/}}'${input:+ (its input is $package/$input)}" >> "$CI_RECORD"
  return 1
}

# Go's fuzzer takes no seed, so this stage has no short form. The stage "test" runs the inputs that each target has in its code and
# in testdata/fuzz.
stage_fuzz() {
  local targets package target failed=0
  targets=$(fuzz_targets | slice)
  while read -r package target; do
    fuzz "$package" "$target" < /dev/null || failed=1
  done <<< "$targets"
  return $failed
}

"stage_$1"
