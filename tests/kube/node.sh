# Part of cluster.sh: a node with containerd and a kubelet, in namespaces inside those of the hub.

# start_node N runs on the hub.
start_node() {
	mkdir "/sys/fs/cgroup/node-$1"
	daemon "node-$1" sh -c 'echo $$ >"$0" && exec "$@"' "/sys/fs/cgroup/node-$1/cgroup.procs" \
		unshare "${namespaces[@]}" --mount-proc --kill-child "$self" _run_node "$1"
	echo $! >"$dir/node-$1.pid"
	await 30 test -f "$dir/node-$1/etc/hosts"
	ip link add "node-$1" type veth peer name eth0 netns $!
	ip link set "node-$1" master nodes up
	ip route add "10.78.$1.0/24" via "10.77.0.1$1"
}

run_node() {
	local setting v
	seal "$dir/node-$1"
	hostname "node-$1"
	: >/etc/resolv.conf
	await 30 ip link set eth0 up
	ip addr add "10.77.0.1$1/24" dev eth0
	ip route add default via $hub
	sysctl -qw net.ipv4.ip_forward=1

	# A kubelet wants these values for the whole machine. It gets plain files, and the machine keeps its own values.
	for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
		echo "${setting#*=}" >"/run/${setting//\//.}"
		mount --bind "/run/${setting//\//.}" "/proc/sys/${setting%=*}"
	done
	mount --bind /dev/null /dev/kmsg
	mount --make-rshared /var
	mount --make-rshared /run
	for v in $volumes; do mkdir -p "/var/lib/volumes/$v"; done

	configure_containerd "$1"
	configure_kubelet
	daemon "containerd-$1" containerd --config /etc/containerd.toml
	await 120 ctr version
	daemon "kubelet-$1" kubelet --config /etc/kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "10.77.0.1$1" --housekeeping-interval 30s
	reap
}

configure_containerd() {
	mkdir -p /etc/cni/net.d
	cat >/etc/cni/net.d/pods.conflist <<-E
		{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods", "isDefaultGateway": true,
		 "ipam": {"type": "host-local", "subnet": "10.78.$1.0/24"}}]}
	E
	cat >/etc/containerd.toml <<-E
		version = 2
		disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs"]
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "localhost/pause:1"
		disable_cgroup = true
		disable_apparmor = true
		restrict_oom_score_adj = true
		cni = {bin_dir = "$dir/cni", conf_dir = "/etc/cni/net.d"}
	E
}

configure_kubelet() {
	cat >/etc/kubelet.yaml <<-E
		apiVersion: kubelet.config.k8s.io/v1beta1
		kind: KubeletConfiguration
		authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
		authorization: {mode: AlwaysAllow}
		containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
		clusterDNS: [$hub]
		clusterDomain: cluster.local
		cgroupsPerQOS: false
		enforceNodeAllocatable: []
		protectKernelDefaults: true
		oomScoreAdj: 0
		maxOpenFiles: $(ulimit -Hn)
		makeIPTablesUtilChains: false
		volumePluginDir: /var/lib/flex
		evictionHard: {nodefs.available: 1Gi}
		imageGCHighThresholdPercent: 100
	E
}

# local_volumes prints the default storage class, and its volumes on each node. A released volume is not used again.
local_volumes() {
	local n v
	cat <<-E
		{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
		 "volumeBindingMode": "WaitForFirstConsumer",
		 "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}}
	E
	for n in $nodes; do
		for v in $volumes; do
			cat <<-E
				{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "node-$n-$v"},
				 "spec": {"storageClassName": "local", "capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"],
				  "local": {"path": "/var/lib/volumes/$v"}, "nodeAffinity": {"required": {"nodeSelectorTerms":
				   [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["node-$n"]}]}]}}}}
			E
		done
	done
}
