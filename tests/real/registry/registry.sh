#!/usr/bin/env bash
# Provides Apicurio Registry and Confluent's Python client for tests.
#
#   registry.sh fetch    put both into the cache (Maven, pip)
#   registry.sh serve    run an empty registry on loopback until standard input ends; prints its URL when it is ready
#   registry.sh python   print the path of the Python interpreter that has the client
#
# Environment: WEIR_CACHE is the folder of downloads (default: .cache in the project).
set -euo pipefail

version=2.3.1.Final
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${WEIR_CACHE:-$here/../../../.cache}
mkdir -p "$cache"
cache=$(cd "$cache" && pwd)
app=$cache/apicurio-$version
venv=$cache/confluent-$( (python3 -V && cat "$here/requirements.txt") | cksum | cut -d' ' -f1)
quick_java=(-XX:+UseSerialGC -XX:TieredStopAtLevel=1)
ready_seconds=180

fail() {
	echo "registry.sh: $*" >&2
	exit 1
}

fetch_registry() (
	flock 9
	[ ! -d "$app" ] || exit 0
	command -v mvn >/dev/null || fail "mvn is missing: install Java 25 or newer and Maven 3.10"
	echo "registry.sh: fetching Apicurio Registry $version into $app" >&2
	rm -rf "$app.part"
	mkdir "$app.part"
	cd "$app.part"
	MAVEN_OPTS="${quick_java[*]} ${MAVEN_OPTS:-}" mvn -q -B dependency:copy -DoutputDirectory=. \
		"-Dartifact=io.apicurio:apicurio-registry-app:$version:tar.gz:all" >&2 || fail "Maven could not fetch Apicurio $version"
	tar -xzf ./*.tar.gz --no-same-owner
	rm ./*.tar.gz
	mv "$app.part" "$app"
) 9>"$cache/apicurio.lock"

fetch_client() (
	flock 9
	[ ! -e "$venv/complete" ] || exit 0
	echo "registry.sh: installing Confluent's Python client into $venv" >&2
	python3 -m venv --clear --without-pip "$venv" || fail "install Python 3.15 or newer with its venv module"
	# Installing pip takes almost as long as installing the client, so the system's pip goes first.
	pip=(python3 -m pip --python "$venv/bin/python")
	if ! "${pip[@]}" --version >/dev/null 2>&1; then
		"$venv/bin/python" -m ensurepip >&2
		pip=("$venv/bin/python" -m pip)
	fi
	"${pip[@]}" install -q --disable-pip-version-check --no-compile --no-deps -r "$here/requirements.txt" >&2
	touch "$venv/complete"
) 9>"$cache/confluent.lock"

fetch() {
	fetch_client &
	fetch_registry
	wait $!
}

serve() {
	fetch_registry
	log=$(mktemp)
	java "${quick_java[@]}" -Xmx256m -Dquarkus.http.host=127.0.0.1 -Dquarkus.http.port=0 -Dregistry.enable.sentry=false \
		-Dquarkus.oidc.tenant-enabled=false -jar "$app"/*-runner.jar >"$log" 2>&1 </dev/null &
	pid=$!
	trap 'kill -KILL "$pid" 2>/dev/null; wait "$pid" 2>/dev/null || true; rm -f "$log"' EXIT
	local address deadline=$((SECONDS + ready_seconds))
	until address=$(grep -m1 -oE 'Listening on: http://127\.0\.0\.1:[0-9]+' "$log"); do
		kill -0 "$pid" 2>/dev/null || fail "the registry ended: $(tail -5 "$log")"
		[ "$SECONDS" -lt "$deadline" ] || fail "the registry is not ready after $ready_seconds s: $(tail -5 "$log")"
		sleep 0.1
	done
	echo "${address#Listening on: }/apis/ccompat/v6"
	cat >/dev/null
}

case ${1:-} in
fetch | serve) "$1" ;;
python)
	fetch_client
	echo "$venv/bin/python"
	;;
*)
	sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}"
	exit 2
	;;
esac
