// Package harness runs a test, from the plan to the verdict. [Run] starts a cluster with the system
// under test, drives it with clients, injects faults through the nemesis, heals them, collects logs and
// traces, and judges the history. [Judge] repeats the last step from a run directory.
package harness

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/run/load"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/reports"
)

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
	Settings      []string      `yaml:"settings"`         // NAME=VALUE, for the settings of [System].Vary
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
	ValueSize       Bytes         `yaml:"value-size"`       // of the largest values of the register workloads; 0: integers
	Deletes         bool          `yaml:"deletes"`          // the register workloads delete keys too
	Idle            time.Duration `yaml:"idle"`             // the longest pause of all clients; 0: none
	// Preload is the amount of data that is written before the test. It raises the default limits for a start and a
	// recovery.
	Preload Bytes `yaml:"preload,omitempty"`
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
	ProbeFaults  []string      `yaml:"probe-faults,omitempty"`
	ServeWithin  string        `yaml:"serve-within"` // a duration, "none", or empty for the system's
	MinOK        int           `yaml:"min-ok"`
	LogPattern   string        `yaml:"log-pattern"`
	LogIgnore    string        `yaml:"log-ignore"`
	CheckTimeout time.Duration `yaml:"check-timeout"`
	CheckMemory  Bytes         `yaml:"check-memory"`
	Known        KnownFindings `yaml:"known,omitempty"`
	// IgnoreIndexes keeps the last index and the commit index in the statuses from being used.
	IgnoreIndexes bool `yaml:"ignore-indexes,omitempty"`
	// RequireComplete is nil by default, and a run whose check is incomplete is then unknown. If it is false, such a run
	// is valid. If it is true, such a run is unknown, and Porcupine also confirms every register instead of a sample.
	RequireComplete *bool `yaml:"require-complete"`

	// given has the keys that the user has set, or is nil if nobody has recorded them. It is never changed, because the
	// copies of a plan share it.
	given plankey.Set
	// file is the system file as [Plan.ResolveSystem] has read it, or nil. It counts only while SystemFile has its path.
	file *parsedFile
}

// DefaultPlan is the plan of `checker run` without flags: five reference nodes on loopback, the register
// workload, partitions, pauses and kills, 30 seconds.
func DefaultPlan() Plan {
	return Plan{
		TimeLimit:       30 * time.Second,
		Runs:            "runs",
		Cluster:         "local",
		Nodes:           5,
		Image:           "capsize-node:1",
		ProbePort:       control.ProbePort,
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

// ResolveSystem lets System be the path of a system file, which is relative to dir. It moves such a path to SystemFile,
// and sets System to "command". A path ends in .yaml, .yml or .json, or has a directory.
//
// It then reads the system file, whose ready-limit replaces the default one. The plan and its copies keep that file, so
// all tests of a search use the same text.
func (p *Plan) ResolveSystem(dir string) {
	if path := p.System; isSystemFile(path) {
		if dir != "" && !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
		if p.SystemFile == "" || p.SystemFile == path { // Validate rejects two different files
			p.System, p.SystemFile = plankey.SystemOfFile, path
		}
	}
	p.KeepSystemFile()
	p.takeReadyLimit()
}

func isSystemFile(system string) bool {
	if _, registered := systemsByName.find(system); registered || system == "" {
		return false
	}
	return slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(system))) ||
		filepath.Base(system) != system
}

// applyDefaults sets the values that differ from run to run, the seed and the name, if the plan has none.
func (p *resolvedPlan) applyDefaults() {
	if p.Seed == 0 {
		p.Seed = NewSeed()
	}
	if p.isSimulatedProgram() && p.SystemVersion == "" { // so that real processes run the same release
		p.SystemVersion = p.system.simulatedVersion
	}
	p.allowForPreload()
	p.Known = itemsOf(p.system.known) // the verdict of a saved run must not depend on other files
	if p.Name == "" {
		p.Name = p.systemName() + "-" + p.Workload
	}
}

// NewSeed returns a random seed of at most 32 bits, which is short enough to copy by hand.
func NewSeed() uint64 {
	var b [4]byte
	_, _ = rand.Read(b[:])
	return max(1, uint64(binary.LittleEndian.Uint32(b[:])))
}

// Clusters returns the values of Plan.Cluster.
func Clusters() []string { return slices.Clone(clusterKinds) }

var clusterKinds = []string{"local", "netns", "docker", "ssh", "kubernetes"}

// nodeNames returns n1 to nN.
func (p *Plan) nodeNames() []string { return explore.NodeNames(p.Nodes) }

func (p *resolvedPlan) hasExtraClients() bool { return p.ExtraClients && p.suitsExtraClients() }

// suitsExtraClients reports whether the plan can have extra clients. They use many keys, which would fill the disks
// with large values, and wake the Raft groups that are to stay idle.
func (p *resolvedPlan) suitsExtraClients() bool {
	return p.hasRegisters() && p.ValueSize == 0 && len(p.system.groups.Names) <= 1
}

// Faultless reports whether the plan injects no faults.
func (p *Plan) Faultless() bool {
	return p.Schedule == "" && (len(p.Nemesis) == 0 || p.Nemesis[0] == "none")
}

// Save writes the plan as YAML. The file names the release of a built-in system even if that is the default.
func (p *Plan) Save(path string) error {
	return rundir.SavePlan(path, new(p.withRelease()), p.runner().command(path))
}

// LoadPlan reads a plan that Save wrote. Keys that were added since have their defaults.
func LoadPlan(path string) (Plan, error) {
	data, err := yamlfile.Read(path)
	if err != nil {
		return Plan{}, fmt.Errorf("read plan: %w", err)
	}
	plan := DefaultPlan()
	if err := yamlfile.DecodeSaved(data, &plan); err != nil {
		return Plan{}, fmt.Errorf("read plan %s: %w", path, mistakes.InYAML(err, reflect.TypeFor[Plan]()))
	}
	if rundir.PredatesRequiredFaults(path) {
		plan.OptionalFaults = slices.Clone(plan.Nemesis)
		plan.RequireComplete = new(false) // Its release accepted every incomplete check.
	}
	if rundir.IsSavedPlan(path) {
		plan.KeepFormerRelease()
	}
	return plan, nil
}

// PlanFields returns the keys and values of a run's plan, in order.
func PlanFields(d Directory) ([]reports.Field, error) {
	plan, err := planOf(d)
	if err != nil {
		return nil, err
	}
	return publish.PlanFields(plan), nil
}
