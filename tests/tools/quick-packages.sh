#!/usr/bin/env bash
# Divides the packages that have tests for "make test". Run it in the root of the module.
#
#   quick-packages.sh selected   print most suites and public packages, and all packages with changes
#   quick-packages.sh omitted    print all others, except those of tests/released
#
# Go links one program for the tests of each package, which costs more than most of them take to run.
# So the quick form tests an unchanged internal package only through the selected ones. It also leaves
# out the five packages whose tests take longer than all others together.
set -euo pipefail

# changed_directories prints the directories whose files or testdata differ from the remote's default
# branch, or from the last commit if there is no remote. It prints nothing outside a git checkout.
changed_directories() {
	local base
	base=$(git merge-base HEAD origin/HEAD || git rev-parse HEAD) || return 0
	{ git diff --relative --name-only "$base" && git ls-files --others --exclude-standard; } |
		sed -E 's#/(testdata/.*|[^/]*)$##'
}

changed=$'\n'$(changed_directories 2>/dev/null)$'\n'
module=$("${GO:-go}" list -m)
"${GO:-go}" list -e -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./... | while read -r package; do
	directory=${package#"$module"}
	case $directory in
	/tests/released/*) continue ;;
	/app/cli | /tests/offline/sql | /tests/real/docs | /tests/virtual/advice | /tests/virtual/life) part=omitted ;;
	/tests/offline/* | /tests/virtual/* | /tests/real/*) part=selected ;;
	*/internal/* | /tests/*) part=omitted ;;
	*) part=selected ;;
	esac
	[[ $changed != *$'\n'"${directory#/}"$'\n'* ]] || part=selected
	[ "$part" != "$1" ] || echo ".$directory"
done
