#!/usr/bin/env bash
# Provides PostgreSQL and PgBouncer for tests. The servers listen on loopback only.
#
#   postgres.sh fetch           install both, if the machine lacks them
#   postgres.sh bin             print the directory of PostgreSQL's programs
#   postgres.sh serve           run an empty database until standard input ends, and print its port when it is ready;
#                               the input lines "crash" and "start" stop and start it, and print the port again
#   postgres.sh pgbouncer FILE  run PgBouncer with a configuration until standard input ends
#
# The user postgres needs no password, and all others do. WEIR_POSTGRES_BUFFERS sets shared_buffers.
# PostgreSQL is Debian's if that is installed, and otherwise comes from tests/tools/install.sh.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

fail() {
	echo "postgres.sh: $*" >&2
	exit 1
}

# postgres_bin prints the directory of PostgreSQL's programs.
postgres_bin() {
	local initdb
	initdb=$(compgen -G '/usr/lib/postgresql/*/bin/initdb' | sort -V | tail -1) || initdb=$("$here/../tools/install.sh" initdb) || return
	dirname "$(readlink -f "$initdb")"
}

serve() {
	bin=$(postgres_bin)
	dir=$(mktemp -d /tmp/weir-postgres.XXXXXX)
	as_owner=()
	trap '"${as_owner[@]}" "$bin/pg_ctl" -D "$dir/data" -m immediate stop >/dev/null 2>&1 || true; rm -rf "$dir"' EXIT
	cd "$dir"
	if [ "$(id -u)" = 0 ]; then
		# PostgreSQL refuses to run as root, and another user may be unable to reach root's cache. A conda
		# installation cannot be moved, so it is then made again from the packages that micromamba has kept.
		as_owner=(setpriv --reuid=65534 --regid=65534 --clear-groups)
		chown 65534 "$dir"
		if ! "${as_owner[@]}" test -x "$bin/initdb"; then
			bin=$(WEIR_CACHE=$dir postgres_bin)
		fi
	fi
	"${as_owner[@]}" "$bin/initdb" -D data -U postgres --auth=trust --encoding=UTF8 --no-locale --no-sync >&2
	printf 'host %s 127.0.0.1/32 %s\n' 'all,replication postgres' trust 'all all' scram-sha-256 >data/pg_hba.conf
	# PostgreSQL cannot choose a free port itself.
	for _ in 1 2 3 4 5; do
		port=$((20000 + RANDOM % 10000))
		if start; then
			follow_commands
			return
		fi
	done
	fail "PostgreSQL did not start: $(tail -5 log)"
}

start() {
	"${as_owner[@]}" "$bin/pg_ctl" -D data -l log --wait start -o "-p $port -c listen_addresses=127.0.0.1 \
		-c unix_socket_directories= -c wal_level=logical -c fsync=off -c shared_buffers=${WEIR_POSTGRES_BUFFERS:-16MB}" >/dev/null </dev/null
}

follow_commands() {
	while echo "$port" && read -r command; do
		case $command in
		crash) "${as_owner[@]}" "$bin/pg_ctl" -D data -m immediate --wait stop >/dev/null ;;
		start) start || fail "PostgreSQL did not start again: $(tail -5 log)" ;;
		*) fail "unknown command $command" ;;
		esac
	done
}

pgbouncer() {
	local program as_user=()
	program=$("$here/../tools/install.sh" pgbouncer)
	[ "$(id -u)" != 0 ] || as_user=(--user nobody)
	LD_LIBRARY_PATH=$(dirname "$program")/../lib/$(uname -m)-linux-gnu "$program" "${as_user[@]}" "$1" >&2 </dev/null &
	pid=$!
	trap 'kill -KILL "$pid" 2>/dev/null; wait "$pid" 2>/dev/null || true' EXIT
	cat >/dev/null
}

case ${1:-} in
fetch)
	postgres_bin >/dev/null
	"$here/../tools/install.sh" pgbouncer >/dev/null
	;;
bin) postgres_bin ;;
serve | pgbouncer) "$@" ;;
*)
	sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}"
	exit 2
	;;
esac
