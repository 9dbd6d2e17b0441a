package schedule

import "github.com/capsize-raft/capsize/internal/faults/faultspec"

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
	faultspec.Partitions:      onLinks("nftables"),
	faultspec.Clients:         onLinks("nftables"),
	faultspec.PacketDelay:     onLinks("NFQUEUE"),
	faultspec.PacketLoss:      onLinks("NFQUEUE"),
	faultspec.PacketCorrupt:   onLinks("NFQUEUE"),
	faultspec.PacketRate:      onLinks("NFQUEUE"),
	faultspec.PacketDuplicate: onLinks("NFQUEUE"),
	faultspec.PacketReorder:   onLinks("NFQUEUE"),
	faultspec.PacketReset:     {{"link proxies", ""}, {"no reset", ""}, {"no reset", ""}},
	faultspec.PacketGarble:    {{"link proxies", ""}, {"no garble", ""}, {"no garble", ""}},
	faultspec.DataFiles:       everywhere("files of the run", ""),
	faultspec.Disks: {
		{"FUSE", "/dev/fuse, and root or user namespaces"},
		{"FUSE", "/dev/fuse and CAP_SYS_ADMIN, which only such runs get"},
		{"FUSE", "root, /dev/fuse"},
	},
	Membership:      everywhere("the system's own interface", ""),
	Maintenance:     everywhere("the system's own interface", ""),
	CustomFaults:    everywhere("the system's own interface", ""),
	JointMembership: everywhere("the system's own interface", ""),
	Demotion:        everywhere("the system's own interface", ""),
	Removal:         everywhere("the system's own interface", ""),
	RunningRemoved:  everywhere("the system's own interface", ""),
	Learners:        everywhere("the system's own interface", ""),
	Promotion:       everywhere("the system's own interface", ""),
	Transfers:       everywhere("the system's own interface", ""),
	GroupMembers:    everywhere("the system's own interface", ""),
	GroupDeletion:   everywhere("the system's own interface", ""),
	Restores:        everywhere("the system's own interface", ""),
	Rebuilds:        everywhere("the system's own interface", ""),
	AppliedStates:   everywhere("the system's own interface", ""),
	Upgrades:        everywhere("another program", "a release to upgrade to"),
	Failpoints:      everywhere("gofail", "etcd with --system-version, or a system file"),
	NewAddresses: {
		{"only on `netns`", "`peers-by-name`"},
		{"the engine's network", "`peers-by-name`"},
		{"none", "the hosts own their addresses"},
	},
	faultspec.HiddenNames: {
		{"only on `netns`", "`peers-by-name`"},
		{"none", "the engine resolves the names"},
		{"none", "the hosts own their names"},
	},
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

// onLinks returns the mechanisms that act on the network: one in the kernel, except on local clusters.
func onLinks(kernel string) [3]mechanism {
	return [3]mechanism{{"link proxies", ""}, {kernel, "CAP_NET_ADMIN"}, {kernel, "root"}}
}
