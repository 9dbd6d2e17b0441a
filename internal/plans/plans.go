// Package plans has the plan of a test as plain data. It knows no system and starts nothing, so a search and every way
// to run a test can share it. Package harness resolves the system of a plan, and validates it.
package plans

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/workloads/load"
)

// Virtual is the cluster of a plan that runs in virtual time.
const Virtual = "virtual"

// NoLimit is the value that turns a limit off.
const NoLimit = "none"

// Plan is the complete configuration of a run. Flags, environment variables and capsize.yaml resolve to
// it, and a run directory has it as plan.yaml, with the seed. The yaml names are also those of the flags.
type Plan struct {
	Name      string        `yaml:"name"`
	Seed      uint64        `yaml:"seed"`
	TimeLimit time.Duration `yaml:"time-limit"`
	// Overtime is how long the clients continue after TimeLimit while no update succeeds. Faults may last until its end.
	Overtime time.Duration `yaml:"overtime,omitempty"`
	Runs     string        `yaml:"runs"`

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

	KubeContext      string `yaml:"kube-context,omitempty"`
	KubeNamespace    string `yaml:"kube-namespace,omitempty"`
	KubePrivileges   string `yaml:"kube-privileges,omitempty"` // the most that pods ask for; empty: no limit
	KubeStorageClass string `yaml:"kube-storage-class,omitempty"`

	System        string        `yaml:"system"`
	SystemVersion string        `yaml:"system-version"`
	SystemFile    string        `yaml:"system-file"`
	NodeBinary    string        `yaml:"node-binary"`
	NodeArgs      []string      `yaml:"node-args"`
	NodeEnv       []string      `yaml:"node-env"`
	Settings      []string      `yaml:"settings"`         // NAME=VALUE, for the settings of the system
	Groups        int           `yaml:"groups,omitempty"` // the number of Raft groups; 0: the system's default
	AgentBinary   string        `yaml:"agent-binary"`
	ReadyLimit    time.Duration `yaml:"ready-limit"`
	// LibrarySnapshots is the number of entries after which the Raft library of a simulated program takes a snapshot. Its
	// state machines are compared then. 0: the library is left as it is.
	LibrarySnapshots int `yaml:"library-snapshots,omitempty"`

	Workload    string        `yaml:"workload"`
	Concurrency int           `yaml:"concurrency"`
	Rate        float64       `yaml:"rate"`
	Load        string        `yaml:"load"`
	Keys        int           `yaml:"keys"`
	OpsPerKey   int           `yaml:"ops-per-key"`
	OpTimeout   time.Duration `yaml:"op-timeout"`
	Consistency string        `yaml:"consistency"`

	KeyDistribution string        `yaml:"key-distribution"` // uniform or zipfian; empty: uniform
	ValueSize       rundir.Bytes  `yaml:"value-size"`       // of the largest values of the register workloads; 0: integers
	Deletes         bool          `yaml:"deletes"`          // the register workloads delete keys too
	Idle            time.Duration `yaml:"idle"`             // the longest pause of all clients; 0: none
	// Preload is the amount of data that is written before the test. It raises the default limits for a start and a
	// recovery.
	Preload rundir.Bytes `yaml:"preload,omitempty"`
	// ExtraClients adds clients that read and write while the others wait for a timeout. They need a register workload
	// with integers, and a single Raft group.
	ExtraClients bool `yaml:"extra-clients,omitempty"`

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

	StopOnViolation bool          `yaml:"stop-on-violation"`
	Hold            time.Duration `yaml:"hold"`

	RecoveryLimit time.Duration `yaml:"recovery-limit"`
	// ProbeEachNode repeats the write after healing while each node in turn leads or is stopped.
	ProbeEachNode bool `yaml:"probe-each-node"`
	// ProbeFaults are the faults with which the healed cluster is searched for latent damage.
	ProbeFaults []string `yaml:"probe-faults,omitempty"`
	// ElectionLimit is a duration, [NoLimit], or empty if only the terms without a leader are limited.
	ElectionLimit string `yaml:"election-limit"`

	ServeWithin  string        `yaml:"serve-within"` // a duration, "none", or empty for the system's
	MinOK        int           `yaml:"min-ok"`
	LogPattern   string        `yaml:"log-pattern"`
	LogIgnore    string        `yaml:"log-ignore"`
	CheckTimeout time.Duration `yaml:"check-timeout"`
	CheckMemory  rundir.Bytes  `yaml:"check-memory"`
	Known        KnownFindings `yaml:"known,omitempty"`
	// IgnoreIndexes keeps the last index and the commit index in the statuses from being used.
	IgnoreIndexes bool `yaml:"ignore-indexes,omitempty"`
	// RequireComplete is nil by default, and a run whose check is incomplete is then unknown. If it is false, such a run
	// is valid. If it is true, such a run is unknown, and Porcupine also confirms every register instead of a sample.
	RequireComplete *bool `yaml:"require-complete"`

	// given has the keys that the user has set, or is nil if nobody has recorded them. It is never changed, because the
	// copies of a plan share it.
	given plankey.Set
	// file is nil until the system file has been read. It counts only while SystemFile has its path.
	file *File
}

// Default is the plan of `checker run` without flags: five reference nodes on loopback, the register
// workload, partitions, pauses and kills, 30 seconds.
func Default() Plan {
	return Plan{
		TimeLimit:       30 * time.Second,
		Runs:            "runs",
		Cluster:         "local",
		Nodes:           5,
		Image:           "capsize-node:1",
		ProbePort:       faultspec.ProbePort,
		System:          "raftnode",
		ReadyLimit:      20 * time.Second,
		Workload:        "register",
		Concurrency:     10,
		Rate:            1000,
		Load:            load.Steady,
		Keys:            5,
		OpsPerKey:       120,
		OpTimeout:       2 * time.Second,
		Nemesis:         []string{"partition", "pause", "kill"},
		NemesisInterval: 3 * time.Second,
		NemesisOverlap:  2,
		StopOnViolation: true,
		RecoveryLimit:   10 * time.Second,
		MinOK:           100,
		CheckTimeout:    time.Minute,
		CheckMemory:     2 << 30,
	}
}

// NewSeed returns a random seed of at most 32 bits, which is short enough to copy by hand.
func NewSeed() uint64 {
	var b [4]byte
	_, _ = rand.Read(b[:])
	return max(1, uint64(binary.LittleEndian.Uint32(b[:])))
}

// NodeNames returns n1 to nN.
func NodeNames(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("n%d", i+1)
	}
	return names
}

// NodeNames returns the names of the nodes.
func (p *Plan) NodeNames() []string { return NodeNames(p.Nodes) }

// Pace returns the rate and the load profile of the plan.
func (p *Plan) Pace() load.Pace {
	return load.Pace{
		Seed: p.Seed, Rate: p.Rate, Profile: p.Load, TimeLimit: p.TimeLimit, Idle: p.Idle, Overtime: p.Overtime,
	}
}

// Digest returns the part of a run's digest that its plan determines.
func (p *Plan) Digest(system string) rundir.Digest {
	return rundir.Digest{
		Name: p.Name, System: system, Release: workcopy.Label(p.SystemVersion), Cluster: p.Cluster,
		Workload: p.Workload, Nemesis: p.Nemesis, Seed: p.Seed,
	}
}

// A correct node replays or receives at least this much in a second, even beside other nodes on a small machine.
const (
	recoveredBytes = 4 << 20
	recoveredKeys  = 2000
)

// PreloadKeys returns the number of keys that make up the preload, if each has entrySize bytes. A system whose entries
// have the size 0 cannot be preloaded.
func (p *Plan) PreloadKeys(entrySize int64) int64 {
	if entrySize == 0 {
		return 0
	}
	return (int64(p.Preload) + entrySize - 1) / entrySize
}

// PreloadAllowance returns the time that the preload may add to the start or the recovery of a node.
func (p *Plan) PreloadAllowance(entrySize int64) time.Duration {
	return time.Duration(int64(p.Preload)/recoveredBytes+p.PreloadKeys(entrySize)/recoveredKeys) * time.Second
}
