package plans

import (
	"time"

	"github.com/capsize-raft/capsize/internal/base/sizes"
)

// RunOptions identify a run, and say how long it lasts.
type RunOptions struct {
	Name string `yaml:"name"`
	// Seed determines all random choices of the run.
	Seed      uint64        `yaml:"seed"`
	TimeLimit time.Duration `yaml:"time-limit"`
	// Overtime is how long the clients continue after TimeLimit while no update succeeds. Faults may last until its end.
	Overtime time.Duration `yaml:"overtime,omitempty"`
	Runs     string        `yaml:"runs"`
}

// LatestEnd returns the time at which the clients stop at the latest.
func (o *RunOptions) LatestEnd() time.Duration { return o.TimeLimit + o.Overtime }

// ClusterOptions say where the nodes run.
type ClusterOptions struct {
	Cluster       string   `yaml:"cluster"`
	Nodes         int      `yaml:"nodes"`
	BasePort      int      `yaml:"base-port"`
	Image         string   `yaml:"image"`
	Hosts         []string `yaml:"hosts"`
	SSHKey        string   `yaml:"ssh-key"`
	SSHKnownHosts string   `yaml:"ssh-known-hosts"`
	SSHConfig     string   `yaml:"ssh-config"`
	ProbePort     int      `yaml:"probe-port"`
	KeepData      bool     `yaml:"keep-data"`
	// LinkDelay is a property of the network, not a fault: the system must serve and recover with it.
	LinkDelay time.Duration `yaml:"link-delay"`

	KubeContext   string `yaml:"kube-context,omitempty"`
	KubeNamespace string `yaml:"kube-namespace,omitempty"`
	// KubePrivileges are the highest privileges for which a pod asks. If the value is empty, there is no limit.
	KubePrivileges   string `yaml:"kube-privileges,omitempty"`
	KubeStorageClass string `yaml:"kube-storage-class,omitempty"`
}

// SystemOptions choose the system under test, and configure its nodes.
type SystemOptions struct {
	System        string   `yaml:"system"`
	SystemVersion string   `yaml:"system-version"`
	SystemFile    string   `yaml:"system-file"`
	NodeBinary    string   `yaml:"node-binary"`
	NodeArgs      []string `yaml:"node-args"`
	// NodeEnv is added to the environment of every node. Each entry has the form NAME=VALUE.
	NodeEnv []string `yaml:"node-env"`
	// Settings has values for the system's own settings, in the form NAME=VALUE.
	Settings []string `yaml:"settings"`
	// Groups is the number of Raft groups, or 0 for the system's default.
	Groups      int           `yaml:"groups,omitempty"`
	AgentBinary string        `yaml:"agent-binary"`
	ReadyLimit  time.Duration `yaml:"ready-limit"`
	// LibrarySnapshots is the number of entries after which the Raft library of a simulated program takes a snapshot. Its
	// state machines are compared then. If it is 0, the library is left as it is.
	LibrarySnapshots int `yaml:"library-snapshots,omitempty"`
}

// LoadOptions say what the clients do, and how fast.
type LoadOptions struct {
	Workload    string        `yaml:"workload"`
	Concurrency int           `yaml:"concurrency"`
	Rate        float64       `yaml:"rate"`
	Load        string        `yaml:"load"`
	Keys        int           `yaml:"keys"`
	OpsPerKey   int           `yaml:"ops-per-key"`
	OpTimeout   time.Duration `yaml:"op-timeout"`
	Consistency string        `yaml:"consistency"`

	// KeyDistribution is [Uniform] or [Zipfian]. An empty value means the former.
	KeyDistribution string `yaml:"key-distribution"`
	// ValueSize is the size of the largest values of the register workloads. If it is 0, the values are integers.
	ValueSize sizes.Bytes `yaml:"value-size"`
	// Deletes is true if the register workloads delete keys too.
	Deletes bool `yaml:"deletes"`
	// Idle is the longest pause of all clients, or 0 if they make none.
	Idle time.Duration `yaml:"idle"`
	// Preload is the amount of data that is written before the test. It raises the default limits for a start and a
	// recovery.
	Preload sizes.Bytes `yaml:"preload,omitempty"`
	// ExtraClients adds clients that read and write while the others wait for a timeout. They need a register workload
	// with integers, and a single Raft group.
	ExtraClients bool `yaml:"extra-clients,omitempty"`
}

// These are the values of [LoadOptions].Load.
const (
	// Steady keeps the rate for the whole run.
	Steady = "steady"
	// Ramp goes from 10 % to 100 % of the rate within the run.
	Ramp = "ramp"
	// Bursts alternates between one second at the rate and one idle second.
	Bursts = "bursts"
)

// These are the values of [LoadOptions].KeyDistribution.
const (
	Uniform = "uniform"
	Zipfian = "zipfian"
)

// IsZipfian reports whether a few keys get most operations.
func (o *LoadOptions) IsZipfian() bool { return o.KeyDistribution == Zipfian }

// FaultOptions say which faults are injected, and when.
type FaultOptions struct {
	Nemesis         []string      `yaml:"nemesis"`
	NemesisInterval time.Duration `yaml:"nemesis-interval"`
	NemesisOverlap  int           `yaml:"nemesis-overlap"`
	Swarm           bool          `yaml:"swarm"`
	// OptionalFaults has the entries of Nemesis that a run may leave out, or "none". If it is empty, a run may leave out
	// the default faults, unless Nemesis has other ones.
	OptionalFaults []string      `yaml:"optional-faults,omitempty"`
	OutageLimit    time.Duration `yaml:"outage-limit"`
	Schedule       string        `yaml:"schedule"`
	UpgradeTo      string        `yaml:"upgrade-to"`
	StrictNames    bool          `yaml:"strict-names"`
	// Stagger lets each entry of Nemesis happen alone before the entries overlap.
	Stagger bool `yaml:"stagger,omitempty"`
}

// CheckOptions say what a run demands of the system, and what happens at a violation.
type CheckOptions struct {
	StopOnViolation bool          `yaml:"stop-on-violation"`
	Hold            time.Duration `yaml:"hold"`

	RecoveryLimit time.Duration `yaml:"recovery-limit"`
	// ProbeEachNode repeats the write after healing while each node in turn leads or is stopped.
	ProbeEachNode bool `yaml:"probe-each-node"`
	// ProbeFaults are the faults with which the healed cluster is searched for latent damage.
	ProbeFaults []string `yaml:"probe-faults,omitempty"`
	// ElectionLimit is a duration, [NoLimit], or empty if only the terms without a leader are limited.
	ElectionLimit string `yaml:"election-limit"`

	// ServeWithin is a duration, [NoLimit], or empty for the limit of the system.
	ServeWithin string `yaml:"serve-within"`
	MinOK       int    `yaml:"min-ok"`
	// LogPattern matches the log lines that are violations, unless LogIgnore matches them too.
	LogPattern   string        `yaml:"log-pattern"`
	LogIgnore    string        `yaml:"log-ignore"`
	CheckTimeout time.Duration `yaml:"check-timeout"`
	CheckMemory  sizes.Bytes   `yaml:"check-memory"`
	Known        KnownFindings `yaml:"known,omitempty"`
	// IgnoreIndexes keeps the last index and the commit index in the statuses from being used.
	IgnoreIndexes bool `yaml:"ignore-indexes,omitempty"`
	// RequireComplete is nil by default, and a run whose check is incomplete is then unknown. If it is false, such a run
	// is valid. If it is true, such a run is unknown, and Porcupine also confirms every register instead of a sample.
	RequireComplete *bool `yaml:"require-complete"`
}
