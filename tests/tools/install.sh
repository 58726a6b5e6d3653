#!/usr/bin/env bash
# Prints the path of each program named, and installs it first if necessary.
#
#   tests/tools/install.sh helm kubectl
#
# With micromamba, a pinned version from conda-forge goes into the cache. Without micromamba, the
# program must be on the PATH. Go compiles golangci-lint.
# Chromium, MariaDB, Prometheus, PgBouncer, QEMU and the container runtime come from the PATH or from Debian.
#
# Environment: WEIR_CACHE is the directory of downloads (default: .cache in the project).
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${WEIR_CACHE:-$here/../../.cache}
mkdir -p "$cache/tools"
tools=$(cd "$cache/tools" && pwd)

fail() {
	echo "install.sh: $*" >&2
	exit 1
}

# from_conda PROGRAM PACKAGE VERSION
from_conda() {
	local prefix=$tools/$2-$3
	if [ ! -e "$prefix.done" ] && ! command -v micromamba >/dev/null; then
		command -v "$1" || fail "$1 is missing: put it on the PATH, or install micromamba"
		return
	fi
	(
		flock 9
		[ -e "$prefix.done" ] && exit
		echo "install.sh: installing $2 $3" >&2
		rm -rf "$prefix"
		micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$2=$3" >&2
		touch "$prefix.done"
	) 9>"$tools/conda.lock"
	echo "$prefix/bin/$1"
}

# download PACKAGE fetches a package of Debian, and the shared libraries that the machine lacks for it.
download() {
	apt-get install --simulate --no-install-recommends "$1" | awk '$1 == "Inst" && $2 ~ /^lib.*[0-9]/ && $2 !~ /^libjs|-perl$/ { print $2 }' |
		xargs apt-get download -q "$1"
}

# from_debian PROGRAM PACKAGE [DIRECTORY] unpacks one package. Installing it would start its server.
from_debian() {
	local prefix=$tools/debian-$2
	command -v "$1" && return
	command -v apt-get >/dev/null || fail "$1 is missing: put it on the PATH"
	(
		flock 9
		[ -e "$prefix.done" ] && exit
		echo "install.sh: unpacking Debian's $2" >&2
		rm -rf "$prefix" && mkdir "$prefix" && cd "$prefix"
		{ download "$2" || { apt-get update -q && download "$2"; }; } >&2
		for deb in ./*.deb; do dpkg-deb --extract "$deb" .; done
		rm ./*.deb
		touch "$prefix.done"
	) 9>"$tools/debian.lock"
	echo "$prefix/usr/${3:-bin}/$1"
}

# linter compiles golangci-lint, which refuses a module for a newer Go than its own.
linter() {
	local prefix=$tools/golangci-lint-$1
	if [ ! -e "$prefix.done" ]; then
		echo "install.sh: compiling golangci-lint $1" >&2
		GOBIN=$prefix/bin go install -ldflags=-s "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$1" >&2
		touch "$prefix.done"
	fi
	echo "$prefix/bin/golangci-lint"
}

browser() {
	command -v chromium || command -v chromium-browser || command -v google-chrome
}

chromium_path() {
	browser && return
	[ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || fail "chromium is missing: put it on the PATH"
	(
		flock 9
		browser >/dev/null && exit
		echo "install.sh: installing Debian's chromium" >&2
		{ apt-get update -q && apt-get install -y -q --no-install-recommends chromium fonts-dejavu-core; } >&2
	) 9>"$tools/debian.lock"
	browser
}

for program; do
	case $program in
	actionlint) from_conda "$program" actionlint 1.7.12 ;;
	chromium) chromium_path ;;
	containerd) from_debian "$program" containerd ;;
	coredns) from_conda "$program" coredns 1.8.4 ;;
	crane) from_conda "$program" crane 0.21.6 ;;
	docker-compose) from_conda "$program" docker-compose 5.5.1 ;;
	etcd) from_conda "$program" etcd 3.4.16 ;;
	golangci-lint) linter 2.16.0 ;;
	goreleaser) from_conda "$program" goreleaser 2.11.2 ;;
	helm) from_conda "$program" kubernetes-helm 4.2.0 ;;
	helm-3) from_conda helm kubernetes-helm 3.19.0 ;;
	host-local) from_debian "$program" containernetworking-plugins lib/cni ;;
	initdb) from_conda "$program" postgresql 17.10 ;;
	kube-apiserver | kube-controller-manager | kube-scheduler) from_conda "$program" kubernetes-server 1.34.3 ;;
	kubectl) from_conda "$program" kubernetes-client 1.34.3 ;;
	kubelet | kube-proxy) from_conda "$program" kubernetes-node 1.34.3 ;;
	lychee) from_conda "$program" lychee 0.23.0 ;;
	mariadbd) from_debian "$program" mariadb-server-core sbin ;;
	mdbook) from_conda "$program" mdbook 0.5.2 ;;
	mysqld) from_conda "$program" mysql-server 9.6.0 ;;
	mysqld-5.7) from_conda mysqld mysql 5.7.20 ;;
	pgbouncer) from_debian "$program" pgbouncer sbin ;;
	prometheus | promtool) from_debian "$program" prometheus ;;
	qemu-aarch64-static) from_debian "$program" qemu-user-static ;;
	runc) from_debian "$program" runc sbin ;;
	syft) from_conda "$program" syft 1.44.0 ;;
	xtables-legacy-multi) from_debian "$program" iptables sbin ;;
	*) fail "unknown program $program: add it to tests/tools/install.sh" ;;
	esac
done
