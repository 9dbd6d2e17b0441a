package schedule

import "github.com/capsize-raft/capsize/internal/faultspec"

// mechanism provides an ability on one kind of cluster.
type mechanism struct {
	how   string // in the order in which an agent tries them
	needs string // from the machine; empty: nothing
}

// clusterKinds are the columns of the table of mechanisms.
var clusterKinds = [3]string{"local", "docker", "ssh"}

// mechanisms are those of local, docker and ssh clusters, for each ability. They describe for people what to expect; a
// run uses what the agents find on the machine.
var mechanisms = map[string][3]mechanism{
	faultspec.Partitions: {
		{"link proxies in user space", ""},
		{"nftables by netlink", "CAP_NET_ADMIN in the container"},
		{"nftables by netlink", "root"},
	},
	faultspec.Clients: {
		{"link proxies in user space", ""},
		{"nftables by netlink, at the client ports", "CAP_NET_ADMIN in the container"},
		{"nftables by netlink, at the client ports", "root"},
	},
	faultspec.PacketDelay:     onPackets("link proxies"),
	faultspec.PacketLoss:      onPackets("link proxies; lost data of a stream arrives late, like after a retransmission"),
	faultspec.PacketCorrupt:   onPackets("link proxies; lost data of a stream arrives late, like after a retransmission"),
	faultspec.PacketRate:      onPackets("link proxies"),
	faultspec.PacketDuplicate: onPackets("duplicate and reorder: not for streams"),
	faultspec.PacketReorder:   onPackets("duplicate and reorder: not for streams"),
	faultspec.PacketReset:     {{"link proxies", ""}, {"no reset", ""}, {"no reset", ""}},
	faultspec.PacketGarble:    {{"link proxies", ""}, {"no garble", ""}, {"no garble", ""}},
	faultspec.DataFiles:       everywhere("files of the run", ""),
	faultspec.Disks: {
		{"FUSE", "root, /dev/fuse"},
		{"FUSE", "/dev/fuse and CAP_SYS_ADMIN in the container: only runs that need it have it"},
		{"FUSE", "root, /dev/fuse"},
	},
	Membership:      everywhere("the system's own interface", "a system that has one"),
	Maintenance:     everywhere("the system's own interface", "a system that has one"),
	Upgrades:        everywhere("another program", "a release to upgrade to"),
	Failpoints:      everywhere("the system's own interface", "etcd with --system-version, or a system file"),
	JointMembership: everywhere("joint changes", "a system that supports them"),
	Demotion:        everywhere("demotion", "a system that supports it"),
	faultspec.Clocks: {
		{"vDSO hook, amd64 and arm64", "permission to trace its own child processes"},
		{"vDSO hook, amd64 and arm64", ""},
		{"vDSO hook, amd64 and arm64", ""},
	},
	faultspec.HostClock: {
		{"none", "other programs share the machine"},
		{"none", "a container shares the clock of its machine"},
		{"clock_settime and adjtimex", "root, no NTP, no container"},
	},
	faultspec.LimitCPU: {
		{"cgroup, else stop and continue", "a writable cgroup for the first"},
		{"stop and continue", ""},
		{"cgroup, else stop and continue", "a writable cgroup for the first"},
	},
	faultspec.LimitMemory: {
		{"RLIMIT_DATA; a cgroup for at-limit: kill", "a writable cgroup for the second"},
		{"RLIMIT_DATA", ""},
		{"RLIMIT_DATA; a cgroup for at-limit: kill", "a writable cgroup for the second"},
	},
	faultspec.LimitFiles: everywhere("RLIMIT_NOFILE", ""),
	faultspec.LimitProcesses: {
		{"cgroup, else RLIMIT_NPROC", "a writable cgroup; the second does not bind root"},
		{"none", "RLIMIT_NPROC does not bind root, and the container's cgroups are read-only"},
		{"cgroup, else RLIMIT_NPROC", "a writable cgroup; the second does not bind root"},
	},
	faultspec.LimitIO: {
		{"cgroup", "a writable cgroup, data on a block device"},
		{"none", "the container's cgroups are read-only; use disk with kind slow"},
		{"cgroup", "a writable cgroup, data on a block device"},
	},
	faultspec.Freezing: {
		{"cgroup freezer", "a writable cgroup"},
		{"none", "the container's cgroups are read-only; use pause"},
		{"cgroup freezer", "a writable cgroup"},
	},
}

// everywhere returns the mechanism for all kinds of clusters.
func everywhere(how, needs string) [3]mechanism {
	return [3]mechanism{{how, needs}, {how, needs}, {how, needs}}
}

// onPackets returns the mechanisms that act on packets: in the kernel, except on local clusters.
func onPackets(local string) [3]mechanism {
	const queue = "packets queued by the kernel (NFQUEUE), verdicts by the agent"
	return [3]mechanism{{local, ""}, {queue, "CAP_NET_ADMIN in the container"}, {queue, "root"}}
}
