#!/usr/bin/env bash
# Provides Apache Iceberg's Java library for tests.
#
#   judge.sh fetch                     put the jars into the cache (Maven)
#   judge.sh serve PORT NAME=VALUE...  run Judge.java on the loopback address, with these properties of its catalog
#
# Environment: WEIR_CACHE is the directory of downloads (default: .cache in the project).
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${WEIR_CACHE:-$here/../../../.cache}
mkdir -p "$cache"
jars=$(cd "$cache" && pwd)/iceberg-java-$(cksum <"$here/pom.xml" | cut -d' ' -f1)
small_jvm=(-XX:+UseSerialGC -XX:TieredStopAtLevel=1)

(
	flock 9
	[ ! -d "$jars" ] || exit 0
	echo "judge.sh: fetching Apache Iceberg into $jars; this needs Java 25 and Maven 3.10" >&2
	rm -rf "$jars.part"
	MAVEN_OPTS="${small_jvm[*]} ${MAVEN_OPTS:-}" mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies \
		-DoutputDirectory="$jars.part" >&2
	mv "$jars.part" "$jars"
) 9>"$cache/iceberg-java.lock"

case ${1:-} in
fetch) ;;
serve) exec java "${small_jvm[@]}" -Xmx768m --enable-native-access=ALL-UNNAMED -cp "$jars/*" "$here/Judge.java" "${@:2}" ;;
*)
	sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}"
	exit 2
	;;
esac
