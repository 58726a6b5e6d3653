#!/usr/bin/env bash
# Runs Python with pyiceberg, which it installs into the cache at the first call.
#
# Environment: WEIR_CACHE is the directory of downloads (default: .cache in the project).
set -euo pipefail

version=0.12.0
cache=${WEIR_CACHE:-$(dirname "${BASH_SOURCE[0]}")/../../../../.cache}
venv=$cache/pyiceberg-$version-$(python3 -c 'import sys; print(sys.implementation.cache_tag)')
mkdir -p "$cache"
(
	flock 9
	[ -e "$venv/complete" ] && exit
	echo "pyiceberg.sh: installing pyiceberg $version" >&2
	python3 -m venv --clear "$venv"
	"$venv/bin/python" -m pip install -q --disable-pip-version-check "pyiceberg[pyarrow]==$version" >&2
	touch "$venv/complete"
) 9>"$cache/pyiceberg.lock"
exec "$venv/bin/python" "$@"
