#!/usr/bin/env bash
# Provides Debezium's connector for tests. Kafka Connect listens on loopback only.
#
#   debezium.sh fetch             put the jars into the cache (Maven)
#   debezium.sh connect FILE...   run Kafka Connect with the properties of a worker and its connectors,
#                                 until standard input ends; the log goes to standard error
#   debezium.sh record FILE       run recorder/Recorder.java, which has Debezium's embedded engine
#
# Environment: WEIR_CACHE is the directory of downloads (default: .cache in the project).
# With WEIR_JDBC_SINK=1, Kafka Connect also has the JDBC sink, and the JVM is set up for a benchmark.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${WEIR_CACHE:-$here/../../../.cache}
mkdir -p "$cache"
cache=$(cd "$cache" && pwd)
pom=$here/pom.xml
[ "${1:-}" != record ] || pom=$here/recorder/pom.xml
lib=$cache/debezium-$(cksum <"$pom" | cut -d' ' -f1)
quick_java=(-XX:+UseSerialGC -XX:TieredStopAtLevel=1)
java_options=("${quick_java[@]}" -Xmx384m) profile='!jdbc'
if [ -n "${WEIR_JDBC_SINK:-}" ]; then
	lib=$lib-jdbc java_options=(-XX:+UseParallelGC -Xms2g -Xmx2g) profile=jdbc
fi

fail() {
	echo "debezium.sh: $*" >&2
	exit 1
}

fetch_jars() (
	flock 9
	[ ! -d "$lib" ] || exit 0
	command -v mvn >/dev/null || fail "mvn is missing: install Java 25 or newer and Maven 3.10"
	echo "debezium.sh: fetching Kafka Connect and Debezium into $lib" >&2
	rm -rf "$lib.part"
	MAVEN_OPTS="${quick_java[*]} ${MAVEN_OPTS:-}" mvn -q -B -P "$profile" -f "$pom" dependency:copy-dependencies \
		-DincludeScope=runtime -DoutputDirectory="$lib.part" >&2 || fail "Maven could not fetch Debezium"
	mv "$lib.part" "$lib"
) 9>"$cache/debezium.lock"

connect() {
	fetch_jars
	java "${java_options[@]}" -Duser.timezone=GMT -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$lib/*" \
		org.apache.kafka.connect.cli.ConnectStandalone "$@" >&2 </dev/null &
	pid=$!
	trap 'kill -KILL "$pid" 2>/dev/null; wait "$pid" 2>/dev/null || true' EXIT
	cat >/dev/null
}

record() {
	fetch_jars
	java "${java_options[@]}" -Duser.timezone=GMT -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$lib/*" \
		"$here/recorder/Recorder.java" "$1"
}

case ${1:-} in
fetch) fetch_jars ;;
connect | record) "$@" ;;
*)
	sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}"
	exit 2
	;;
esac
