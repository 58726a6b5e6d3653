#!/usr/bin/env bash
# Runs an empty MySQL server on loopback until standard input ends. The user root needs no password.
#
#   mysql.sh PORT   prints a line when the server is ready; the log goes to standard error
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
mysqld=$("$here/../../tools/install.sh" mysqld)
dir=$(mktemp -d /tmp/weir-mysql.XXXXXX)
pid=
trap '[ -z "$pid" ] || kill -KILL "$pid" || true; wait 2>/dev/null; rm -rf "$dir"' EXIT

options=(--no-defaults --user="$(id -un)" --datadir="$dir/data" --innodb-redo-log-capacity=8M)
"$mysqld" "${options[@]}" --initialize-insecure >&2
"$mysqld" "${options[@]}" --bind-address=127.0.0.1 --port="$1" --socket="$dir/socket" --pid-file="$dir/pid" \
	--mysqlx=OFF --default-time-zone=+00:00 --sync-binlog=0 --innodb-flush-log-at-trx-commit=0 >&2 </dev/null &
pid=$!
until [ -S "$dir/socket" ]; do
	kill -0 "$pid"
	sleep 0.2
done
echo ready
cat >/dev/null
