#!/usr/bin/env bash
# Runs a Kubernetes cluster for tests: three kubelets with containerd, kube-proxy, CoreDNS and a Kafka broker.
#
#   cluster.sh start               install the programs, start the cluster, and wait for its nodes
#   cluster.sh image NAME PROGRAM  give each node the image localhost/NAME, whose entry point is /weir or /shop for weir:TAG or shop:TAG
#   cluster.sh in COMMAND...       run a command on the cluster's network, with kubectl, helm, helm-3 and the cluster's DNS
#   cluster.sh node N COMMAND...   run a command on a node
#   cluster.sh kafka stop|start    control the broker, which is kafka.test:9092
#   cluster.sh pid                 print the ID of a process on the cluster's network
#   cluster.sh stop                end all processes, and remove the directory
#   cluster.sh guard               stop when standard input ends: the cluster must not outlive a test that crashed
#
# "cluster.sh in ip link set node-1 down" loses a node.
#
# The cluster needs root, cgroup version 2, iproute2, openssl and a C compiler. It has namespaces of its own
# and no route to the machine. It enforces no limits of memory or CPU; see namespaces.sh.
#
# Environment:
#   WEIR_KUBE_DIR  this cluster: data, configuration, and the logs in log/ (default: $WEIR_CACHE/kube)
#   WEIR_CACHE     downloads (default: .cache in the project)
set -euo pipefail

self=$(readlink -f "$0")
here=$(dirname "$self")
WEIR_CACHE=$(readlink -m "${WEIR_CACHE:-$here/../../.cache}")
WEIR_KUBE_DIR=$(readlink -m "${WEIR_KUBE_DIR:-$WEIR_CACHE/kube}")
dir=$WEIR_KUBE_DIR
export WEIR_CACHE WEIR_KUBE_DIR KUBECONFIG=$dir/kubeconfig PATH=$dir/bin:$PATH

# The hub has the control plane, Kafka, DNS and the router. Node N is 10.77.0.1N, and its pods are in 10.78.N.0/24.
hub=10.77.0.1
services=10.79.0.0/24
nodes='1 2 3'
volumes=$(seq 20)

. "$here/namespaces.sh"
. "$here/hub.sh"
. "$here/node.sh"

fail() {
	echo "cluster.sh: $*" >&2
	exit 1
}

# await SECONDS COMMAND...
await() {
	local end=$((SECONDS + $1))
	until "${@:2}" >/dev/null 2>&1; do
		[ $SECONDS -lt $end ] || fail "no success within $1 s: ${*:2}; see $dir/log"
		sleep 0.5
	done
}

# daemon NAME COMMAND...
daemon() { "${@:2}" >"$dir/log/$1.log" 2>&1 & }

# link_programs fills $dir/bin. It runs outside the namespaces, where downloads work.
link_programs() {
	local program path libraries
	for program in etcd kube-{apiserver,controller-manager,scheduler,proxy} kubelet kubectl helm helm-3 coredns runc; do
		path=$("$here/../tools/install.sh" "$program")
		ln -s "$path" "$dir/bin/$program"
	done
	path=$("$here/../tools/install.sh" containerd)
	ln -s "$(dirname "$path")"/{containerd,containerd-shim-runc-v2,ctr} "$dir/bin"
	path=$("$here/../tools/install.sh" host-local)
	ln -s "$(dirname "$path")" "$dir/cni"

	path=$("$here/../tools/install.sh" xtables-legacy-multi)
	libraries=$(dirname "$path")/../lib/$(uname -m)-linux-gnu
	for program in iptables{,-save,-restore}; do
		printf '#!/usr/bin/env bash\nLD_LIBRARY_PATH=%q XTABLES_LIBDIR=%q exec %q %s "$@"\n' \
			"$libraries" "$libraries/xtables" "$path" "$program" >"$dir/bin/$program"
		chmod +x "$dir/bin/$program"
	done
	"$here/../broker/kafka.sh" fetch
}

start() {
	[ "$(id -u)" = 0 ] || fail "the cluster needs root"
	[ ! -e "$dir" ] || fail "$dir exists: run cluster.sh stop, or name a new directory in WEIR_KUBE_DIR"
	mkdir -p "$dir"/{bin,log,tmp,home,pki}
	: >"$dir/cgroup"
	link_programs
	write_credentials
	setsid "$self" _isolate run_hub >"$dir/log/hub.log" 2>&1 </dev/null &
	await 30 test -e "$dir/Corefile"
	"$self" in "$self" _await_cluster
}

await_cluster() {
	local n
	for n in $nodes; do await 400 kubectl wait --for condition=Ready "node/node-$n"; done
	echo 'void _exit(int); int pause(void); void *signal(int, void *); int main(void) { signal(15, _exit); for (;;) pause(); }' |
		cc -w -Os -static -x c -o "$dir/tmp/pause" -
	import_image pause:1 "$dir/tmp/pause"
	local_volumes | kubectl apply --filename - >/dev/null
	kafka start
}

# import_image NAME PROGRAM makes an image like the last stage of the project's Dockerfile.
import_image() {
	local work n
	work=$(mktemp -d)
	mkdir -p "$work/root/var/lib/weir"
	mkdir -m 1777 "$work/root/tmp"
	chown 65532:65532 "$work/root/var/lib/weir"
	install "$2" "$work/root/${1%:*}"
	tar -C "$work/root" --numeric-owner -cf "$work/layer.tar" .
	cat >"$work/config.json" <<-E
		{"architecture": "$(dpkg --print-architecture)", "os": "linux", "config": {"Entrypoint": ["/${1%:*}"], "User": "65532:65532"},
		 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum <"$work/layer.tar" | cut -d' ' -f1)"]}}
	E
	echo "[{\"Config\": \"config.json\", \"RepoTags\": [\"localhost/$1\"], \"Layers\": [\"layer.tar\"]}]" >"$work/manifest.json"
	tar -C "$work" -cf "$work/image.tar" config.json manifest.json layer.tar
	for n in $nodes; do "$self" _on_node "$n" ctr --namespace k8s.io images import "$work/image.tar" >/dev/null; done
	rm -rf "$work"
}

on_node() { enter "$dir/node-$1.pid" "${@:2}"; }

stop() {
	[ -e "$dir/cgroup" ] || fail "$dir is no cluster"
	end_namespaces
	rm -rf "$dir"
}

case ${1:-} in
start | stop) "$1" ;;
guard) cat >/dev/null && stop ;;
image) enter "$dir/pid" "$self" _import_image "${@:2}" ;;
in) enter "$dir/pid" "${@:2}" ;;
node) enter "$dir/pid" "$self" _on_node "${@:2}" ;;
kafka) enter "$dir/pid" "$self" _kafka "${@:2}" ;;
pid) first_process "$dir/pid" ;;
_*) "${1#_}" "${@:2}" ;; # a function, in the namespaces that the caller has entered
*) fail "expected start, image, in, node, kafka, pid, stop or guard" ;;
esac
