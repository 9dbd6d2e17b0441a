package subject

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/workloads/register"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/script/stages"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	// minScriptElection is the shortest election during which a script can make several moves.
	minScriptElection = 250 * time.Millisecond
	// minTimedElection is the shortest election in which a real fault fits between two messages.
	minTimedElection = 500 * time.Millisecond
	// MinThreshold is the lowest threshold, in log entries, that a script asks for. With fewer, a node would take a
	// snapshot for nearly every entry, and would hardly use its log. A setting of the system offers only certain values,
	// so [LowThreshold] may have to choose one on either side of it.
	MinThreshold = 5
)

// A search can only guess from the name of a setting what it does. A wrong guess is harmless, because the system
// supports each value that it lists.
var (
	// batchSetting matches the settings that limit the number of entries in a message.
	batchSetting = lazy.Compile(`(?i)batch|message|append`)
	// segmentSetting matches the settings for the size of a log file. Scripts always lower them, so that a truncation or
	// a crash can meet the end of a file.
	segmentSetting = lazy.Compile(`(?i)segment`)
)

// A run is named after its seed. These offsets from the seed of the search keep the seeds of the calibration, of the
// rules and of the other scripts apart, so that their runs have different names.
const (
	FirstRuleSeed   = 100
	FirstScriptSeed = 1000
)

// WhyUntestable says why the script of a rule or a cell cannot run. It returns "" if it can. Unlike
// [Subject.SupportOfRule], it also validates the plan of the test.
func (s *Subject) WhyUntestable(rule rules.Rule) string {
	if _, support := s.ScriptTest(rule, 0); !support.Works {
		return support.Why
	}
	return ""
}

// SupportsOption returns a function that reports whether the search can play a cell with an option.
func (s *Subject) SupportsOption(rule rules.Rule) func(stages.Option) bool {
	return func(o stages.Option) bool {
		return s.SupportOfRule(rule.With([]string{o.Name})).Works && s.SizeOfAtLeast(rule, o.MinNodes) > 0
	}
}

// SizeOfAtLeast returns the first of the rule's cluster sizes that has at least the given number of nodes, and that
// this search can start. It returns 0 if there is none.
func (s *Subject) SizeOfAtLeast(rule rules.Rule, least int) int {
	for _, size := range rule.Sizes() {
		if size >= least && s.supportOfSize(rule, size).Works {
			return size
		}
	}
	return 0
}

// scriptWorkload returns the workload whose operations the scripts use. For an application, those are preferred whose
// reads are known to show a write.
func (s *Subject) scriptWorkload() string {
	hasModel := s.Plan.Workload == declared.Model && !s.Set[plankey.Workload]
	switch {
	case hasModel && slices.Contains(s.System.Workloads, register.Usual):
		return register.Usual
	case (hasModel || s.Plan.Workload == declared.Application) && slices.Contains(s.System.Workloads, declared.Pairs):
		return declared.Pairs
	}
	return s.Plan.Workload
}

// AllowsScripts reports whether the options of the user allow the search to run scripts beside its drawn tests.
func (s *Subject) AllowsScripts() bool {
	return s.Tests == 0 && s.Script == "" && !s.Set.HasAny(plankey.ExcludesScripts)
}

// HasScripts reports whether a calibrated search runs scripts. They need a system that replaces its leader.
func (s *Subject) HasScripts() bool {
	elects := s.Calibration != nil && s.Calibration.Election > 0
	return elects && s.AllowsScripts()
}

// ScriptTest returns the test that plays the script of a rule or a cell. The test is usable only if support.Works is
// true. Otherwise support says what is missing. The fields Snapshots, Batches and Timed of the rule choose the settings
// of the test: frequent snapshots, small messages, and elections that are long enough to time a fault.
func (s *Subject) ScriptTest(rule rules.Rule, seed uint64) (t trial.Test, support schedule.Support) {
	support = s.SupportOfRule(rule)
	if !support.Works {
		return t, support
	}
	settings, election := scriptSettings(rule, s.System)
	plan := s.Plan
	plan.Seed = seed
	plan.Workload = s.scriptWorkload()
	plan.Nodes = s.sizeFor(rule)
	plan.Hosts = plan.Hosts[:min(len(plan.Hosts), plan.Nodes)]
	plan.Settings = slices.Concat(plan.Settings, settings)
	// A script sends only the requests that it needs, so the usual minimum of successful operations does not suit it.
	plan.MinOK = 1
	if rule.Snapshots || rule.Compacts {
		s.LowerSnapshots(&plan, MinThreshold)
	}
	options := s.optionsOf(rule)
	// The script injects its own faults, so this list only informs a reader of the plan.
	plan.Nemesis = lists.Map(rule.With(options).Faults(), func(step schedule.Step) string { return step.Fault })
	// Every test that looks for a bug has the role Drawn, even if it plays a script.
	t = trial.Test{Role: trial.Drawn}
	t.Faults.Script, plan.TimeLimit = rules.ScriptOf(rule, election, s.canReset())
	t.Faults.Script.May = options
	t.Plan = plan
	if err := s.Runner.Validate(t); err != nil {
		return t, schedule.Support{Lack: faultspec.SystemLacks, Why: err.Error()}
	}
	return t, support
}

// canReset reports whether the fault of [moves.Reset] works on the system.
func (s *Subject) canReset() bool {
	reset := moves.Reset.Step()
	fault := builtIn(reset.Fault)
	return s.Works(fault, fault.About().WithDefaults(reset.Params))
}

// optionsOf returns the names of the options and the further rounds of a rule that the system and the cluster allow.
func (s *Subject) optionsOf(rule rules.Rule) (names []string) {
	for _, option := range lists.Filter(rule.Optional, s.SupportsOption(rule)) {
		names = append(names, option.Name)
	}
	for _, sequel := range rule.Sequels {
		isPromised := sequel.Promise == "" || slices.Contains(s.System.Survives, sequel.Promise)
		if isPromised && s.SupportsOption(rule)(sequel.Option) {
			names = append(names, sequel.Name)
		}
	}
	return names
}

// NextScriptSeed returns a new seed for a test of a script at each call. It does not depend on the tests of other
// scripts, so the seed of a search gives the same tests in whichever order the scheduler takes them.
func (s *Subject) NextScriptSeed(script string) uint64 {
	if s.scriptSeeds == nil {
		s.scriptSeeds = make(map[string]int)
	}
	s.scriptSeeds[script]++
	hash := crc32.ChecksumIEEE(fmt.Appendf(nil, "%s %d %d", script, s.scriptSeeds[script], s.Shard))
	return s.Plan.Seed + FirstScriptSeed + uint64(hash)
}

// scriptSettings returns the settings that suit a script, and the time of an election with them.
func scriptSettings(rule rules.Rule, system explore.System) (settings []string, election time.Duration) {
	election = system.Election
	shortest := minScriptElection
	if rule.Timed {
		shortest = minTimedElection
	}
	for _, setting := range system.Settings {
		isWantedSnapshot := (rule.Snapshots || rule.Compacts) && trial.SnapshotSetting.MatchString(setting.Name)
		isWantedBatch := rule.Batches && batchSetting.MatchString(setting.Name)
		value := ""
		switch {
		case setting.Pace != nil:
			value, election = fastestPace(setting, election, shortest)
		case isWantedSnapshot || isWantedBatch || segmentSetting.MatchString(setting.Name):
			value = LowThreshold(setting.Values)
		}
		if value != "" {
			settings = append(settings, setting.Name+"="+value)
		}
	}
	return settings, election.Round(time.Millisecond)
}

// fastestPace returns the value of a setting that gives the shortest election time which is not below shortest, and
// that time. If no such value shortens the usual election time, it returns "" and the usual time.
func fastestPace(setting explore.Setting, usual, shortest time.Duration) (value string, election time.Duration) {
	election = usual
	for i, pace := range setting.Pace {
		if paced := time.Duration(pace * float64(usual)); paced >= shortest && paced < election {
			value = setting.Values[i]
			election = paced
		}
	}
	return value, election
}

// LowThreshold returns the positive value that is nearest to [MinThreshold], or "" if there is none. A duration counts
// as its number of nanoseconds, so among durations the shortest one wins.
func LowThreshold(values []string) (best string) {
	var bestDistance int64
	for _, value := range values {
		// The errors are not needed, because both functions return 0 for another kind of value.
		number, _ := strconv.ParseInt(value, 10, 64)
		duration, _ := time.ParseDuration(value)
		size := cmp.Or(number, int64(duration))
		// A value below MinThreshold counts as twice as far away, because a node would then hardly use its log. For
		// example, 8 is preferred to 3.
		distance := max(size-MinThreshold, 2*(MinThreshold-size))
		if size > 0 && (best == "" || distance < bestDistance) {
			best = value
			bestDistance = distance
		}
	}
	return best
}
