package plankey

// This table defines the keys in the order in which the help shows them. Each key has a field in plans.Plan.
var (
	TimeLimit = add("time-limit", RunGroup, InProgram|ExcludesScripts|Searched,
		"how long the clients run")
	Overtime = add("overtime", RunGroup, InProgram,
		"maximum extra time after the time limit, in which the clients continue until a write succeeds")
	Seed = add("seed", RunGroup, InProgram, "random seed; 0 chooses one")
	Name = add("name", RunGroup, InProgram,
		"name of the test, and of its directory in --runs (default <system>-<workload>)")
	Runs     = add("runs", RunGroup, InProgram, "directory for the results")
	KeepData = add("keep-data", RunGroup, onlyReal, "keep the data directories of the nodes")

	System = add("system", SystemGroup, InProgram,
		"system to test: a system file, such as mine.yaml, or a name that checker systems lists")
	SystemVersion = add("system-version", SystemGroup, InProgram,
		"release of the system to build, such as v3.5.2, or a directory with its Go source (default: the installed one)")
	SystemFile = add("system-file", SystemGroup, InProgram, "system file; the same as --system FILE")
	Settings   = add("settings", SystemGroup, InProgram,
		"values for the settings that a system file lists under vary, as NAME=VALUE, separated by commas")
	NodeBinary = add("node-binary", SystemGroup, onlyReal,
		"program of the nodes (default: the installed one, or Capsize's reference node)")
	NodeArgs = add("node-args", SystemGroup, InProgram,
		"further arguments for the nodes, separated by commas, such as --snapshot-count=100 for etcd")
	NodeEnv = add("node-env", SystemGroup, InProgram,
		"environment variables for the nodes, NAME=VALUE, separated by commas; write a secret here or in --node-args as "+
			"secret(env:NAME) or secret(file:PATH), so that it is not saved")
	RaftGroups = add("groups", SystemGroup, InProgram|ExcludesScripts,
		"number of Raft groups on each node, for systems that can have several; 0 for the system's default")

	Cluster = add("cluster", ClusterGroup, onlyReal,
		"where the nodes run: local (processes), netns (network namespaces), docker, ssh, kubernetes or virtual (in "+
			"virtual time; not for conform)")
	Nodes = add("nodes", ClusterGroup, InProgram|Searched,
		"number of nodes; with ssh the number of hosts")
	BasePort = add("base-port", ClusterGroup, onlyReal,
		"local: first port of the nodes; 0 chooses free ports")
	Image = add("image", ClusterGroup, onlyReal,
		"docker, kubernetes: image of the nodes; Docker builds the default when it is first needed")
	Hosts = add("hosts", ClusterGroup, onlyReal,
		"ssh: [user@]host[:port][=address to bind] of each node, separated by commas")
	SSHKey = add("ssh-key", ClusterGroup, onlyReal,
		"ssh: private key file; default: the keys of the configuration and of ssh-agent")
	SSHKnownHosts = add("ssh-known-hosts", ClusterGroup, onlyReal,
		"ssh: known_hosts file with the keys of the hosts; default: ~/.ssh/known_hosts")
	SSHConfig = add("ssh-config", ClusterGroup, onlyReal,
		"ssh: configuration file of OpenSSH, or none; default: ~/.ssh/config")
	ProbePort = add("probe-port", ClusterGroup, onlyReal,
		"port on which Capsize probes the links between the nodes, by UDP or else TCP; a local cluster does not use it")
	KubeContext = add("kube-context", ClusterGroup, onlyReal,
		"kubernetes: context of kubectl (default: the current one)")
	KubeNamespace = add("kube-namespace", ClusterGroup, onlyReal,
		"kubernetes: namespace (default: the context's namespace)")
	KubePrivileges = add("kube-privileges", ClusterGroup, onlyReal,
		"kubernetes: highest privileges of pods: restricted, network or privileged (default: network, and privileged for"+
			" disk faults)")
	KubeStorageClass = add("kube-storage-class", ClusterGroup, onlyReal,
		"kubernetes: storage class of the nodes' volumes (default: an emptyDir)")
	AgentBinary = add("agent-binary", ClusterGroup, onlyReal,
		"program of the agents (default: the checker itself)")
	ReadyLimit = add("ready-limit", ClusterGroup, InProgram|Searched,
		"maximum time until a started node serves requests")
	LinkDelay = add("link-delay", ClusterGroup, InProgram,
		"delay of every packet between nodes, up to 25ms, from the first operation to the last final read")

	Workload = add("workload", ClientGroup, InProgram|ExcludesScripts|Searched,
		"operations of the clients: a name that checker workloads lists")
	Concurrency = add("concurrency", ClientGroup, InProgram|Searched, "number of clients")
	Rate        = add("rate", ClientGroup, InProgram|Searched,
		"operations per second of all clients; 0 for no limit")
	Load = add("load", ClientGroup, InProgram,
		"load profile: steady, ramp (10% to 100% of --rate) or bursts (1s on, 1s off)")
	Keys      = add("keys", ClientGroup, InProgram|Searched, "number of keys in use at the same time")
	OpsPerKey = add("ops-per-key", ClientGroup, InProgram,
		"operations on a key before a new key replaces it")
	OpTimeout = add("op-timeout", ClientGroup, InProgram|Searched,
		"time after which a client gives up an operation, whose result is then unknown; at least 1s for a final read")
	Consistency = add("consistency", ClientGroup, InProgram,
		"consistency model that the system promises, such as read-committed (default: the strictest of the workload)")
	KeyDistribution = add("key-distribution", ClientGroup, InProgram,
		"how operations are spread over the keys: uniform (the default) or zipfian")
	ValueSize = add("value-size", ClientGroup, InProgram|Searched,
		"register workloads: size of the largest values, such as 64KiB; 0B for small integers")
	Preload = add("preload", ClientGroup, onlyReal|ExcludesScripts|Searched,
		"amount of data to write before the test, such as 200MiB; all of it is read at the end")
	Deletes = add("deletes", ClientGroup, InProgram, "register workloads: delete keys too")
	Idle    = add("idle", ClientGroup, InProgram,
		"all clients pause from time to time, for at most this long; 0 for no pauses")
	ExtraClients = add("extra-clients", ClientGroup, InProgram,
		"register workloads: add clients that keep sending while the others wait for answers (on by default unless "+
			"you set --concurrency)")

	Nemesis = add("nemesis", FaultGroup, InProgram|ChoosesFaults|ExcludesScripts|Searched,
		"fault groups, faults or scenarios to inject, separated by commas (see checker faults), or all, or none")
	NemesisInterval = add("nemesis-interval", FaultGroup, InProgram|ChoosesFaults|ExcludesScripts|Searched,
		"average time between the starts of two faults")
	NemesisOverlap = add("nemesis-overlap", FaultGroup, InProgram|ChoosesFaults|ExcludesScripts|Searched,
		"maximum number of active faults, not counting the steps of scenarios")
	Stagger = add("stagger", FaultGroup, InProgram,
		"inject each entry of --nemesis alone before combining them; the time limit must allow a second for each entry "+
			"(on by default in run and compare if you name several entries)")
	Swarm = add("swarm", FaultGroup, InProgram|ChoosesFaults|ExcludesScripts,
		"use only a random subset of the faults, parameters and targets, at a random interval")
	OutageLimit = add("outage-limit", FaultGroup, InProgram,
		"maximum time without a quorum before the newest faults are healed early; 0 for no limit")
	Schedule = add("schedule", FaultGroup, InProgram|ChoosesFaults|ExcludesScripts,
		"YAML file with the faults to inject, instead of random ones")
	OptionalFaults = add("optional-faults", FaultGroup, InProgram,
		"entries of --nemesis to skip if they are not supported, instead of refusing the run; or none")
	UpgradeTo = add("upgrade-to", FaultGroup, ExcludesScripts,
		"upgrade the nodes in turn to this release or program; adds the fault upgrade to --nemesis")
	StrictNames = add("strict-names", FaultGroup, InProgram,
		"let a power failure also undo the creation, renaming or removal of a file whose directory was not synced, "+
			"as POSIX allows; by default a power failure loses only what ext4 can lose")

	StopOnViolation = add("stop-on-violation", CheckGroup, onlyReal,
		"stop the run at the first violation that is detected while it runs")
	Hold = add("hold", CheckGroup, onlyReal,
		"keep the cluster and its faults for this long after a violation; Ctrl-C continues")
	RecoveryLimit = add("recovery-limit", CheckGroup, InProgram|Searched,
		"maximum time until every node serves requests after all faults are healed")
	ServeWithin = add("serve-within", CheckGroup, InProgram,
		"time within which a connected quorum must serve during faults; none turns the check off "+
			"(default: the system's)")
	ElectionLimit = add("election-limit", CheckGroup, InProgram|Searched,
		"time within which a connected quorum without a leader must begin a new term. By default only the number of "+
			"terms without a leader is limited, unless serve-within is set. The value none turns both limits off")
	MinOK = add("min-ok", CheckGroup, InProgram|Searched,
		"minimum number of successful operations; with fewer the verdict is unknown")
	LogPattern = add("log-pattern", CheckGroup, InProgram,
		"regular expression of log lines that make a run invalid, in addition to panics")
	LogIgnore     = add("log-ignore", CheckGroup, InProgram, "regular expression of log lines to ignore")
	ProbeEachNode = add("probe-each-node", CheckGroup, onlyReal,
		"after healing, make each node in turn the leader or stop it, and demand that a write succeeds each time")
	ProbeFaults = add("probe-faults", CheckGroup, InProgram,
		"after healing, look for latent damage with these faults: pause, kill, partition, transfer, demote and limits")
	CheckTimeout = add("check-timeout", CheckGroup, InProgram|Searched, "time limit of the checkers")
	CheckMemory  = add("check-memory", CheckGroup, InProgram|Searched, "memory limit of the checkers")
	Known        = add("known", CheckGroup, InProgram,
		"known bugs to accept, separated by commas: shipped (the open bugs of a built-in system or library), or "+
			"a YAML file with a list of entries")
	IgnoreIndexes = add("ignore-indexes", CheckGroup, InProgram,
		"do not check the indexes status.last and status.commit; a search sets this by itself if they prove unreliable")
	LibrarySnapshots = add("library-snapshots", CheckGroup, InProgram,
		"in virtual time, let hashicorp/raft or dragonboat take a snapshot after this many entries, and compare the state "+
			"machines; by default a search sets this in most tests")
	RequireComplete = add("require-complete", CheckGroup, InProgram,
		"if true, Porcupine confirms all keys of a large history. If false, a check passes when it finds no "+
			"violation, even without proof that there is none. If not set, such a check is unknown")
)
