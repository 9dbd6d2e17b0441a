// Package faultspec has the values that say what a fault does to links, clocks, disks and members. Schedules plan them,
// and the agent or a simulation applies them. It imports nothing of Capsize, so a simulation does not link the agent,
// whose packages have aliases of these names.
package faultspec

import (
	"errors"
	"fmt"
	"math"
	"path"
	"syscall"
	"time"
)

// The names of abilities. Package agent explains each.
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

// Ability is something that an agent can do on its node, or the reason why it cannot.
type Ability struct {
	Name string `json:"name"`
	How  string `json:"how,omitempty"` // the mechanism: "nftables", "vDSO hook"; empty if there is none
	Why  string `json:"why,omitempty"` // there is none, and what to do about it
	// Lack says who would have to provide the ability. If an agent leaves it empty, that is its machine.
	Lack Lack `json:"lack,omitempty"`
}

// Lack is the kind of reason why an ability is missing.
type Lack string

const (
	SystemLacks  Lack = "system"  // its file lacks a key, or its adapter an interface
	MachineLacks Lack = "machine" // the machine or the user lacks a privilege or a device
	ClusterLacks Lack = "cluster" // this kind of cluster cannot do it on any machine
)

// Pair is one direction between two nodes, or between a node and [clusters.Client]: what From sends to To.
type Pair struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// ShapedPair is one direction between two nodes, with what happens to its packets.
type ShapedPair struct {
	Pair
	Shape Shape `json:"shape"`
}

// ClockLayer is one change of the clocks, identified by its ID.
type ClockLayer struct {
	ID        string     `json:"id"`
	Realtime  ClockShift `json:"realtime"`
	Monotonic ClockShift `json:"monotonic"`
}

// ClockShift is the change of one class of clocks.
type ClockShift struct {
	Jump time.Duration `json:"jump,omitempty"`
	Rate float64       `json:"rate"` // relative to the kernel's; 0 freezes, 1 is unchanged
}

// The operations and effects of a [Rule], the modes of a power failure, and the kinds of damage to files. Packages disk
// and agent explain each.
const (
	OnRead         = "read"
	OnWrite        = "write"
	OnFsync        = "fsync"
	OnCreate       = "create"
	EffectError    = "error"
	EffectLose     = "lose"
	EffectTorn     = "torn"
	EffectShort    = "short"
	EffectFlip     = "flip"
	EffectDelay    = "delay"
	EffectStall    = "stall"
	PowerAll       = "all"
	PowerPrefix    = "prefix"
	PowerPages     = "pages"
	DamageFlip     = "flip"
	DamageTruncate = "truncate"
	DamageSwap     = "swap"
)

// A Rule is one fault of a disk. It counts the operations that match it, and fires on one in
// 1/Probability of them, after the first After, at most Count times. It fires only where it
// has its effect: a torn write needs two sectors, a flipped bit something to read. Each
// operation is judged once, as it begins.
type Rule struct {
	ID string `json:"id"` // unique in its set
	On string `json:"on"`
	// pattern (path.Match) of the file's name or path below the directory; empty is every file
	Files       string  `json:"files,omitempty"`
	Effect      string  `json:"effect"`
	Errno       string  `json:"errno,omitempty"`       // EIO, ENOSPC, EROFS or EDQUOT; empty is EIO
	Probability float64 `json:"probability,omitempty"` // zero is 1
	After       int64   `json:"after,omitempty"`       // matching operations that pass first
	// bytes that matching operations move first: when a disk is full
	AfterBytes int64         `json:"after_bytes,omitempty"`
	Count      int64         `json:"count,omitempty"` // zero is without end
	Delay      time.Duration `json:"delay,omitempty"`
	Rate       int64         `json:"rate,omitempty"` // bytes in a second
	// Final makes every matching operation fail with EIO after the rule has fired once.
	Final bool `json:"final,omitempty"`
}

// MatchesFile reports whether a valid pattern is empty, or matches the path or the name of a file.
func MatchesFile(pattern, file string) bool {
	if pattern == "" {
		return true
	}
	whole, _ := path.Match(pattern, file)
	name, _ := path.Match(pattern, path.Base(file))
	return whole || name
}

// State is what a node is to the cluster.
type State uint8

const (
	Voter State = iota
	Learner
	Removed
)

func (s State) String() string { return [...]string{"a voter", "a learner", "removed"}[s] }

// Bounds of the rules of a disk.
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

// Errnos are the errors that a rule can name.
var Errnos = map[string]syscall.Errno{
	"": syscall.EIO, "EIO": syscall.EIO, "ENOSPC": syscall.ENOSPC, "EROFS": syscall.EROFS, "EDQUOT": syscall.EDQUOT,
}

func validateRule(r Rule) error {
	known := false
	for _, on := range effectOn[r.Effect] {
		known = known || on == r.On
	}
	if !known {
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
