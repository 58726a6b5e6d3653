# Part of cluster.sh: the host with the control plane, DNS, Kafka and the router between the nodes.

write_credentials() {
	local token
	token=$(openssl rand -hex 16)
	openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=test -addext "subjectAltName=IP:$hub" \
		-keyout "$dir/pki/key" -out "$dir/pki/crt" 2>/dev/null
	echo "$token,admin,admin,system:masters" >"$dir/pki/tokens"
	cat >"$KUBECONFIG" <<-E
		{"apiVersion": "v1", "kind": "Config", "current-context": "test",
		 "clusters": [{"name": "test", "cluster": {"server": "https://$hub:6443", "certificate-authority": "$dir/pki/crt"}}],
		 "users": [{"name": "admin", "user": {"token": "$token"}}],
		 "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]}
	E
	chmod 600 "$KUBECONFIG" "$dir/pki/tokens"
}

run_hub() {
	local n
	seal "$dir/hub"
	hostname hub
	printf 'nameserver %s\nsearch svc.cluster.local cluster.local\noptions ndots:5\n' $hub >/etc/resolv.conf
	echo "$hub hub kafka.test" >>/etc/hosts
	ip link add nodes type bridge
	ip addr add $hub/24 dev nodes
	ip link set nodes up
	ip route add $services dev nodes # kube-proxy translates these addresses here, for all nodes
	sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.{all,nodes}.send_redirects=0
	sysctl -qwe net.bridge.bridge-nf-call-iptables=0

	# The times are those of a cluster from kubeadm. Nothing is forwarded.
	cat >"$dir/Corefile" <<-E
		. {
		  kubernetes cluster.local {
		    kubeconfig $KUBECONFIG test
		    ttl 30
		  }
		  cache 30
		  loadbalance
		}
		test {
		  hosts {
		    $hub kafka.test
		  }
		}
	E
	start_control_plane
	daemon dns coredns -conf "$dir/Corefile"
	for n in $nodes; do start_node "$n"; done
	daemon proxy kube-proxy --kubeconfig "$KUBECONFIG" --hostname-override node-1 --masquerade-all --oom-score-adj 0 \
		--conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
	reap
}

start_control_plane() {
	daemon etcd etcd --data-dir "$dir/etcd" --unsafe-no-fsync --log-level warn
	daemon apiserver kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address $hub --advertise-address $hub \
		--tls-cert-file "$dir/pki/crt" --tls-private-key-file "$dir/pki/key" --token-auth-file "$dir/pki/tokens" \
		--authorization-mode RBAC --service-account-issuer test --service-account-key-file "$dir/pki/key" \
		--service-account-signing-key-file "$dir/pki/key" --service-cluster-ip-range $services --kubelet-preferred-address-types InternalIP
	await 300 kubectl get --raw /readyz
	daemon controllers kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 \
		--root-ca-file "$dir/pki/crt" --flex-volume-plugin-dir /var/lib/flex
	daemon scheduler kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
}

# kafka COMMAND runs kafka.sh for a broker that has a further listener for the pods.
kafka() {
	local script=$here/../broker/kafka.sh own
	export WEIR_BROKER_DIR=$dir/kafka WEIR_BROKER_LISTENERS=PODS:PLAINTEXT
	[ -d "$WEIR_BROKER_DIR" ] || "$script" format
	own=$("$script" ports | awk '$2 != "PODS" { printf "%s://127.0.0.1:%s,", $2, $3 }')
	export WEIR_BROKER_PROPERTIES="listeners=${own}PODS://$hub:9092
advertised.listeners=${own}PODS://kafka.test:9092"
	"$script" "$@" >/dev/null
}
