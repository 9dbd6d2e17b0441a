// Package faultspec defines the values that describe what a fault does to links, clocks, disks and members. A schedule
// plans these values, and the agent or a simulation applies them. The package does not depend on the agent, so a
// simulation can use it without linking the agent. The agent's packages export aliases of these names.
package faultspec

import (
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"syscall"
	"time"
)

// These are the names of the abilities that a fault can need. Package agent documents each of them.
const (
	Partitions      = "partitions"
	Clients         = "partitions.clients"
	DataFiles       = "files of data"
	PacketDelay     = "packet.delay"
	PacketLoss      = "packet.loss"
	PacketDuplicate = "packet.duplicate"
	PacketReorder   = "packet.reorder"
	PacketCorrupt   = "packet.corrupt"
	PacketReset     = "packet.reset"
	PacketGarble    = "packet.garble"
	PacketRate      = "packet.rate"
	Clocks          = "clock"
	HostClock       = "clock.host"
	Disks           = "disk"
	LimitCPU        = "limit.cpu"
	LimitMemory     = "limit.memory"
	LimitFiles      = "limit.files"
	LimitProcesses  = "limit.processes"
	LimitIO         = "limit.io"
	Freezing        = "freeze"
)

// Ability says whether an agent can do something on its node, and either how it does it or why it cannot.
type Ability struct {
	Name string `json:"name"`
	// How names the mechanism, such as "nftables" or "vDSO hook". It is empty if the ability is missing.
	How string `json:"how,omitempty"`
	// Why explains why the ability is missing, and what the user can do about it.
	Why string `json:"why,omitempty"`
	// Lack says who would have to provide the missing ability. If an agent leaves it empty, it means [MachineLacks].
	Lack Lack `json:"lack,omitempty"`
}

// Lack is the kind of reason why an ability is missing.
type Lack string

const (
	// SystemLacks means that the system file lacks a key, or that the adapter does not implement an interface.
	SystemLacks Lack = "system"
	// MachineLacks means that the machine or the user lacks a privilege or a device.
	MachineLacks Lack = "machine"
	// ClusterLacks means that this kind of cluster does not have the ability on any machine.
	ClusterLacks Lack = "cluster"
)

// Pair identifies the traffic that From sends to To. Both are nodes, or one of them is [clusters.Client].
type Pair struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// ShapedPair says what happens to the packets in one direction between two nodes.
type ShapedPair struct {
	Pair
	Shape Shape `json:"shape"`
}

// ClockLayer is one change to the clocks of a node. Its ID distinguishes it from other changes that are active.
type ClockLayer struct {
	ID        string     `json:"id"`
	Realtime  ClockShift `json:"realtime"`
	Monotonic ClockShift `json:"monotonic"`
}

// ClockShift describes a change to either the real-time clocks or the monotonic clocks.
type ClockShift struct {
	Jump time.Duration `json:"jump,omitempty"`
	// Rate is the speed relative to the kernel's clock. A rate of 0 freezes the clock, and 1 leaves its speed
	// unchanged.
	Rate float64 `json:"rate"`
}

// These are the operations that a [Rule] can be on.
const (
	OnRead  = "read"
	OnWrite = "write"
	OnFsync = "fsync"
	// OnCreate also covers every other change of names.
	OnCreate = "create"
)

// These are the effects of a [Rule].
const (
	// EffectError lets the operation fail with Errno, and changes nothing.
	EffectError = "error"
	// EffectLose lets an fsync fail. The content that it should have saved never becomes durable, although later fsyncs
	// succeed and save the sizes and names.
	EffectLose = "lose"
	// EffectTorn lets a write leave a prefix that ends at a sector, and fail with EIO.
	EffectTorn = "torn"
	// EffectShort lets a write take only a part of its bytes, and return their number.
	EffectShort = "short"
	// EffectFlip changes one bit of what a read returns.
	EffectFlip = "flip"
	// EffectDelay makes the operation take Delay longer, and as long as Rate demands.
	EffectDelay = "delay"
	// EffectStall lets the operation wait until the fault is healed.
	EffectStall = "stall"
)

// The mode of a power failure decides what becomes of the writes that were not synced.
const (
	// PowerAll discards all of them.
	PowerAll = "all"
	// PowerPrefix keeps a random prefix of the writes to each file, and tears the last one at a sector.
	PowerPrefix = "prefix"
	// PowerPages keeps or discards each page of 4 KiB on its own.
	PowerPages = "pages"
)

// These are the kinds of damage to files that a schedule can name.
const (
	// DamageFlip changes one bit of one file.
	DamageFlip = "flip"
	// DamageTruncate removes the end of one file.
	DamageTruncate = "truncate"
	// DamageSwap replaces all files with an earlier copy.
	DamageSwap = "swap"
)

// Rule describes one fault of a disk. It lets the first After matching operations pass, and then fires on each further
// one with the given Probability, at most Count times. It fires only where it can have its effect, so a torn write
// needs two sectors, and a flipped bit needs something to read. Each operation is judged once, when it begins.
type Rule struct {
	// ID must be unique among the rules of one disk.
	ID string `json:"id"`
	On string `json:"on"`
	// Files is a [path.Match] pattern for the name or the relative path of a file. If it is empty, every file matches.
	Files  string `json:"files,omitempty"`
	Effect string `json:"effect"`
	// Errno is EIO, ENOSPC, EROFS or EDQUOT. The default is EIO.
	Errno string `json:"errno,omitempty"`
	// Probability is the chance that the rule fires on a matching operation. Zero is treated as 1.
	Probability float64 `json:"probability,omitempty"`
	// After is the number of matching operations that pass before the rule can fire.
	After int64 `json:"after,omitempty"`
	// AfterBytes is the number of bytes that matching operations may transfer before the rule can fire. It models a
	// disk that fills up.
	AfterBytes int64 `json:"after_bytes,omitempty"`
	// Count limits how often the rule fires. Zero means no limit.
	Count int64         `json:"count,omitempty"`
	Delay time.Duration `json:"delay,omitempty"`
	// Rate limits the throughput of a rule with EffectDelay, in bytes per second.
	Rate int64 `json:"rate,omitempty"`
	// Final makes every matching operation fail with EIO after the rule has fired once.
	Final bool `json:"final,omitempty"`
}

// MatchesFile reports whether a pattern matches the path or the base name of a file. An empty pattern matches every
// file, and a malformed one matches none.
func MatchesFile(pattern, file string) bool {
	if pattern == "" {
		return true
	}
	whole, _ := path.Match(pattern, file)
	name, _ := path.Match(pattern, path.Base(file))
	return whole || name
}

// State says whether a node is a voter, a learner or no longer a member of the cluster.
type State uint8

const (
	Voter State = iota
	Learner
	Removed
)

func (s State) String() string { return [...]string{"a voter", "a learner", "removed"}[s] }

// These constants limit the number of rules on one disk, and the delay that a rule can ask for.
const (
	MaxRules     = 64
	MaxDiskDelay = 10 * time.Minute
)

// ErrInvalidRule is wrapped by the errors of [ValidateRules].
var ErrInvalidRule = errors.New("invalid disk fault")

// ValidateRules returns an error if a disk cannot apply the rules.
func ValidateRules(rules []Rule) error {
	if len(rules) > MaxRules {
		return fmt.Errorf("%w: %d rules: at most %d", ErrInvalidRule, len(rules), MaxRules)
	}
	seen := map[string]bool{}
	for _, r := range rules {
		if r.ID == "" || seen[r.ID] {
			return fmt.Errorf("%w: rule %q: each needs an id of its own", ErrInvalidRule, r.ID)
		}
		seen[r.ID] = true
		if err := validateRule(r); err != nil {
			return fmt.Errorf("%w: rule %s: %w", ErrInvalidRule, r.ID, err)
		}
	}
	return nil
}

// effectOn lists on which operations an effect makes sense.
var effectOn = map[string][]string{
	EffectError: {OnRead, OnWrite, OnFsync, OnCreate},
	EffectLose:  {OnFsync},
	EffectTorn:  {OnWrite},
	EffectShort: {OnWrite},
	EffectFlip:  {OnRead},
	EffectDelay: {OnRead, OnWrite, OnFsync, OnCreate},
	EffectStall: {OnRead, OnWrite, OnFsync, OnCreate},
}

// Errnos maps each valid value of [Rule].Errno to its error number.
var Errnos = map[string]syscall.Errno{
	"": syscall.EIO, "EIO": syscall.EIO, "ENOSPC": syscall.ENOSPC, "EROFS": syscall.EROFS, "EDQUOT": syscall.EDQUOT,
}

func validateRule(r Rule) error {
	if !slices.Contains(effectOn[r.Effect], r.On) {
		return fmt.Errorf("effect %q on %q: there is none", r.Effect, r.On)
	}
	if _, err := path.Match(r.Files, ""); err != nil {
		return fmt.Errorf("files %q: %w", r.Files, err)
	}
	if _, ok := Errnos[r.Errno]; !ok {
		return fmt.Errorf("errno %q: it is EIO, ENOSPC, EROFS or EDQUOT", r.Errno)
	}
	if math.IsNaN(r.Probability) || r.Probability < 0 || r.Probability > 1 {
		return fmt.Errorf("probability %v: from 0 to 1", r.Probability)
	}
	if r.After < 0 || r.AfterBytes < 0 || r.Count < 0 || r.Rate < 0 {
		return errors.New("after, after_bytes, count and rate are never below zero")
	}
	if r.Delay < 0 || r.Delay > MaxDiskDelay {
		return fmt.Errorf("delay %v: from 0 to %v", r.Delay, MaxDiskDelay)
	}
	if r.Effect == EffectDelay && r.Delay == 0 && r.Rate == 0 {
		return errors.New("a delay needs delay or rate")
	}
	return nil
}

// DescribeMember returns how messages name a member of a cluster.
func DescribeMember(node string, id uint64, voter bool) string {
	if voter {
		return fmt.Sprintf("%s (%d)", node, id)
	}
	return fmt.Sprintf("%s (%d) learner", node, id)
}

// ProbePort is the default port at which agents probe their links, for UDP and TCP.
const ProbePort = 47983

// After the cluster has been healed, a run can use these faults to look for latent damage.
const (
	ProbePause     = "pause"
	ProbeKill      = "kill"
	ProbePartition = "partition"
	ProbeTransfer  = "transfer"
	ProbeDemote    = "demote"
	// ProbeLimits sends requests at the limits that the system declares.
	ProbeLimits = "limits"
)

// ProbeFaults returns all faults with which the healed cluster can be probed.
func ProbeFaults() []string {
	return []string{ProbePause, ProbeKill, ProbePartition, ProbeTransfer, ProbeDemote, ProbeLimits}
}

// The names of these faults are defined here because several layers refer to them.
const (
	LateStart = "late-start"
	DNS       = "dns"
)

// The faults above need these abilities.
const (
	// LateStarts means that a simulation lets the run start its nodes, so the run can start one of them late.
	LateStarts = "late starts"
	// HiddenNames means that the nodes find each other by names, which the cluster can make unresolvable.
	HiddenNames = "hidden names"
)

// Rejoin names a parameter of the steps that remove the data of a node. Its value is RejoinRequired if the system
// promises to take the empty node back.
const Rejoin, RejoinRequired = "rejoin", "required"

// MustRejoin reports whether the parameters of a step require the node to rejoin after it has lost its data.
func MustRejoin(params map[string]string) bool { return params[Rejoin] == RejoinRequired }

// Restart names a parameter of the steps that let a disk fail. With RestartExited, healing restarts only a process that
// has exited, and with RestartAlways it restarts every process that has met an error.
const Restart, RestartExited, RestartAlways = "restart", "exited", "always"
