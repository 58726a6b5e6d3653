#!/usr/bin/env bash
# Provides PostgreSQL and Debezium's connector for tests. The servers listen on loopback only.
#
#   debezium.sh fetch             put the jars into the cache (Maven), and PostgreSQL if the machine lacks it
#   debezium.sh postgres          run an empty database until standard input ends; prints its port when it is ready
#   debezium.sh sql PORT          run the statements on standard input, and print the rows of their results
#   debezium.sh connect FILE...   run Kafka Connect with the properties of a worker and its connectors,
#                                 until standard input ends; the log goes to standard error
#
# PostgreSQL is Debian's if that is installed, and otherwise comes from tests/tools/install.sh.
#
# Environment: WEIR_CACHE is the directory of downloads (default: .cache in the project).
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${WEIR_CACHE:-$here/../../.cache}
mkdir -p "$cache"
cache=$(cd "$cache" && pwd)
lib=$cache/debezium-$(cksum <"$here/pom.xml" | cut -d' ' -f1)
quick_java=(-XX:+UseSerialGC -XX:TieredStopAtLevel=1)

fail() {
	echo "debezium.sh: $*" >&2
	exit 1
}

fetch_jars() (
	flock 9
	[ ! -d "$lib" ] || exit 0
	command -v mvn >/dev/null || fail "mvn is missing: install Java 17 or newer and Maven"
	echo "debezium.sh: fetching Kafka Connect and Debezium into $lib" >&2
	rm -rf "$lib.part"
	MAVEN_OPTS="${quick_java[*]} ${MAVEN_OPTS:-}" mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies \
		-DincludeScope=runtime -DoutputDirectory="$lib.part" >&2 || fail "Maven could not fetch Debezium"
	mv "$lib.part" "$lib"
) 9>"$cache/debezium.lock"

# postgres_bin prints the directory of PostgreSQL's programs.
postgres_bin() {
	local initdb
	initdb=$(compgen -G '/usr/lib/postgresql/*/bin/initdb' | sort -V | tail -1) || initdb=$("$here/../tools/install.sh" initdb) || return
	dirname "$(readlink -f "$initdb")"
}

postgres() {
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
	# PostgreSQL cannot choose a free port itself.
	local port
	for _ in 1 2 3 4 5; do
		port=$((20000 + RANDOM % 10000))
		if "${as_owner[@]}" "$bin/pg_ctl" -D data -l log --wait start -o "-p $port -c listen_addresses=127.0.0.1 \
			-c unix_socket_directories= -c wal_level=logical -c fsync=off -c shared_buffers=16MB" >/dev/null </dev/null; then
			echo "$port"
			cat >/dev/null
			return
		fi
	done
	fail "PostgreSQL did not start: $(tail -5 log)"
}

sql() {
	"$(postgres_bin)/psql" --no-psqlrc --quiet --no-align --tuples-only -v ON_ERROR_STOP=1 -h 127.0.0.1 -p "$1" -U postgres
}

connect() {
	fetch_jars
	java "${quick_java[@]}" -Xmx384m -Duser.timezone=GMT -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$lib/*" \
		org.apache.kafka.connect.cli.ConnectStandalone "$@" >&2 </dev/null &
	pid=$!
	trap 'kill -KILL "$pid" 2>/dev/null; wait "$pid" 2>/dev/null || true' EXIT
	cat >/dev/null
}

case ${1:-} in
fetch)
	fetch_jars
	postgres_bin >/dev/null
	;;
postgres | sql | connect) "$@" ;;
*)
	sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}"
	exit 2
	;;
esac
