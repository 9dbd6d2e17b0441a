// Package plans has the plan of a test as plain data. It knows no system and starts nothing, so a search and every way
// to run a test can share it. Package harness resolves the system of a plan, and validates it.
package plans

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
)

// Virtual is the cluster of a plan that runs in virtual time.
const Virtual = "virtual"

// NoLimit is the value that turns a limit off.
const NoLimit = "none"

// Plan is the complete configuration of a run. Flags, environment variables and capsize.yaml resolve to it, and a run
// directory has it as plan.yaml, with the seed.
//
// Each option is a field of one group. Code that needs some options embeds their group, or the whole plan, so that a
// new option reaches it without a further edit. The YAML name of an option is also that of its flag, and package
// plankey has its help text.
type Plan struct {
	RunOptions     `yaml:",inline"`
	ClusterOptions `yaml:",inline"`
	SystemOptions  `yaml:",inline"`
	LoadOptions    `yaml:",inline"`
	FaultOptions   `yaml:",inline"`
	CheckOptions   `yaml:",inline"`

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
		Load:            Steady,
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

// formerReleases has the default releases from the time when a saved plan did not name its release. It keeps a
// saved test on the release in which its bug occurs, so it never changes.
var formerReleases = map[string]string{
	"dragonboat":     "v4.0.0-20250723143628-076c7f6497dc",
	"etcd-raft":      "v3.7.0",
	"hashicorp-raft": "v1.7.3",
	"nats":           "v2.15.3",
	"rqlite":         "v8.36.0",
}

// KeepFormerRelease is for the plan of a stored test. If that relies on the default release of a built-in system, it
// gets the release that was the default before saved plans began to name it.
func (p *Plan) KeepFormerRelease() {
	if p.UsesDefaultRelease() {
		p.SystemVersion = formerReleases[p.System]
	}
}

// UsesDefaultRelease reports whether the plan leaves the release of a built-in system open.
func (p *Plan) UsesDefaultRelease() bool {
	return p.SystemVersion == "" && p.NodeBinary == "" && !p.HasSystemFile()
}
