package catalog

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// killed is the effect of faults that end the processes of their nodes at once.
var killed = histories.FaultEffect{Process: histories.ProcessEnded, TakesLeader: true}

// staysDown is the effect of those that restart the processes only at the end.
var staysDown = histories.FaultEffect{Process: histories.ProcessEnded, TakesLeader: true, Silences: true}

// planDown is the plan of a fault whose targets take no part in the cluster while it is active.
func planDown(scene Scene) (Planned, error) {
	return Planned{Nodes: scene.Targets, Down: scene.Targets, Detail: strings.Join(scene.Targets, " ")}, nil
}

type Kill struct{}

func (Kill) About() About {
	return About{
		Name: "kill", Group: "kill", Effect: staysDown, Crashes: true, OnlyTakesAway: schedule.Always(true),
		Meaning: "kills the process (SIGKILL) and restarts it at the end, so the process loses whatever " +
			"it had only in memory",
		NeedsInVirtualTime: needs(),
		Target:             schedule.Always(One),
		Cards: []schedule.StepTemplate{
			template(Minority, nil, 1, 3), template(Leader, nil, 1, 1),
			template(One, nil, 3, 1), template(Majority, nil, 3, 3), template(All, nil, 3, 1),
		},
	}
}

func (Kill) Plan(scene Scene) (Planned, error) { return planDown(scene) }

// TermName is the name of the fault [Term].
const TermName = "term"

type Term struct{}

func (Term) About() About {
	return About{
		Name: TermName, Group: "kill", Effect: staysDown, BeginsWithRequest: true,
		Meaning: "asks the process to exit (SIGTERM, unless the system defines another way) and restarts it at the end: " +
			"an orderly restart, with everything that the system does at shutdown",
		Params: []schedule.Param{{
			Name: "patience", Kind: Duration, Default: "5s", Least: "100ms", Most: "30s",
			Meaning: "how long the process may take to exit, besides twice its `stop.within`; after that it is asked for " +
				"its stacks, and killed",
		}},
		NeedsInVirtualTime: needs(faultspec.Stops),
		Target:             schedule.Always(One),
		Cards:              []schedule.StepTemplate{template(Leader, nil, 3, 1), template(Minority, nil, 3, 3)},
	}
}

func (Term) Plan(scene Scene) (Planned, error) { return planDown(scene) }

type CrashLoop struct{}

func (CrashLoop) About() About {
	return About{
		Name: "crash-loop", Group: "kill", Effect: killed,
		Meaning: "kills the process, restarts it, and kills it again after a while, over and over: a crash loop under a " +
			"supervisor",
		Params: []schedule.Param{
			{
				Name: "up", Kind: Duration, Default: "400ms", Least: "10ms", Most: "10m",
				Meaning: "how long it runs between two kills",
			},
			{Name: "down", Kind: Duration, Default: "100ms", Least: "0s", Most: "10m", Meaning: "how long it stays down"},
		},
		NeedsInVirtualTime: needs(),
		Target:             schedule.Always(One),
		Cards: []schedule.StepTemplate{
			template(One, nil, 2, 3), template(Leader, nil, 3, 3),
			template(Minority, map[string]string{"up": "1.5s"}, 3, 3),
		},
	}
}

func (CrashLoop) Plan(scene Scene) (Planned, error) { return planDown(scene) }

type RollingRestart struct{}

func (RollingRestart) About() About {
	return About{
		Name: "rolling-restart", Group: "kill",
		Effect: histories.FaultEffect{Process: histories.ProcessEnded}, // the leader may be the last target
		Meaning: "restarts the targets in turn, and waits until each serves again, like a rolling upgrade. It " +
			"continues for as long as the step lasts",
		Params: []schedule.Param{
			{Name: "signal", Default: "term", Allowed: []string{"term", "kill"}, Meaning: "how each process is ended"},
			{
				Name: "down", Kind: Duration, Default: "100ms", Least: "0s", Most: "10m",
				Meaning: "how long each of them stays down",
			},
		},
		NeedsInVirtualTime: func(p Params) []string {
			if p.Is("signal", "term") {
				return []string{faultspec.Stops}
			}
			return nil
		},
		Target: schedule.Always(All),
		Cards:  []schedule.StepTemplate{template(All, nil, 3, 3), template(All, map[string]string{"signal": "kill"}, 3, 3)},
	}
}

func (RollingRestart) Plan(scene Scene) (Planned, error) {
	planned := Planned{Nodes: scene.Targets, Detail: strings.Join(scene.Targets, ", then ")}
	planned.Down = planned.Nodes[:1] // one at a time, though not always this one
	return planned, nil
}

// ResourceLimit describes a fault that limits a resource of the system's process.
type ResourceLimit struct {
	about  About
	detail func(Params) string // follows the targets; nil: nothing does
}

const (
	resources = "resource" // the group

	// Tighten is the parameter of a limit that must have an effect, whatever the process needs.
	Tighten = "tighten"

	// AtLimit is the parameter for what happens at the limit of memory.
	AtLimit       = "at-limit"
	AtLimitRefuse = "refuse"
	atLimitKill   = "kill"
)

// tightened are the parameters of random steps, since the load of a node is not known.
var tightened = map[string]string{Tighten: "yes"}

var tightenParam = schedule.Param{
	Name: Tighten, Default: "no", Allowed: []string{"no", "yes"},
	Meaning: "yes: a process that needs less than the limit gets half of what it uses, so that the limit has an " +
		"effect; no: the fault did not take effect then",
}

// room returns the parameter of a limit that is relative to the present use.
func room(kind schedule.Kind, usual, least, most string) schedule.Param {
	return schedule.Param{
		Name: "room", Kind: kind, Default: usual, Least: least, Most: most,
		Meaning: "how far above its current use the limit is set",
	}
}

func moreRoom(p Params) string { return " to " + p["room"] + " more" }

var LimitCPU = ResourceLimit{
	about: About{
		Name: "cpu", Group: resources, Effect: histories.FaultEffect{SlowsStorage: true}, LeavesWorkUnfinished: true,
		Meaning: "limits the CPU time of the process, like a noisy neighbour or an overbooked host: it runs in short " +
			"bursts, and everything that it does is late",
		Params: []schedule.Param{{
			Name: "cores", Kind: Number, Default: "0.1", Least: "0.01", Most: "64",
			Meaning: "CPU seconds per second: 0.1 is a tenth of a core",
		}, tightenParam, {
			Name: "delay", Kind: Duration, Default: "0s", Least: "0s", Most: "1m",
			Meaning: "only in virtual time, and instead of cores: one kind of goroutine on each node waits again and " +
				"again, each time for up to this long",
		}},
		NeedsInVirtualTime: needsOfCPU, NeedsProcess: true, Target: schedule.Always(One), Needs: needsOfCPU,
		DelaysGoroutines: delaysGoroutines,
		Cards: []schedule.StepTemplate{
			template(Leader, tightened, 3, 1), template(Minority, tightened, 3, 3),
			template(All, map[string]string{"cores": "0.3", Tighten: "yes"}, 3, 1),
		},
	},
	detail: func(p Params) string {
		if delaysGoroutines(p) {
			return ", one kind of goroutine by up to " + p["delay"]
		}
		return " to " + p["cores"] + " cores"
	},
}

func delaysGoroutines(p Params) bool { return p.Duration("delay") > 0 }

func needsOfCPU(p Params) []string {
	if delaysGoroutines(p) {
		return []string{faultspec.Goroutines}
	}
	return []string{faultspec.LimitCPU}
}

var LimitMemory = ResourceLimit{
	about: About{
		Name: "memory", Group: resources, Effect: histories.FaultEffect{SlowsStorage: true, SparesData: true},
		Meaning: "limits the memory of the process. Most programs exit at the limit; healing restarts them",
		Params: []schedule.Param{room(Size, "64MiB", "1MiB", "1024GiB"), {
			Name: AtLimit, Kind: Choice, Default: AtLimitRefuse, Allowed: []string{AtLimitRefuse, atLimitKill},
			Meaning: "refuse: allocations fail; kill: the kernel kills the process, if it has cgroups for that, otherwise " +
				"allocations fail",
		}},
		Target: schedule.Always(One), Needs: schedule.Always([]string{faultspec.LimitMemory}), MayEnd: schedule.Always(true),
	},
	detail: moreRoom,
}

var LimitFiles = ResourceLimit{
	about: About{
		Name: "files", Group: resources, Effect: histories.FaultEffect{LimitsCalls: true, SparesData: true},
		Meaning: "limits the open files and connections of the process (EMFILE). Healing restarts a program that exits at " +
			"the limit",
		Params: []schedule.Param{room(Count, "4", "1", "1000000")},
		Target: schedule.Always(One), Needs: schedule.Always([]string{faultspec.LimitFiles}), MayEnd: schedule.Always(true),
	},
	detail: moreRoom,
}

var LimitProcesses = ResourceLimit{
	about: About{
		Name: "processes", Group: resources, Effect: histories.FaultEffect{LimitsCalls: true, SparesData: true},
		Meaning: "limits the threads and child processes of the process (EAGAIN). Many runtimes exit at the limit; " +
			"healing restarts them",
		Params: []schedule.Param{room(Count, "4", "1", "1000000")},
		Target: schedule.Always(One), Needs: schedule.Always([]string{faultspec.LimitProcesses}),
		MayEnd: schedule.Always(true),
	},
	detail: moreRoom,
}

var LimitIO = ResourceLimit{
	about: About{
		Name: "io", Group: resources, Effect: histories.FaultEffect{SlowsStorage: true},
		Meaning: "limits the disk bandwidth of the process, like a disk that others use too. With cgroups of version 1 " +
			"only synced and direct writes are slowed",
		Params: []schedule.Param{
			{
				Name: "rate", Kind: Size, Default: "256KiB", Least: "4KiB", Most: "1024GiB",
				Meaning: "bytes per second, for reads and for writes",
			},
			{Name: "of", Kind: Choice, Default: "both", Allowed: []string{"both", "read", "write"}, Meaning: "what is slowed"},
			tightenParam,
		},
		Target: schedule.Always(One), Needs: schedule.Always([]string{faultspec.LimitIO}),
		Cards: []schedule.StepTemplate{template(Leader, tightened, 3, 1), template(Minority, tightened, 3, 3)},
	},
	detail: func(p Params) string { return fmt.Sprintf(" to %s per second (%s)", p["rate"], p["of"]) },
}

// Freeze stops processes like pause, but without a signal, so neither the process nor its parent notices.
var Freeze = ResourceLimit{
	about: About{
		Name: "freeze", Group: "pause",
		Effect: histories.FaultEffect{Process: histories.ProcessPaused, TakesLeader: true, Silences: true},
		Meaning: "stops the process like pause, but with the kernel's cgroup freezer instead of a signal, like a virtual " +
			"machine that migrates or a container that is paused",
		Target: schedule.Always(One), Needs: schedule.Always([]string{faultspec.Freezing}),
		Cards: []schedule.StepTemplate{template(Leader, nil, 3, 1), template(Minority, nil, 3, 3)},
	},
}

func (f ResourceLimit) About() About { return f.about }

func (f ResourceLimit) Plan(scene Scene) (Planned, error) {
	planned, err := planDown(scene)
	if f.detail != nil {
		planned.Detail += f.detail(scene.Params)
	}
	if f.about.MayEnd == nil && f.about.Effect.Process == histories.ProcessRuns {
		planned.Down = nil // a slow process still takes part
	}
	return planned, err
}

type Pause struct{}

func (Pause) About() About {
	return About{
		Name: "pause", Group: "pause", OnlyTakesAway: schedule.Always(true),
		Effect: histories.FaultEffect{Process: histories.ProcessPaused, TakesLeader: true, Silences: true},
		Meaning: "stops every thread of the process (SIGSTOP) and resumes it later, like a long garbage collection or a " +
			"frozen machine",
		NeedsInVirtualTime: needs(), NeedsProcess: true,
		Target: schedule.Always(One),
		Cards: []schedule.StepTemplate{
			template(Leader, nil, 1, 1), template(Minority, nil, 3, 3), template(One, nil, 3, 1), template(Majority, nil, 3, 3),
		},
	}
}

func (Pause) Plan(scene Scene) (Planned, error) { return planDown(scene) }

type Failpoint struct{}

func (Failpoint) About() About {
	return About{
		Name: "failpoint", Group: "failpoint", Effect: histories.FaultEffect{SlowsStorage: true, SparesData: true},
		Meaning: "sets a failpoint: a named place in the system's own code, at which the process panics, sleeps or returns " +
			"an error. Healing unsets it, and restarts a process that has exited",
		Params: []schedule.Param{
			{Name: "name", Kind: Text, Meaning: "the failpoint, such as raftBeforeSave; a wrong name is rejected with the list"},
			{
				Name: "value", Kind: Text, Default: "panic",
				Meaning: "what happens there, in the language of gofail: panic, sleep(1000) in milliseconds, " +
					`return("text"), 5%panic for one time in twenty, 1*sleep(1000) for once`,
			},
		},
		Target: schedule.Always(One),
		Needs:  schedule.Always([]string{schedule.Failpoints}),
		MayEnd: func(p Params) bool { return MayEndAt(p["value"]) },
	}
}

// MayEndAt reports whether a correct process may exit at a failpoint.
func MayEndAt(value string) bool {
	return strings.Contains(value, "panic") || strings.Contains(value, "return")
}

// valueForm matches gofail's terms, of which the first that applies acts. It has no "break", which starts a debugger.
// An argument is a string without escapes, an integer or a boolean: gofail reads neither sleep(1s) nor sleep(1.5).
var valueForm = regexp.MustCompile(`^((\d{1,18}(\.\d+)?%|\d{1,18}\*)*(off|return|sleep|panic|print)` +
	`(\(("[^"\\\n]*"|0|-?[1-9]\d{0,17}|true|false)?\))?(->|$))+$`)

func (Failpoint) Plan(scene Scene) (Planned, error) {
	if !valueForm.MatchString(scene.Params["value"]) {
		return Planned{}, &schedule.Error{
			Key: "params.value", Value: scene.Params["value"],
			Allowed: `panic, sleep(1000), sleep("1s") or return("text"), as gofail reads it`,
		}
	}
	if scene.Params["name"] == "" || strings.ContainsAny(scene.Params["name"], " ?#%") {
		return Planned{}, &schedule.Error{
			Key: "params.name", Value: scene.Params["name"], Allowed: "the name of a failpoint, such as raftBeforeSave",
		}
	}
	return Planned{
		Nodes:  scene.Targets,
		Detail: fmt.Sprintf("%s=%s on %s", scene.Params["name"], scene.Params["value"], strings.Join(scene.Targets, " ")),
	}, nil
}

type lateStart struct{}

func (lateStart) About() About {
	return About{
		Name: faultspec.LateStart, Group: "start", Effect: staysDown,
		Meaning: "starts the process for the first time only at the end of the step, which must have `at: 0s` and " +
			"`during-start: true`",
		NeedsInVirtualTime: needs(faultspec.LateStarts),
		Target:             schedule.Always(One),
	}
}

func (lateStart) Plan(scene Scene) (Planned, error) { return planDown(scene) }
