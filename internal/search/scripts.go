package search

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/script/checklist"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	// minScriptElection is the shortest election during which a script can make several moves, and minTimedElection
	// the shortest one in which a real fault fits between two messages.
	minScriptElection = 250 * time.Millisecond
	minTimedElection  = 500 * time.Millisecond
	// minThreshold keeps a node from taking a snapshot for nearly every entry, which would hide its log.
	minThreshold = 5
)

// Only the names of settings say what they do. A wrong guess costs nothing, because the system supports each value.
var (
	snapshotSetting = lazy.Compile(`(?i)snap|compact|keep|retain|trail`)
	batchSetting    = lazy.Compile(`(?i)batch|message|append`)
	// Small files let a truncation or a crash meet the end of one.
	segmentSetting = lazy.Compile(`(?i)segment`)
)

// scriptTest returns the test of a rule, or else who lacks what for it. The caller holds s.mu.
func (s *search) scriptTest(rule rules.Rule, seed uint64) (t test, support schedule.Support) {
	support = s.supportOfRule(rule)
	if !support.Works {
		return t, support
	}
	settings, election := scriptSettings(rule, s.system)
	plan := s.Plan
	plan.Seed = seed
	plan.Workload = s.scriptWorkload()
	plan.Nodes = s.sizeFor(rule)
	plan.Hosts = plan.Hosts[:min(len(plan.Hosts), plan.Nodes)]
	plan.Settings = slices.Concat(plan.Settings, settings)
	plan.MinOK = 1
	if rule.Snapshots {
		s.lowerSnapshots(&plan, minThreshold)
	}
	sequels := s.sequelsOf(rule)
	// The script injects its own faults, so this list only informs a reader of the plan.
	plan.Nemesis = lists.Map(rule.With(sequels).Faults(), func(step schedule.Step) string { return step.Fault })
	reset := moves.Reset.Step()
	partition, _ := schedule.Named(reset.Fault)
	resets := s.works(partition, partition.About().WithDefaults(reset.Params))
	t = test{role: drawn}
	t.faults.Script, plan.TimeLimit = checklist.Script(rule, election, resets)
	t.faults.Script.May = sequels
	t.plan = plan
	if err := t.options().Validate(plan); err != nil {
		return t, schedule.Support{Lack: faultspec.SystemLacks, Why: err.Error()}
	}
	return t, support
}

// sequelsOf returns the names of the further rounds of a rule that the system and the cluster allow.
func (s *search) sequelsOf(rule rules.Rule) (names []string) {
	for _, sequel := range rule.Sequels {
		isPromised := sequel.Promise == "" || slices.Contains(s.system.Survives, sequel.Promise)
		if isPromised && s.supportsOption(rule)(sequel.Option) {
			names = append(names, sequel.Name)
		}
	}
	return names
}

// nextScriptSeed returns the seed for the test of a cell or of a repeated rule. The caller holds s.mu.
func (s *search) nextScriptSeed() uint64 {
	s.scriptSeeds++
	return s.Plan.Seed + firstCellSeed + s.scriptSeeds*uint64(s.Shards) + uint64(s.Shard)
}

// recordIfTested records the run of a script, unless it has neither a verdict nor a finding.
func (s *search) recordIfTested(o *outcome) {
	if o.decided() || o.hasFindings() {
		s.record(o)
	} else {
		discard(o.run.Dir)
	}
}

// scriptSettings returns the settings that suit a script, and the time of an election with them.
func scriptSettings(rule rules.Rule, system explore.System) (settings []string, election time.Duration) {
	election = system.Election
	shortest := minScriptElection
	if rule.Timed {
		shortest = minTimedElection
	}
	for _, setting := range system.Settings {
		value := ""
		switch {
		case setting.Pace != nil:
			value, election = fastestPace(setting, election, shortest)
		case rule.Snapshots && snapshotSetting.MatchString(setting.Name),
			rule.Batches && batchSetting.MatchString(setting.Name), segmentSetting.MatchString(setting.Name):
			value = lowThreshold(setting.Values)
		}
		if value != "" {
			settings = append(settings, setting.Name+"="+value)
		}
	}
	return settings, election.Round(time.Millisecond)
}

// fastestPace returns the value with the shortest election that a script can follow, or "" for the default.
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

// lowThreshold returns the positive number among the values that is nearest to [minThreshold], or else the shortest
// duration, or "" if there is neither.
func lowThreshold(values []string) (best string) {
	var least int64
	for _, value := range values {
		// Both functions return 0 for another kind of value.
		number, _ := strconv.ParseInt(value, 10, 64)
		duration, _ := time.ParseDuration(value)
		size := cmp.Or(number, int64(duration))
		distance := max(size-minThreshold, 2*(minThreshold-size))
		if size > 0 && (best == "" || distance < least) {
			best = value
			least = distance
		}
	}
	return best
}

// randomMovesAt is the position of a test with random moves among each [basicEvery] drawn tests.
const randomMovesAt = 4

// randomMoves returns a test whose script draws its moves, if one is due. The caller holds s.mu.
func (s *search) randomMoves(seed uint64) (t test, due bool) {
	every := s.timing.movesEvery
	if s.drawnTests%every != randomMovesAt%every || !s.hasScripts() {
		return t, false
	}
	turn := s.drawnTests / every
	kinds := uint64(len(rules.Random))
	// Crashes can hide what partitions cause.
	for _, rule := range slices.Backward(rules.Random[:kinds-turn%kinds]) {
		// This field makes [scriptSettings] choose a low threshold.
		rule.Snapshots = turn%2 == 1
		if t, support := s.scriptTest(rule, seed); support.Works {
			t.plan.Settings = append(t.plan.Settings, s.system.DrawHabits(seed)...)
			return t, true
		}
	}
	return t, false
}
