#!/usr/bin/env bash
# Installs chDB's engine into the cache unless it is there, and prints the Python that has it.
#
# Environment: WEIR_CACHE is the directory of downloads (default: .cache in the project).
set -euo pipefail

version=26.12.0
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${WEIR_CACHE:-$here/../../../../../.cache}
mkdir -p "$cache"
dir=$(cd "$cache" && pwd)/chdb-$version-$(python3 -c 'import sys; print(sys.implementation.cache_tag)')

(
	flock 9
	[ -f "$dir/complete" ] && exit
	echo "chdb.sh: installing chDB $version" >&2
	python3 -m venv --clear "$dir"
	"$dir/bin/python" -m pip install -q --disable-pip-version-check --only-binary :all: --no-deps "chdb-core==$version" >&2
	touch "$dir/complete"
) 9>"$cache/chdb.lock"
echo "$dir/bin/python"
