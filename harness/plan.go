// Package harness runs a test, from the plan to the verdict. [Run] starts a cluster with the system
// under test, drives it with clients, injects faults through the nemesis, heals them, collects logs and
// traces, and judges the history. [Judge] repeats the last step from a run directory.
//
// To add a built-in system to Capsize itself, list its adapter in systemsByName and in cli/lists.go, give it a row in
// docs/systems.md and an entry in ci/nightly.yaml, and test it with "checker conform". To change a default release,
// edit Release in the adapter of the system, the go.mod of its node, and the releases in
// internal/findings/known/shipped.
package harness

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/reports"
)

// Plan is the complete configuration of a run. Its fields are the flags of checker run, and docs/command-line.md
// describes them.
type Plan = plans.Plan

// UsageError reports invalid input, for which the command line exits with [StatusUsage].
type UsageError = plans.UsageError

// DefaultPlan returns the plan of checker run without flags.
func DefaultPlan() Plan { return plans.Default() }

// InvalidValue returns a [UsageError] that names what is accepted.
func InvalidValue(key string, value any, want string) error {
	return plans.InvalidValue(key, value, want)
}

// invalid returns a [UsageError] with any reason.
func invalid(key, value, reason string) error {
	return &UsageError{Key: key, Value: value, Reason: reason}
}

// ResolveSystem lets System be the path of a system file, which is relative to dir. It moves such a path to SystemFile,
// and sets System to "command". A path ends in .yaml, .yml or .json, or has a directory.
//
// It then reads the system file, whose ready-limit replaces the default one. The plan and its copies keep that file, so
// all tests of a search use the same text.
func ResolveSystem(p *Plan, dir string) {
	path := files.Resolve(dir, p.System)
	if isSystemFile(p.System) && (p.SystemFile == "" || p.SystemFile == path) { // Validate rejects two different files
		p.System, p.SystemFile = plankey.SystemOfFile, path
	}
	KeepSystemFile(p)
	if p.ReadyLimit == DefaultPlan().ReadyLimit {
		p.ReadyLimit = cmp.Or(p.File().ReadyLimit, p.ReadyLimit)
	}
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
		p.Seed = plans.NewSeed()
	}
	if isSimulatedProgram(&p.Plan) && p.SystemVersion == "" { // so that real processes run the same release
		p.SystemVersion = p.system.simulatedVersion
	}
	p.allowForPreload()
	p.Known = itemsOf(p.system.known) // the verdict of a saved run must not depend on other files
	if p.Name == "" {
		p.Name = p.systemName() + "-" + p.Workload
	}
}

// Clusters returns the values of Plan.Cluster.
func Clusters() []string { return slices.Clone(clusterKinds) }

var clusterKinds = []string{"local", "netns", "docker", "ssh", "kubernetes"}

// hasExtraClients reports whether the plan asks for extra clients, and can have them. They use many keys, which would
// fill the disks with large values, and wake the Raft groups that are to stay idle.
func (p *resolvedPlan) hasExtraClients() bool {
	return p.ExtraClients && p.hasRegisters() && p.ValueSize == 0 && len(p.system.groups.Names) <= 1
}

// SavePlan writes a plan as YAML. The file names the release of a built-in system even if that is the default.
func SavePlan(p *Plan, path string) error { return savePlan(p, path) }

func savePlan(p *Plan, path string, programs ...rundir.Checksum) error {
	return rundir.SavePlan(path, withRelease(*p), runnerOf(p).command(path), programs...)
}

// withRelease returns a plan that names the release which it runs, if its system has a default one.
func withRelease(p Plan) Plan {
	if p.UsesDefaultRelease() {
		p.SystemVersion = systemsByName.get(p.System).release
	}
	return p
}

// PlanFields returns the keys and values of a run's plan, in order.
func PlanFields(d Directory) ([]reports.Field, error) {
	plan, err := rundir.PlanOf(d)
	if err != nil {
		return nil, err
	}
	return publish.PlanFields(plan), nil
}
