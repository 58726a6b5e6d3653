#!/usr/bin/env bash
# Puts each emulator that is named into the cache unless it is there, and prints the path of its program.
#
#   tests/cloudtest/emulator.sh azurite fake-gcs-server
#
# Environment: WEIR_CACHE is the directory of downloads (default: .cache in the project).
set -euo pipefail

azurite=3.38.0
gcs=v1.56.1
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${WEIR_CACHE:-$here/../../.cache}
mkdir -p "$cache"
cache=$(cd "$cache" && pwd)

install_azurite() {
	npm install --prefix "$1" --ignore-scripts --no-audit --no-fund --loglevel error "azurite@$azurite"
}

# It is built outside of the project, so that Google's SDK stays out of go.mod.
install_gcs() {
	cd / && CGO_ENABLED=0 GOBIN=$1 go install "github.com/fsouza/fake-gcs-server@$gcs"
}

# provide DIRECTORY INSTALLER PROGRAM
provide() {
	local dir=$cache/$1
	(
		flock 9
		[ -d "$dir" ] && exit
		echo "emulator.sh: installing $1, which can take minutes" >&2
		rm -rf "$dir.part" && mkdir "$dir.part"
		"$2" "$dir.part" >&2
		mv "$dir.part" "$dir"
	) 9>"$dir.lock"
	echo "$dir/$3"
}

for emulator; do
	case $emulator in
	azurite) provide "azurite-$azurite" install_azurite node_modules/.bin/azurite-blob ;;
	fake-gcs-server) provide "fake-gcs-server-$gcs" install_gcs fake-gcs-server ;;
	*)
		echo "emulator.sh: unknown emulator $emulator, expected azurite or fake-gcs-server" >&2
		exit 1
		;;
	esac
done
