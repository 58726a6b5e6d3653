#!/usr/bin/env bash
# Builds the container image from goreleaser's Linux binaries, without a Docker engine.
#
#   VERSION=1.2.3 COMMIT=... deploy/image/build.sh DIST
#
# It writes DIST/image, an OCI layout with all architectures for "crane push", and one file
# DIST/weir_image_ARCH.tar for "docker load". It needs crane and GNU tar. tests/real/deploy/release compares the
# image with the last stage of deploy/compose/Dockerfile.
#
# Environment: CA_BUNDLE is the file of certificate authorities (default: this machine's).
set -euo pipefail

fail() {
	echo "build.sh: $*" >&2
	exit 1
}

dist=${1:?usage: build.sh DIST}
: "${VERSION:?}" "${COMMIT:?}"
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
bundle=${CA_BUNDLE:-/etc/ssl/certs/ca-certificates.crt}
[ -s "$bundle" ] || fail "$bundle is missing: install ca-certificates, or set CA_BUNDLE"
user=65532

work=$(mktemp -d)
trap 'kill "${server:-}" 2>/dev/null || true; rm -rf "$work"' EXIT

# crane changes images only in a registry, so one runs in memory on a free loopback port.
start_registry() {
	local port=
	: >"$work/registry.log"
	crane registry serve --address 127.0.0.1:0 2>>"$work/registry.log" &
	server=$!
	while [ -z "$port" ]; do
		kill -0 "$server" 2>/dev/null || fail "crane's registry did not start: $(cat "$work/registry.log")"
		sleep 0.05
		port=$(sed -n 's/.*serving on port \([0-9][0-9]*\).*/\1/p' "$work/registry.log")
	done
	repository=127.0.0.1:$port/weir
}

# layer BINARY FILE writes the image's file system. The same inputs give the same bytes.
layer() {
	local fs=$work/fs pack=(tar --directory "$work/fs" --file "$2" --format=ustar --sort=name --mtime=@0 --numeric-owner)
	rm -rf "$fs"
	(umask 022 && mkdir -p "$fs"/{etc/ssl/certs,var/lib/weir/{checkpoints,own}} && mkdir -m 1777 "$fs/tmp")
	install -m 755 "$1" "$fs/weir"
	install -m 644 "$root/LICENSE" "$fs/LICENSE"
	install -m 644 "$bundle" "$fs/etc/ssl/certs/ca-certificates.crt"
	"${pack[@]}" --create --owner=0 --group=0 --exclude=var/lib/weir LICENSE etc tmp var weir
	"${pack[@]}" --append --owner=$user --group=$user var/lib/weir
}

# image BINARY ARCH
image() {
	local name=$repository:$2 label=org.opencontainers.image
	layer "$1" "$work/layer.tar"
	crane append --oci-empty-base --new_layer "$work/layer.tar" --new_tag "$name"
	crane mutate "$name" --set-platform "linux/$2" --entrypoint /weir --user $user:$user --exposed-ports 8470/tcp,8471/tcp \
		--label $label.title=weir --label $label.licenses=Apache-2.0 --label $label.source=https://github.com/weirstream/weir \
		--label "$label.version=$VERSION" --label "$label.revision=$COMMIT"
	crane mutate "$name" --tag "weir:$VERSION" --output "$dist/weir_image_$2.tar"
}

start_registry
manifests=()
for binary in "$dist"/weir_linux_*/weir; do
	[ -f "$binary" ] || fail "$dist has no Linux binary: run make dist"
	IFS=_ read -r _ _ arch _ <<<"$(basename "$(dirname "$binary")")"
	image "$binary" "$arch"
	manifests+=(--manifest "$repository:$arch")
done
crane index append "${manifests[@]}" --tag "$repository:all"
rm -rf "$dist/image"
crane pull --format oci "$repository:all" "$dist/image"
