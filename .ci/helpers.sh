# shellcheck shell=bash
# What a stage uses to choose its work and to report its results. .ci/stages.sh sources this file. .ci/run sets these variables:
#
#   CI_FORM    "short" or "deep"
#   CI_SEED    the same number in every short run, and a fresh one in a deep run
#   CI_SLICE   the part of the stage to run, such as 2/6; 1/1 is all of it
#   CI_LIMIT   the minutes after which the stage is killed
#   CI_TMP     a directory that the stages of one run share
#   CI_RECORD  a file for the summary, with the lines "passed NUMBER", "skipped REASON" and "failed WHAT"

deep() { [ "$CI_FORM" = deep ]; }

# by_form prints its first argument in the short form, and its second in the deep form.
by_form() { if deep; then echo "$2"; else echo "$1"; fi; }

# skip records that the stage, or a part of it, cannot run here. The argument is the reason.
skip() {
  echo "SKIPPED: $1"
  echo "skipped $1" >> "$CI_RECORD"
}

# slice prints the lines of its input that belong to CI_SLICE. It sorts them, so that all machines divide them alike, and
# fails if the slice is empty.
slice() {
  LC_ALL=C sort -u | awk -v k="${CI_SLICE%/*}" -v n="${CI_SLICE#*/}" '
    (NR - 1) % n == k - 1 { print; found = 1 }
    END { if (!found) { print "slice " k "/" n " of this stage is empty" > "/dev/stderr"; exit 1 } }'
}

# results reads the output of `go test -json`, whose other arguments it takes. testenv/ci says what it does.
results() { go run ./testenv/ci "$@"; }

# tuned_go_test is `go test` with a compiler, a linker and a vet that collect garbage less often, which saves about a tenth of their
# time. The tests themselves keep Go's default.
tuned_go_test() {
  local module=()
  if [ "$1" = -C ]; then # The go command takes this flag only in the first place.
    module=(-C "$2")
    shift 2
  fi
  GOGC=400 go "${module[@]}" test -exec 'env -u GOGC' "$@"
}

# go_test is `go test`, with its results in the summary. It times out before the stage does, so that a test that hangs prints
# its goroutines. In the main module it sets the tag full, which a later -tags soak replaces, and leaves vet to the stage "lint".
go_test() {
  local command
  [ "$1" = -C ] || set -- -tags full -vet=off "$@"
  tuned_go_test "$@" -count=1 -timeout "$((CI_LIMIT - 2))m" -json | results "$@" && return 0
  command=$(printf ' %q' "$@")
  echo "failed command: go test$command"
  # A long list of tests would bury the summary.
  [ ${#command} -gt 200 ] || echo "failed go test$command" >> "$CI_RECORD"
  return 1
}

# any_of prints a pattern that matches each of its arguments. With -run, go_test fails unless each of them selects a test.
any_of() {
  local IFS='|'
  echo "$*"
}

# exactly prints a pattern that matches the names in its input and no others.
exactly() { sed 's/.*/^&$/' | paste -sd'|'; }

# all_but_one_in prints the names in its input, except about one in N. The choice depends on the name alone, so a new name
# displaces no other.
all_but_one_in() {
  local name sum
  while read -r name; do
    sum=$(cksum <<< "$name")
    [ $((${sum%% *} % $1)) = 0 ] || echo "$name"
  done
}

# packages_with prints the packages of the main module that match an extended regular expression in one of the files that the
# other arguments name. It includes untracked files.
packages_with() {
  local pattern=$1 others
  shift
  others=$(git ls-files --cached --others --exclude-standard '*/go.mod' | sed 's|^|:!|; s|go.mod$||')
  # shellcheck disable=SC2086 # The paths of modules are single words.
  git grep --untracked -lE "$pattern" -- "$@" ':!*/testdata/*' $others | sed 's|^|./|; s|/[^/]*$||' | sort -u
}

# tests_with prints the tests of a package whose body contains a match of an extended regular expression.
tests_with() {
  PATTERN=$1 awk '/^func / { name = $2; sub(/\(.*/, "", name) } $0 ~ ENVIRON["PATTERN"] && name ~ /^Test/ { print name }' "$2"/*_test.go | sort -u
}

# concurrent_packages prints the packages whose code or tests start goroutines: with a go statement, with the method Go of a
# WaitGroup or an errgroup, or with a function that a timer or a context calls. Pathspecs of git can exclude files.
concurrent_packages() { packages_with '(^|[{;])[[:space:]]*go [[:alnum:]_(]|\.(Try)?Go\(|AfterFunc\(' '*.go' "$@"; }

# fuzz_targets prints the package and the name of each fuzz target.
fuzz_targets() {
  local package
  for package in $(packages_with '^func Fuzz' '*_test.go'); do
    sed -nE "s|^func (Fuzz[[:alnum:]_]*)\(.*testing\.F\).*|$package \1|p" "$package"/*_test.go
  done
}
