#!/usr/bin/env bash
# Runs the checks that are too slow for .ci/run. "make release-check" calls it.
#
#   release-check.sh           run each part that has not yet passed on these files
#   release-check.sh NAME...   run these parts, even if they have passed
#   release-check.sh list      print each part with its target, and whether it has passed
#
# Environment: LONG=1 selects the long form of each test, and adds further parts.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
. tests/tools/parts.sh

race=race
[ -z "${LONG:-}" ] || race=race-all

# Each line has the name of a part, its make target, and the changes that call for it.
parts="\
seeds test-all operators, SQL, state or the commands
race $race goroutines and the data that they share
servers integration-packages connectors, stores, repairs or the manual's examples
chaos integration-chaos checkpoints, recovery or clusters
roll integration-compat a stored format, a plan or the peer protocol
old-kafka integration-old requests to the brokers
sdk sdk-examples the SDKs or the call protocol
site site the manual
deadcode deadcode a caller or a feature that was removed
deploy deploy-test the compose file, the web page, alerts or packages
kubernetes kubernetes-test the chart, the sidecar patch, probes or handovers
guards bench-guard the path of a record"
[ -z "${LONG:-}" ] || parts+="
protocol integration-protocol the commit protocol
flink flink-test the meaning of SQL
debezium debezium-test the decoding of change events
network network-test timeouts between instances
arm64 release-test packages or assembly"

# files prints a digest of the working tree. On a clean checkout, that is the tree of the commit.
files() {
	cp "$(git rev-parse --git-path index)" "$logs/index" &&
		GIT_INDEX_FILE=$logs/index git add --all && GIT_INDEX_FILE=$logs/index git write-tree
}

# A part that passes leaves a file here. Outside a git checkout, no later run finds it.
if tree=$(files 2>/dev/null); then
	passed=${WEIR_CACHE:-.cache}/release-check/$tree-long${LONG:-0}-kafka${KAFKA_VERSION:-}-seed${RAPID_SEED:-}
else
	passed=$logs/passed
fi

target_of() { awk -v name="$1" '$1 == name { print $2 }' <<<"$parts"; }

list() {
	local format='%-10s %-21s %-7s %s\n' name target reason state
	# shellcheck disable=SC2059
	{
		printf "$format" PART TARGET PASSED 'RUN IT AFTER A CHANGE OF'
		while read -r name target reason; do
			state=no
			[ ! -e "$passed/$name" ] || state=yes
			printf "$format" "$name" "$target" "$state" "$reason"
		done <<<"$parts"
	}
}

run() {
	mkdir -p "$passed" && rm -f "$passed/$1"
	part "$1" "$(target_of "$1")" && touch "$passed/$1"
}

if [ "$*" = list ]; then
	list
	exit
fi

for name; do
	[ -z "$(target_of "$name")" ] || continue
	list >&2
	echo "There is no part \"$name\". Choose among those above; LONG=1 adds more." >&2
	exit 2
done

need_strace
for name in ${*:-$(cut -d' ' -f1 <<<"$parts")}; do
	if [ $# = 0 ] && [ -e "$passed/$name" ]; then
		summary+=("$(printf '%-21s passed in an earlier run' "$name")")
	else
		run "$name"
	fi
done
finish
