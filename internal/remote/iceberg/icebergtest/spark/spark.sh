#!/usr/bin/env bash
# Provides Spark with Iceberg's runtime for tests.
#
#   spark.sh fetch             put the jars into the cache (Maven)
#   spark.sh query URI DIR     run Query.java on the REST catalog at URI, with its temporary files in DIR
#
# Environment: WEIR_CACHE is the directory of downloads (default: .cache in the project).
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${WEIR_CACHE:-$here/../../../../../.cache}
mkdir -p "$cache"
jars=$(cd "$cache" && pwd)/iceberg-spark-$(cksum <"$here/pom.xml" | cut -d' ' -f1)
small_jvm=(-XX:+UseSerialGC -XX:TieredStopAtLevel=1)

(
	flock 9
	[ ! -d "$jars" ] || exit 0
	echo "spark.sh: fetching Spark into $jars; this needs Java 25 and Maven 3.10" >&2
	rm -rf "$jars.part"
	MAVEN_OPTS="${small_jvm[*]} ${MAVEN_OPTS:-}" mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies \
		-DoutputDirectory="$jars.part" >&2
	mv "$jars.part" "$jars"
) 9>"$cache/iceberg-spark.lock"

case ${1:-} in
fetch) ;;
query)
	opens=()
	for package in java.lang java.lang.invoke java.nio java.util sun.nio.ch sun.util.calendar; do
		opens+=("--add-opens=java.base/$package=ALL-UNNAMED")
	done
	SPARK_LOCAL_IP=127.0.0.1 SPARK_LOCAL_HOSTNAME=localhost exec java "${small_jvm[@]}" "${opens[@]}" -Xmx1g \
		--enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow -Dio.netty.tryReflectionSetAccessible=true \
		-Djava.io.tmpdir="$3" -Dstdin.encoding=UTF-8 -Dstdout.encoding=UTF-8 -cp "$jars/*" "$here/Query.java" "$2" "$3"
	;;
*)
	sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}"
	exit 2
	;;
esac
