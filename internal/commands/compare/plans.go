package compare

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

// SystemError is the reason why one of the systems cannot take the tests.
type SystemError struct {
	System string
	Err    error
}

func (e *SystemError) Error() string { return e.System + ": " + e.Err.Error() }

func (e *SystemError) Unwrap() error { return e.Err }

// Plans returns a valid plan for each system, with the first of the workloads that the system supports.
func (o Options) Plans() ([]harness.Plan, error) {
	if len(o.Systems) < 2 {
		return nil, harness.InvalidValue("SYSTEM", strings.Join(o.Systems, " "),
			"two systems or more, such as raftnode etcd etcd@v3.5.2 docs/examples/etcd.yaml")
	}
	if o.Repeat < 1 || o.Repeat > 100 {
		return nil, harness.InvalidValue("--repeat", o.Repeat, "1 to 100")
	}
	if _, err := search.SelectRules(o.ruleNames()); err != nil {
		return nil, err
	}
	plans := lists.Map(o.Systems, o.planOf)
	o.shareCluster(plans)
	for i := range plans {
		if err := o.chooseWorkload(&plans[i]); err != nil {
			return nil, &SystemError{System: o.Systems[i], Err: err}
		}
	}
	// A workload that no system supports is probably misspelled.
	for _, workload := range o.workloads() {
		reasons := lists.Map(plans, func(plan harness.Plan) error { return validateWith(plan, workload) })
		if !slices.Contains(reasons, nil) {
			return nil, reasons[0]
		}
	}
	return plans, nil
}

// workloads returns the workloads that each system takes.
func (o Options) workloads() []string {
	if len(o.Workloads) == 0 {
		return []string{o.Plan.Workload}
	}
	return o.Workloads
}

// ruleNames returns the names that select the rules, in the form of [search.Rules].
func (o Options) ruleNames() []string {
	if slices.Contains(o.Rules, AllRules) {
		return nil
	}
	return o.Rules
}

// planOf returns the common plan with one of the systems.
func (o Options) planOf(system string) harness.Plan {
	plan := o.Plan
	plan.Name, plan.SystemFile = "", ""
	plan.System, plan.NodeBinary, _ = strings.Cut(system, "=")
	plan.System, plan.SystemVersion, _ = strings.Cut(plan.System, "@")
	// The path of a system file may contain = and @.
	if !slices.Contains(harness.Systems(), plan.System) {
		plan.System, plan.SystemVersion, plan.NodeBinary = system, "", ""
		harness.ResolveSystem(&plan, "")
	}
	harness.LocateWorkingCopy(&plan, "")
	return plan
}

// shareCluster gives all systems the kind of cluster that one of them needs, unless the user has chosen one.
func (o Options) shareCluster(plans []harness.Plan) {
	usual := harness.DefaultPlan().Cluster
	if o.Plan.Cluster != usual || o.Plan.Given()[plankey.Cluster] {
		return
	}
	at := slices.IndexFunc(plans, func(plan harness.Plan) bool { return harness.DefaultCluster(&plan) != usual })
	if at < 0 {
		return
	}
	needed := harness.DefaultCluster(&plans[at])
	for i := range plans {
		plans[i].Cluster = needed
	}
}

// chooseWorkload gives a plan the first workload with which it is valid. If there is none, it returns the error of the
// first one.
func (o Options) chooseWorkload(plan *harness.Plan) error {
	for _, workload := range o.workloads() {
		if validateWith(*plan, workload) == nil {
			plan.Workload = workload
			return nil
		}
	}
	return validateWith(*plan, o.workloads()[0])
}

func validateWith(plan harness.Plan, workload string) error {
	plan.Workload = workload
	return harness.Validate(&plan)
}

// reasonOf returns the words of an error without the name and the value of the flag that it is about.
func reasonOf(err error) string {
	if usage, is := errors.AsType[*harness.UsageError](err); is {
		return usage.Reason
	}
	return err.Error()
}

// shortNames returns a distinct name for the column of each plan, which has no directories.
func shortNames(plans []harness.Plan) []string {
	uses := make(map[string]int)
	return lists.Map(plans, func(plan harness.Plan) string {
		name := shortName(plan)
		uses[name]++
		if uses[name] > 1 {
			return fmt.Sprintf("%s (%d)", name, uses[name])
		}
		return name
	})
}

func shortName(plan harness.Plan) string {
	switch {
	case plan.SystemFile != "":
		if spec, err := command.Load(plan.SystemFile); err == nil {
			return spec.Name
		}
		return strings.TrimSuffix(filepath.Base(plan.SystemFile), filepath.Ext(plan.SystemFile))
	case plan.NodeBinary != "":
		return plan.System + "=" + filepath.Base(plan.NodeBinary)
	case plan.SystemVersion != "":
		return plan.System + "@" + filepath.Base(plan.SystemVersion)
	}
	return plan.System
}

// offValues are the defaults of settings that are turned off, which would only hide the others in a list.
var offValues = []string{"", "false", "0", "0s"}

// settingsOf returns what the user has set for the nodes of a valid plan, and the defaults of the other settings.
func settingsOf(plan harness.Plan) []string {
	settings := slices.Concat(plan.Settings, plan.NodeArgs, plan.NodeEnv)
	// Space fails only for a plan that is not valid.
	space, _ := harness.Space(&plan)
	for _, setting := range slices.Concat(space.Settings, space.Habits) {
		if len(setting.Values) > 0 && !slices.Contains(offValues, setting.Values[0]) {
			settings = append(settings, setting.Name+"="+setting.Values[0])
		}
	}
	return settings
}
