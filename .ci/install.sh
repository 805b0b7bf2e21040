# shellcheck shell=bash
# Installs the programs that stages need. .ci/stages.sh sources this file.

# debian installs the Debian packages that are missing. Where it cannot, the tests that need them report that they are skipped.
debian() {
  local package missing=()
  for package; do
    [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2> /dev/null)" = installed ] || missing+=("$package")
  done
  [ ${#missing[@]} != 0 ] || return 0
  if ! command -v apt-get > /dev/null || [ "$(id -u)" != 0 ]; then
    echo "not installed, because that needs root and apt-get: ${missing[*]}"
    return 0
  fi
  if [ ! -e "$CI_TMP/apt-updated" ]; then
    apt-get update -qq
    touch "$CI_TMP/apt-updated"
  fi
  DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install -y -qq --no-install-recommends "${missing[@]}" > /dev/null
}

# tool puts a program on PATH, or fails. A program that is on PATH already is used as it is. Otherwise the pinned version is
# installed in the user's cache: from conda-forge if micromamba is available, and else from source, which takes minutes.
tool() {
  local name=$1 version package dir
  case $name in
    actionlint)    version=1.7.12 package=github.com/rhysd/actionlint/cmd/actionlint ;;
    cosign)        version=3.0.4  package=github.com/sigstore/cosign/v3/cmd/cosign ;;
    golangci-lint) version=2.16.0 package=github.com/golangci/golangci-lint/v2/cmd/golangci-lint ;;
    goreleaser)    version=2.11.2 package=github.com/goreleaser/goreleaser/v2 ;;
    govulncheck)   version=1.11.0 package=golang.org/x/vuln/cmd/govulncheck ;;
    nats)          version=0.5.1  package=github.com/nats-io/natscli/nats ;;
    syft)          version=1.44.0 package=github.com/anchore/syft/cmd/syft ;;
    *) echo "no version of $name is pinned in .ci/install.sh" >&2; return 1 ;;
  esac
  if command -v "$name" > /dev/null; then return 0; fi
  dir=${XDG_CACHE_HOME:-$HOME/.cache}/tidal-ci/$name-$version
  if [ ! -x "$dir/bin/$name" ]; then
    echo "installing $name $version in $dir"
    rm -rf "$dir"
    # conda-forge has no package of the NATS client, and no golangci-lint that understands Go 1.27.
    if ! { [[ $name != nats && $name != golangci-lint ]] && command -v micromamba > /dev/null && micromamba create -y -q -p "$dir" --override-channels -c conda-forge "$name=$version"; }; then
      GOBIN=$dir/bin go install "$package@v$version"
    fi
  fi
  export PATH=$PATH:$dir/bin
}

# nodejs puts npm and Node.js 26 or later on PATH, or fails. If they are missing, it installs them from conda-forge if
# micromamba is available. Debian's Node.js is too old.
nodejs() {
  local dir=${XDG_CACHE_HOME:-$HOME/.cache}/tidal-ci/nodejs-26
  if has_nodejs; then return 0; fi
  if command -v micromamba > /dev/null; then
    [ -x "$dir/bin/node" ] || micromamba create -y -q -p "$dir" --override-channels -c conda-forge nodejs=26
    export PATH=$dir/bin:$PATH
  fi
  has_nodejs || { echo 'this stage needs npm and Node.js 26 or later, or micromamba to install them' >&2; return 1; }
}

has_nodejs() { command -v npm > /dev/null && printf '%s\n' v26.0.0 "$(node --version)" | sort --version-sort --check=quiet; }

# python_tools puts a Python first on PATH that has the packages of ctl/client/python/requirements-dev.txt, or fails. With micromamba
# it is Python 3.10, the oldest that the client supports, from conda-forge. Otherwise it is a virtual environment of the python3 on PATH.
python_tools() {
  local requirements=ctl/client/python/requirements-dev.txt dir
  dir=${XDG_CACHE_HOME:-$HOME/.cache}/tidal-ci/python-$(cksum < "$requirements" | cut -d' ' -f1)
  if [ ! -e "$dir/complete" ]; then
    echo "installing $requirements in $dir"
    rm -rf "$dir"
    if command -v micromamba > /dev/null; then
      # conda-forge's package "fastapi" also installs all of its optional dependencies.
      # shellcheck disable=SC2046 # Each requirement is a single word.
      micromamba create -y -q -p "$dir" --override-channels -c conda-forge python=3.10 $(sed '/^#/d; s/^fastapi=/fastapi-core=/' "$requirements")
    else
      python3 -c 'import ensurepip' 2> /dev/null || debian python3 python3-venv
      python3 -m venv "$dir"
      "$dir/bin/python3" -m pip install --quiet --requirement "$requirements"
    fi
    touch "$dir/complete"
  fi
  export PATH=$dir/bin:$PATH
}

# mysql_server exports TIDAL_TEST_MYSQLD, the path of MySQL's server, unless it is set or micromamba is missing. PATH does not
# count, because MariaDB installs a mysqld too.
mysql_server() {
  local version=9.6.0 dir
  [ -z "${TIDAL_TEST_MYSQLD:-}" ] || return 0
  dir=${XDG_CACHE_HOME:-$HOME/.cache}/tidal-ci/mysql-$version
  if [ ! -x "$dir/bin/mysqld" ]; then
    command -v micromamba > /dev/null || return 0
    echo "installing MySQL $version in $dir"
    rm -rf "$dir"
    micromamba create -y -q -p "$dir" --override-channels -c conda-forge "mysql-server=$version" "mysql-client=$version"
  fi
  export TIDAL_TEST_MYSQLD=$dir/bin/mysqld
}

# kubernetes_tools puts Helm, kubectl and the programs of a control plane first on PATH. Their versions are pinned, because the
# plain manifests are compared with what Helm renders. Where they cannot be installed, the tests that need them report that they
# are skipped.
kubernetes_tools() {
  local helm=4.2.0 kubernetes=1.34.3 etcd=3.4.16 dir
  dir=${XDG_CACHE_HOME:-$HOME/.cache}/tidal-ci/kubernetes-$kubernetes-helm-$helm-etcd-$etcd
  if [ ! -x "$dir/bin/helm" ]; then
    command -v micromamba > /dev/null || { echo 'not installed, because that needs micromamba: helm, kubectl, a control plane'; return 0; }
    echo "installing Helm $helm and Kubernetes $kubernetes in $dir"
    rm -rf "$dir"
    micromamba create -y -q -p "$dir" --override-channels -c conda-forge "kubernetes-helm=$helm" "kubernetes-server=$kubernetes" \
      "kubernetes-client=$kubernetes" "etcd=$etcd" || { rm -rf "$dir"; return 0; }
  fi
  export PATH=$dir/bin:$PATH
}
