// Package limits limits the resources of a running program, that is a process and its descendants: CPU time, memory,
// file descriptors, tasks and disk throughput. It can also freeze the program.
//
// [New] takes the process, [Limiter.Apply] replaces its limits, [Limiter.Seen] reads their effect from the kernel, and
// [Limiter.Clear] restores the original state. If possible, the limits are those of a new cgroup, of version 1 or 2,
// below the present one or, where systemd runs, in a transient scope. Otherwise CPU time is limited by stopping and
// resuming the process, and memory and file descriptors by resource limits. [Survey] returns which of these work.
//
// Another process can undo all changes with an [Undo], which is passed on before each change. A process that only has
// the same pid is never affected.
package limits

import (
	"fmt"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

// Limit is what a program may use. The zero value of a field is no limit.
//
// Memory, Files and Processes are relative to what the program has when the limit is applied, since the kernel cannot
// take anything away.
type Limit struct {
	CPU       float64 `json:"cpu,omitempty"`       // cores: 0.1 is a tenth of one
	Memory    int64   `json:"memory,omitempty"`    // bytes
	Files     int     `json:"files,omitempty"`     // descriptors
	Processes int     `json:"processes,omitempty"` // tasks: processes and threads
	ReadRate  int64   `json:"readRate,omitempty"`  // bytes per second, from the device with the data
	WriteRate int64   `json:"writeRate,omitempty"`
	// Refuse makes allocations fail at the limit, by a resource limit, where a cgroup would have
	// the kernel kill the process.
	Refuse bool `json:"refuse,omitempty"`
	Frozen bool `json:"frozen,omitempty"` // every task is stopped
	// Fitted: CPU and rates were chosen by what the running program uses.
	Fitted bool `json:"fitted,omitempty"`
}

// of returns the limit of one resource.
func (l Limit) of(resource Resource) Limit {
	switch resource {
	case CPU:
		return Limit{CPU: l.CPU}
	case Memory:
		return Limit{Memory: l.Memory, Refuse: l.Refuse && l.Memory > 0}
	case Files:
		return Limit{Files: l.Files}
	case Processes:
		return Limit{Processes: l.Processes}
	case IO:
		return Limit{ReadRate: l.ReadRate, WriteRate: l.WriteRate}
	default:
		return Limit{Frozen: l.Frozen}
	}
}

// Has reports whether a resource is limited.
func (l Limit) Has(resource Resource) bool { return l.of(resource) != Limit{} }

// What a program gets to start with where its limits are fitted: one that used little before needs
// more of both to start.
const (
	startCPU  = 0.1 // cores
	startRate = 256 << 10
)

// Outlasting returns the limits that also apply after a restart of the program. Limits that are relative to its use do
// not, nor does a freeze, since the program could not start.
func (l Limit) Outlasting() Limit {
	next := Limit{CPU: l.CPU, ReadRate: l.ReadRate, WriteRate: l.WriteRate}
	if !l.Fitted {
		return next
	}
	if next.CPU > 0 {
		next.CPU = max(next.CPU, startCPU)
	}
	for _, rate := range []*int64{&next.ReadRate, &next.WriteRate} {
		if *rate > 0 {
			*rate = max(*rate, startRate)
		}
	}
	return next
}

// Tightest returns the combination of two limits.
func (l Limit) Tightest(other Limit) Limit {
	return Limit{
		CPU: tightest(l.CPU, other.CPU), Memory: tightest(l.Memory, other.Memory),
		Files: tightest(l.Files, other.Files), Processes: tightest(l.Processes, other.Processes),
		ReadRate: tightest(l.ReadRate, other.ReadRate), WriteRate: tightest(l.WriteRate, other.WriteRate),
		Refuse: l.Refuse || other.Refuse, Frozen: l.Frozen || other.Frozen, Fitted: l.Fitted || other.Fitted,
	}
}

func tightest[N int | int64 | float64](a, b N) N {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// Bounds of limits.
const (
	maxCPU   = 1024
	maxBytes = 1 << 50
	maxCount = 1 << 30
)

// Validate reports what of a limit is impossible.
func (l Limit) Validate() error {
	switch {
	case l.CPU != 0 && !(l.CPU >= MinCPU && l.CPU <= maxCPU):
		return fmt.Errorf("limit: cpu %g cores: want 0 or %g to %d", l.CPU, MinCPU, maxCPU)
	case l.Memory < 0 || l.Memory > maxBytes:
		return fmt.Errorf("limit: memory %d: want 0 to %d bytes", l.Memory, int64(maxBytes))
	case l.Files < 0 || l.Files > maxCount || l.Processes < 0 || l.Processes > maxCount:
		return fmt.Errorf("limit: %d files, %d processes: want 0 to %d", l.Files, l.Processes, maxCount)
	case l.ReadRate < 0 || l.ReadRate > maxBytes || l.WriteRate < 0 || l.WriteRate > maxBytes:
		return fmt.Errorf("limit: rates %d and %d: want 0 to %d bytes a second", l.ReadRate, l.WriteRate, int64(maxBytes))
	}
	return nil
}

// Resource names one of the things that can be limited.
type Resource string

// The resources.
const (
	CPU       Resource = "cpu"
	Memory    Resource = "memory"
	Files     Resource = "files"
	Processes Resource = "processes"
	IO        Resource = "io"
	Freeze    Resource = "freeze"
)

// Resources are all of them, in the order in which they are shown.
var Resources = []Resource{CPU, Memory, Files, Processes, IO, Freeze}

// Ability is how a resource can be limited here, or why it cannot.
type Ability struct {
	Resource Resource
	How      string // empty where there is no way
	Why      string // there is none, and what to do about it
}

// Undo is all that it takes to undo limits: see [Revert].
type Undo struct {
	Leader  tree.Process `json:"leader"`
	Cgroups []Cgroup     `json:"cgroups,omitempty"`
	Rlimits []Previous   `json:"rlimits,omitempty"`
	Stopped bool         `json:"stopped,omitempty"` // it may have been stopped, to limit its CPU time
}

// Cgroup is a cgroup that we made.
type Cgroup struct {
	Dir    string `json:"dir"`
	Parent string `json:"parent"` // where its processes came from
	V2     bool   `json:"v2,omitempty"`
}

// Previous is a soft resource limit before it was changed. Hard limits stay unchanged, since raising them again takes
// privileges.
type Previous struct {
	Life     tree.Process `json:"life"`
	Resource int          `json:"resource"` // as of getrlimit(2)
	Was      uint64       `json:"was"`
	Ours     uint64       `json:"ours"`
}

// Seen is what the kernel reports of a program and its limits. Counters without a source are zero.
type Seen struct {
	// the mechanism of each active limit, with its value as read back
	How        map[Resource]string `json:"how,omitempty"`
	CPUTime    time.Duration       `json:"cpuTime"`   // that the program has used in its life
	Throttled  uint64              `json:"throttled"` // number of periods in which it was throttled, or of stops
	HeldBack   time.Duration       `json:"heldBack"`  // for how long, all together
	Refused    uint64              `json:"refused"`   // allocations of memory that met the limit
	OOMKills   uint64              `json:"oomKills"`
	ForksFail  uint64              `json:"forksFail"` // tasks that were not made
	IOBytes    uint64              `json:"ioBytes"`   // through the throttle: ReadBytes and WriteBytes
	ReadBytes  uint64              `json:"readBytes"`
	WriteBytes uint64              `json:"writeBytes"`
	OpenFiles  int                 `json:"openFiles"`
	Frozen     bool                `json:"frozen"`
	// Left is what the program may still add, in bytes, descriptors or tasks: the least of its processes.
	Left map[Resource]int64 `json:"left,omitempty"`
}

// Lines formats it for people.
func (s Seen) Lines() []string {
	var lines []string
	for _, resource := range Resources {
		if how := s.How[resource]; how != "" {
			lines = append(lines, string(resource)+": "+how)
		}
	}
	var counts []string
	for _, count := range []struct {
		n    uint64
		what string
	}{
		{s.Throttled, "times throttled"}, {uint64(s.HeldBack.Milliseconds()), "ms in all"},
		{s.Refused, "allocations at the limit"}, {s.OOMKills, "killed for memory"},
		{s.ForksFail, "forks refused"}, {s.IOBytes, "bytes through the throttle"},
	} {
		if count.n > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", count.n, count.what))
		}
	}
	counts = append(counts, fmt.Sprintf("%s of CPU time used", s.CPUTime.Round(time.Millisecond)))
	return append(lines, strings.Join(counts, ", "))
}
