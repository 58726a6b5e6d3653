#!/usr/bin/env bash
# Checks the SDKs: check.sh [python] [typescript] [install], by default all three.
# The tools go to .cache. The checks run in a copy of the sources, so the tree stays clean.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
cache=${WEIR_CACHE:-$root/.cache}
export PIP_DISABLE_PIP_VERSION_CHECK=1 npm_config_audit=false npm_config_fund=false npm_config_loglevel=error \
	npm_config_update_notifier=false npm_config_prefer_offline=true

# tools prints a directory whose name changes with its standard input.
tools() { echo "$cache/sdk-$1-$(cksum | cut -d' ' -f1)"; }
venv=$( (python3 -V && cat "$root/sdk/tools/requirements.txt") | tools python)
node=$(tools node <"$root/sdk/tools/package-lock.json")

python_tools() {
	[ ! -e "$venv/complete" ] || return 0
	python3 -m venv --clear "$venv"
	"$venv/bin/pip" install -q --no-compile -r "$root/sdk/tools/requirements.txt"
	touch "$venv/complete"
}

node_tools() {
	[ ! -e "$node/complete" ] || return 0
	mkdir -p "$node"
	cp "$root"/sdk/tools/package{,-lock}.json "$node"
	(cd "$node" && npm ci --ignore-scripts)
	touch "$node/complete"
}

check_python() {
	python_tools
	local programs=(deploy/compose examples/velocity app/cli/starters/python)
	"$venv/bin/ruff" check -q --config sdk/ruff.toml sdk/python tests/bench/counters tests/real/registry "${programs[@]}"
	"$venv/bin/ruff" format -q --diff --config sdk/ruff.toml sdk/python tests/bench/counters tests/real/registry "${programs[@]}"
	for program in "${programs[@]}"; do
		"$venv/bin/mypy" --strict --python-version 3.15 sdk/python/weir_sdk "$program"
	done
	PYTHONPATH=$PWD/sdk/python "$venv/bin/python" -m unittest discover -s sdk/python/tests
}

check_typescript() {
	node_tools
	ln -s "$node/node_modules" node_modules
	for project in sdk/typescript sdk/typescript/test admin/internal/page; do node_modules/@typescript/native/bin/tsc -p "$project"; done
	mv sdk/eslint.config.js .
	node_modules/.bin/eslint sdk/typescript examples/carts admin/internal/page
	node --test --test-reporter=dot sdk/typescript/test/dist/*.test.js
}

# check_install installs each SDK from a built package and from a git URL, as the manual says.
check_install() {
	python_tools
	git init -q
	git add .
	git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm sdk
	local repository=git+file://$PWD
	"$venv/bin/pip" wheel -q -w ../built ./sdk/python
	npm install
	npm pack --pack-destination ../built >/dev/null
	install_python "$work"/built/*.whl
	install_python "$repository#subdirectory=sdk/python"
	install_node "$work"/built/*.tgz
	install_node "$repository"
}

install_python() (
	cd "$(mktemp -d "$work/user.XXXXXX")"
	"$venv/bin/pip" install -q --root-user-action=ignore --target . "$1"
	test -f weir_sdk/py.typed
	python3 -c 'import weir_sdk; weir_sdk.App()'
)

install_node() (
	cd "$(mktemp -d "$work/user.XXXXXX")"
	echo '{}' >package.json
	npm install "$1"
	test -f node_modules/weir-sdk/sdk/typescript/dist/index.d.ts
	test "$(ls node_modules)" = weir-sdk
	node --input-type=module -e 'import { App } from "weir-sdk"; new App()'
)

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
[ $# -gt 0 ] || set -- python typescript install
for part; do
	echo "== sdk: $part"
	mkdir "$work/$part"
	tar -C "$root" -c --exclude=dist --exclude=node_modules package.json LICENSE sdk admin/internal/page deploy/compose examples app/cli/starters tests/bench/counters tests/real/registry |
		tar -C "$work/$part" -x
	cd "$work/$part"
	"check_$part"
done
