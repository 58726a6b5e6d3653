#!/usr/bin/env bash
# Fails if the source has a function that no program reaches. "make deadcode" calls it.
#
# The roots are the main packages, and the tests of the four packages that the manual documents,
# which stand for the programs of users. deadcode.txt lists what is kept for other callers.
set -euo pipefail
cd "$(dirname "$0")/../.."
export LC_ALL=C

reached=(./cmd/... ./examples/... . ./record ./topology/row ./topology/verb)
found=$("${GO:-go}" run golang.org/x/tools/cmd/deadcode@v0.54.0 -test -tags integration \
	-f '{{range .Funcs}}{{printf "%s %s\n" .Position.File .Name}}{{end}}' "${reached[@]}" |
	sed -E '/^$/d; /^tests\//d; /_test\.go /d' | sort)
kept=$(sed -E '/^(#|$)/d' tests/tools/deadcode.txt)

status=0
while read -r pattern; do
	grep -Eq "^$pattern( |$)" <<<"$found" && continue
	echo "tests/tools/deadcode.txt: remove the line \"$pattern\", which matches no unreachable function"
	status=1
done <<<"$kept"

if grep -Ev -f <(sed 's/.*/^&( |$)/' <<<"$kept") <<<"$found"; then
	echo 'No program reaches these functions. Delete them, or move them to the tests that call them.'
	status=1
fi
exit $status
