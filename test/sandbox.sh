# shellcheck shell=bash
# Functions for the scripts that run containers: test/kubernetes/with-cluster and test/containers/with-docker.
#
# Such a script runs in a sandbox with its own network, mounts, processes and cgroups, so it does not change the machine
# and cannot reach other hosts. With cgroup v2, which is untested, the root cgroup must pass its controllers on to its
# children.

cgroup2() { [ -e /sys/fs/cgroup/cgroup.controllers ]; }

# new_cgroups prints the directory of the sandbox's cgroup in each hierarchy.
new_cgroups() {
	if cgroup2; then # where only the root can have both processes and children with controllers
		echo "/sys/fs/cgroup/vermilion-$$"
		return
	fi
	while IFS=: read -r _ controllers path; do
		[ -z "$controllers" ] || echo "/sys/fs/cgroup/${controllers#name=}$path/vermilion-$$"
	done </proc/self/cgroup
}

# run_isolated runs the script again, as the first process of new namespaces. Its temporary directory is
# $VERMILION_SANDBOX, and holds Vermilion's image as image.tar. Before that, while the network can still be reached, it
# calls the script's function "prepare" with the directory in $dir.
run_isolated() {
	unshare --mount true || { echo "${0##*/}: cannot make a mount namespace; this needs root" >&2; exit 1; }
	dir=$(mktemp -d)
	mapfile -t cgroups < <(new_cgroups)
	trap clean_up EXIT
	mkdir "${cgroups[@]}"
	prepare
	if [ -n "${VERMILION_IMAGE:-}" ]; then
		cp "$VERMILION_IMAGE" "$dir/image.tar"
	else
		go -C "$(dirname "${BASH_SOURCE[0]}")/../dist" run ./build \
			-only "linux/$(go env GOARCH)" -o "$dir/packages" >/dev/null
		mv "$dir"/packages/*-image-*.tar "$dir/image.tar"
	fi
	(
		for cgroup in "${cgroups[@]}"; do
			for file in cpuset.cpus cpuset.mems; do
				cgroup2 || [ ! -e "$cgroup/$file" ] || cat "$cgroup/../$file" >"$cgroup/$file"
			done
			# By default, a busy machine would give the whole sandbox as much time as one process.
			[ ! -e "$cgroup/cpu.shares" ] || echo 8192 >"$cgroup/cpu.shares"
			echo "$BASHPID" >"$cgroup/cgroup.procs"
		done
		VERMILION_SANDBOX=$dir exec setpriv --pdeathsig KILL \
			unshare --net --mount --uts --ipc --cgroup --pid --kill-child --mount-proc "$0" "$@"
	) <&0 &
	wait $!
}

clean_up() {
	for job in $(jobs -p); do kill -KILL "$job"; done
	for _ in $(seq 30); do # a cgroup can be removed only when its processes have ended
		[ -z "$(find "${cgroups[@]}" -name cgroup.procs -exec cat {} +)" ] && break
		sleep 1
	done
	find "${cgroups[@]}" -depth -type d -delete
	rm -rf "$dir"
}

# isolate_files sets up the mounts. It runs in $VERMILION_SANDBOX, where it makes the directory containerd.
isolate_files() {
	# Only the network's kernel parameters belong to the namespace. The kubelet insists on setting three others.
	mount --bind /proc/sys/net /proc/sys/net
	mount --rbind /proc/sys /proc/sys
	mount -o remount,bind,ro /proc/sys
	for parameter in vm/overcommit_memory kernel/panic kernel/panic_on_oops; do
		cat /proc/sys/$parameter >"${parameter#*/}"
		mount --bind "${parameter#*/}" /proc/sys/$parameter
	done
	for path in /run /var/lib /var/log; do mount -t tmpfs tmpfs $path; done
	mount --mkdir -t tmpfs tmpfs containerd # an overlay cannot be stored on another one, such as a container's root

	# New mounts show the sandbox's cgroup as the root.
	if cgroup2; then
		mount -t sysfs sysfs /sys
		mount -t cgroup2 cgroup2 /sys/fs/cgroup
		mkdir /sys/fs/cgroup/node
		echo $$ >/sys/fs/cgroup/node/cgroup.procs
		sed -E 's/\w+/+&/g' /sys/fs/cgroup/cgroup.controllers >/sys/fs/cgroup/cgroup.subtree_control
	else
		umount --recursive /sys/fs/cgroup
		mount -t sysfs sysfs /sys
		mount -t tmpfs tmpfs /sys/fs/cgroup
		hierarchies=$(cut -d: -f2 /proc/self/cgroup)
		for controllers in $hierarchies; do
			mount --mkdir -t cgroup -o "$controllers" cgroup "/sys/fs/cgroup/${controllers#name=}"
		done
	fi
	mount --make-rshared /
}

# start PROGRAM ARGUMENT... runs a program in the background.
start() { "$@" >"$(basename "$1").log" 2>&1 & }

# await COMMAND... repeats a command until it succeeds.
await() {
	local deadline=$((SECONDS + 180))
	until "$@" >await.log 2>&1; do
		if [ $SECONDS -gt $deadline ]; then
			tail -n 5 ./*.log >&2
			echo "${0##*/}: timed out waiting for: $*" >&2
			exit 1
		fi
		sleep 1
	done
}
