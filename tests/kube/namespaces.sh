# Part of cluster.sh: namespaces without a link to the machine.
#
# The cluster gets one new cgroup in the version 2 hierarchy, and sees only that one. No controller is enabled
# for it, so the machine's cgroups stay as they are, and limits of memory and CPU are not enforced.
namespaces=(--net --mount --pid --ipc --uts --cgroup)

# The only variables that a process in the cluster inherits.
environment=(PATH="$PATH" HOME="$dir/home" TMPDIR="$dir/tmp" KUBECONFIG="$KUBECONFIG" WEIR_CACHE="$WEIR_CACHE" WEIR_KUBE_DIR="$dir")

# isolate FUNCTION runs a function as process 1 of new namespaces.
isolate() {
	local mount cgroup
	mount=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET) || fail "cgroup version 2 is not mounted"
	cgroup=$mount$(sed -n 's/^0:://p' /proc/self/cgroup)/weir-kube-$$
	mkdir "$cgroup"
	echo "$cgroup" >"$dir/cgroup"
	echo $$ >"$dir/pid"
	echo $$ >"$cgroup/cgroup.procs"
	exec env -i "${environment[@]}" unshare "${namespaces[@]}" --mount-proc --kill-child "$self" "_$1"
}

# seal DIRECTORY keeps writes to /etc and /var in the directory, and makes the machine's kernel settings read-only.
seal() {
	[ $$ = 1 ] || fail "seal would change the machine"
	mkdir -p "$1"/{etc,etc.work,var/{lib,log,tmp}}
	ln -sfn /run "$1/var/run"
	mount -t overlay overlay -o "lowerdir=/etc,upperdir=$1/etc,workdir=$1/etc.work" /etc
	mount --bind "$1/var" /var
	mount -t tmpfs none /run
	mount -t sysfs none /sys
	mount -o remount,bind,ro /sys
	mount -t cgroup2 none /sys/fs/cgroup
	mount --bind /proc/sys /proc/sys
	mount --bind /proc/sys/net /proc/sys/net # these settings belong to the namespace
	mount -o remount,bind,ro /proc/sys
	rm -f /etc/resolv.conf /etc/hosts
	echo 127.0.0.1 localhost >/etc/hosts
	ip link set lo up
}

# reap keeps process 1 alive, and lets it collect the orphans.
reap() {
	while :; do sleep 60 & wait $! || true; done
}

# first_process FILE prints process 1 of the namespaces of the unshare whose ID is in the file.
first_process() {
	local pid
	pid=$(cat "$1") || fail "the cluster is not running: run cluster.sh start"
	tr -d ' ' <"/proc/$pid/task/$pid/children"
}

# enter FILE COMMAND... runs a command in those namespaces.
enter() {
	local pid
	pid=$(first_process "$1")
	exec nsenter --target "$pid" "${namespaces[@]}" env -i -C "$PWD" "${environment[@]}" "${@:2}"
}

end_namespaces() {
	local pid cgroup
	cgroup=$(cat "$dir/cgroup")
	[ -d "$cgroup" ] || return 0
	pid=$(cat "$dir/pid")
	if grep -qsx "$pid" "$cgroup/cgroup.procs"; then kill -KILL "$pid"; fi
	await 60 grep -q 'populated 0' "$cgroup/cgroup.events"
	find "$cgroup" -depth -type d -delete
}
