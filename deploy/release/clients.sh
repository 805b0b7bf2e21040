#!/usr/bin/env bash
# Builds the wheel of the Python client and the tarball of the TypeScript client. It needs pip and npm, and publishes nothing.
#
#   deploy/release/clients.sh VERSION DIRECTORY [WORK]
#
# It builds in a copy of the sources, so the work tree stays clean. That copy is kept if WORK names a directory for it.
set -euo pipefail

if [[ $# -lt 2 || ! $1 =~ ^[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$ ]]; then
  echo "usage: $0 VERSION DIRECTORY [WORK], with a version such as 1.2.3 or 1.2.3-rc.1" >&2
  exit 64
fi
version=$1
sources=$(cd "$(dirname "$0")/../../ctl/client" && pwd)
mkdir -p "$2"
out=$(cd "$2" && pwd)

work=${3:-}
if [ -z "$work" ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
fi
mkdir -p "$work"
tar -C "$sources" -c --exclude node_modules --exclude dist --exclude venv --exclude .venv --exclude __pycache__ python typescript | tar -C "$work" -x

# set_version replaces the version 0.0.0 in a file.
set_version() {
  local text
  text=$(< "$1")
  printf '%s\n' "${text/\"0.0.0\"/\"$2\"}" > "$1"
}

# Python accepts only some names for a pre-release. Any other becomes a development version.
python_version=$version
[[ $version =~ ^[0-9.]+(-(alpha|beta|rc)\.?[0-9]+)?$ ]] || python_version=${version%%-*}.dev0
set_version "$work/python/pyproject.toml" "$python_version"
options=(--quiet --no-deps --disable-pip-version-check --wheel-dir "$out")
if python3 -c 'import hatchling' 2> /dev/null; then options+=(--no-build-isolation); fi
python3 -m pip wheel "${options[@]}" "$work/python"

(
  cd "$work/typescript"
  npm ci --ignore-scripts --loglevel=error
  set_version package.json "$version"
  npm pack --ignore-scripts=false --loglevel=error --pack-destination "$out"
)
