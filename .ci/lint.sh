# shellcheck shell=bash
# Runs golangci-lint on every Go file that is not listed as exempt. .ci/stages.sh sources this file.
#
# The option --new-from-rev of golangci-lint does something else: it also reports the changed lines of older files.

# These files predate the linters, because release 0.1.0 (29bf1a5) had them. Never add a file. If you move one, update its line.
readonly exempt=.ci/lint-exempt.txt

# module_of prints the directory of the module that a directory belongs to.
module_of() {
  local dir=$1
  until [ -e "$dir/go.mod" ]; do dir=$(dirname "$dir"); done
  echo "$dir"
}

# golangci lints targets, which are packages or files of a module, and reports the findings in the listed files. It excludes
# the other files instead of selecting the listed ones, so that a mistake in a path shows too much and not too little. Code
# that does not compile is reported in any file.
golangci() { # golangci LIST MODULE TAGS [FLAG...] TARGET...
  local list=$1 module=$2 tags=$3 others
  shift 3
  others=$(go_files | comm -23 - "$list" | sed 's/[^[:alnum:]_/]/[&]/g' | paste -sd '|' -)
  cat .ci/golangci.yaml - > "$CI_TMP/golangci.yaml" <<- END
	      - linters: [errcheck, govet, ineffassign, staticcheck, unused]
	        path: '^($others)$'
	END
  (cd "$module" && golangci-lint run --config "$CI_TMP/golangci.yaml" --build-tags "$tags" "$@") || touch "$CI_TMP/lint-failed"
}

# lint_build lints the pending files that belong to the build with the given tags, and removes them from the list.
lint_build() {
  local tags=$1 pending=$CI_TMP/lint-pending chosen=$CI_TMP/lint-chosen root modules module dir dirs tests
  local template='{{range .GoFiles}}@{{end}}{{range .CgoFiles}}@{{end}}{{range .TestGoFiles}}@{{end}}{{range .XTestGoFiles}}@{{end}}'
  [ -s "$pending" ] || return 0
  root=$(pwd -P)
  cd "$root" || return
  modules=$(xargs -n1 dirname < "$pending" | sort -u | while read -r dir; do echo "$(module_of "$dir") $root/$dir"; done)
  for module in $(cut -d' ' -f1 <<< "$modules" | sort -u); do
    dirs=()
    while read -r dir; do dirs+=("$dir"); done < <(sed -n "s|^$module ||p" <<< "$modules")
    go -C "$module" list -e -tags "$tags" -f "${template//@/'{{println (print $.Dir "/" .)}}'}" "${dirs[@]}" |
      cut -c $((${#root} + 2))- | sort | comm -12 - "$pending" > "$chosen"
    [ -s "$chosen" ] || continue
    echo "module $module, $(go env GOOS), tags \"$tags\": $(wc -l < "$chosen") files"
    dirs=()
    while read -r dir; do dirs+=("$root/$dir"); done < <(xargs -n1 dirname < "$chosen" | sort -u)
    # The tests of a package need not compile for another system, unless one of them is written for it.
    tests=true
    if [ "$(go env GOOS)" != "$(go env GOHOSTOS)" ] && ! grep -q '_test\.go$' "$chosen"; then tests=false; fi
    golangci "$chosen" "$module" "$tags" --tests="$tests" "${dirs[@]}"
    comm -23 "$pending" "$chosen" > "$pending.new"
    mv "$pending.new" "$pending"
  done
}

lint_new_files() {
  local pending=$CI_TMP/lint-pending platform file
  export LC_ALL=C
  # golangci-lint caches a finding with its absolute path, and would report it under that path in another clone.
  GOLANGCI_LINT_CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/tidal-ci/lint-$(pwd -P | cksum | cut -d' ' -f1)
  export GOLANGCI_LINT_CACHE
  go_files | comm -23 - <(sort "$exempt") > "$pending"
  echo "$(wc -l < "$pending") Go files are not exempt"
  xargs go run ./testenv/lint/statements -- < "$pending" || touch "$CI_TMP/lint-failed"

  # Nearly every file belongs to the first build. The others run only for the files that build constraints have left out.
  lint_build soak
  lint_build ''
  # The stage "platforms" shares the compiled packages. The first two are those of its short form. The last one has the
  # portable code in place of assembly.
  for platform in darwin/arm64 windows/amd64 linux/amd64 linux/arm64 darwin/amd64 linux/riscv64; do
    for_platform "$platform" lint_build soak,grpcnotrace
  done
  while read -r file; do # programs with the constraint "ignore"
    echo "$file" | tee "$CI_TMP/lint-chosen"
    golangci "$CI_TMP/lint-chosen" "$(module_of "$(dirname "$file")")" '' "$PWD/$file" < /dev/null
  done < "$pending"
  [ ! -e "$CI_TMP/lint-failed" ]
}
