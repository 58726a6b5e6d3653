#!/usr/bin/env bash
# Installs DuckDB's Python package into the cache unless it is there, and prints its directory.
#
# Environment: WEIR_CACHE is the directory of downloads (default: .cache in the project).
set -euo pipefail

version=2.0.1
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${WEIR_CACHE:-$here/../../.cache}
mkdir -p "$cache"
dir=$(cd "$cache" && pwd)/duckdb-$version-$(python3 -c 'import sys; print(sys.implementation.cache_tag)')

(
	flock 9
	[ -d "$dir" ] && exit
	echo "duckdb.sh: installing DuckDB $version" >&2
	rm -rf "$dir.part"
	python=python3
	if ! python3 -m pip --version >/dev/null 2>&1; then
		python3 -m venv "$dir.part/venv"
		python=$dir.part/venv/bin/python
	fi
	"$python" -m pip install -q --disable-pip-version-check --only-binary :all: --no-deps --target "$dir.part" "duckdb==$version" >&2
	mv "$dir.part" "$dir"
) 9>"$cache/duckdb.lock"
echo "$dir"
