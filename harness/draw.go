package harness

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/systems/etcd"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// The settings of the systems that no file describes. Each is a flag of the nodes, and its first value is the default.
// A value that is listed twice is drawn twice as often.
var (
	referenceSettings = map[string][]string{
		"tick":              {"25ms", "10ms", "5ms", "5ms", "5ms"},
		"snapshot-entries":  {"1000", "200", "20", "8", "2", "1"},
		"keep-entries":      {"500", "100", "10", "3", "1", "1"},
		"snapshot-bytes":    {"0", "0", "0", "262144"},
		"message-bytes":     {"0", "256", "4096"},
		"inflight-messages": {"0", "16"},
		"apply-bytes":       {"0", "1", "1024"},
		"uncommitted-bytes": {"0", "0", "0", "262144"},
	}
	etcdSettings = map[string][]string{
		"election-timeout": {"1000", "500", "200", "200", "200"}, "snapshot-count": {"100000", "100", "10"},
	}
	// etcd36Settings are further ones of etcd since 3.6. With the default of the first, a node gets a snapshot only after
	// it has missed 5,000 entries.
	etcd36Settings = map[string][]string{
		"snapshot-catchup-entries":       {"5000", "100", "10", "1"},
		"compaction-batch-limit":         {"1000", "10", "2"},
		"backend-batch-interval":         {"100ms", "100ms", "5ms", "2s"},
		"strict-reconfig-check":          {"true", "false"}, // true refuses changes for 5 s after a node was absent
		"watch-progress-notify-interval": {"10m", "100ms"},
		// The assertions take a third of the time, and end a node before its clients see what a bug does.
		etcd.VerifySetting: {"all", "assert", "none", "none"},
	}
)

// paceNames begin the names of settings to which the time of an election is proportional, the likeliest first.
var paceNames = []string{"election-timeout", "tick"}

// addPace gives the first such setting the factor by which each of its values changes the time of an election.
func addPace(settings []explore.Setting) {
	for _, name := range paceNames {
		for i, s := range settings {
			if pace := ratios(s.Values); strings.HasPrefix(s.Name, name) && pace != nil {
				settings[i].Pace = pace
				return
			}
		}
	}
}

// ratios returns each value divided by the first; nil unless all are positive numbers, or all are positive durations.
func ratios(values []string) (ratios []float64) {
	unit := ""
	if _, err := time.ParseDuration(values[0]); err != nil {
		unit = "ms"
	}
	first, _ := time.ParseDuration(values[0] + unit)
	for _, value := range values {
		d, err := time.ParseDuration(value + unit)
		if err != nil || d <= 0 || first <= 0 {
			return nil
		}
		ratios = append(ratios, float64(d)/float64(first))
	}
	return ratios
}

// varyFlags returns the System.Vary of settings that are flags. It omits those that the user passes to the nodes.
func varyFlags(settings map[string][]string) func(*Plan) (map[string][]string, error) {
	return func(p *Plan) (map[string][]string, error) {
		left := maps.Clone(settings)
		for _, argument := range p.NodeArgs {
			name, _, _ := strings.Cut(strings.TrimLeft(argument, "-"), "=")
			delete(left, name)
		}
		return left, nil
	}
}

// varyEtcd is the System.Vary of etcd.
func varyEtcd(p *Plan) (map[string][]string, error) {
	settings := maps.Clone(etcdSettings)
	if p.NodeBinary == "" && etcd.IsAtLeast(p.etcdVersion(), 6) {
		maps.Copy(settings, etcd36Settings)
	}
	return varyFlags(settings)(p)
}

// etcdVersion returns the release of etcd; "" for the one that is installed.
func (p *Plan) etcdVersion() string {
	if p.Cluster == virtual.Cluster {
		return cmp.Or(p.SystemVersion, etcd.Release)
	}
	return p.SystemVersion
}

// flags returns the arguments of nodes whose settings are flags.
func (p *Plan) flags() []string {
	return append(lists.Map(p.Settings, func(setting string) string { return "--" + setting }), p.NodeArgs...)
}

// maxValueSize returns the size of the largest value that the system stores; 0 if its clients write only integers.
func (p *Plan) maxValueSize() int64 {
	if spec, err := p.systemSpec(); err == nil {
		return spec.MaxValueSize
	}
	// A request to etcd has at most 1.5 MiB, and a compare-and-swap has two values.
	return map[string]int64{"raftnode": kv.MaxValueBytes, "etcd": 700 << 10}[p.System]
}

// Space returns what a search can vary in the tests of a valid plan, as far as that is known without a run.
func (p *Plan) Space() (explore.System, error) {
	s := explore.System{MaxValueSize: p.maxValueSize(), MaxLinkDelay: maxLinkDelay, Deletes: p.canDelete()}
	s.ExtraClients = true
	settings, err := p.vary()
	if err != nil {
		return s, err
	}
	setsHeartbeat := func(argument string) bool { return strings.Contains(argument, "-heartbeat-interval") }
	if p.System == "etcd" && slices.ContainsFunc(p.NodeArgs, setsHeartbeat) {
		delete(settings, "election-timeout") // etcd rejects one of less than five heartbeats
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		given := slices.ContainsFunc(p.Settings, func(setting string) bool { return strings.HasPrefix(setting, name+"=") })
		if !given && p.UpgradeTo == "" { // another release may not have the setting
			s.Settings = append(s.Settings, explore.Setting{Name: name, Values: settings[name]})
		}
	}
	addPace(s.Settings)
	groups, err := p.groups()
	if err != nil {
		return s, err
	}
	s.Groups = p.groupsToAimAt
	if p.UpgradeTo == "" && p.Schedule == "" { // its steps may name groups
		s.MaxGroups = groups.Max
	}
	if p.Cluster == "ssh" {
		s.MinNodes, s.MaxNodes = p.Nodes, p.Nodes
	} else if spec, err := p.systemSpec(); err == nil {
		s.Sizes = slices.Compact(slices.Sorted(slices.Values(spec.ClusterSizes)))
	} else {
		s.Sizes = systemsByName.get(p.System).sizes
	}
	client, err := systemsByName.get(p.System).Client(p)
	if err != nil {
		return s, err
	}
	s.Workloads = []string{p.Workload}
	if p.System != "maelstrom" && p.Consistency == "" { // a Maelstrom program and a model are for one workload
		s.Workloads = lists.Map(p.fitting(func(w workloads.Workload) bool {
			_, unpromised := p.modelFor(w.Name())
			demandsMore := unpromised != nil || w.Name() == register.LocalReads
			return workloads.Fits(w, client) == nil && !demandsMore
		}), workloads.Workload.Name)
	}
	return s, nil
}

// minDrawnOK replaces the default of min-ok, since some drawn tests have few operations or many faults.
const minDrawnOK = 5

// Draw returns the test of a seed: the plan with drawn values for the keys that the user has not set, and its faults.
// The schedule has no steps if the plan itself determines the faults. A nil isSet means that no key is set.
func (p Plan) Draw(seed uint64, s explore.System, isSet func(key string) bool) (Plan, schedule.Schedule) {
	if isSet == nil {
		isSet = func(string) bool { return false }
	}
	ownFaults := p.hasOwnFaults(isSet) // they are meant for the plan's nodes and time
	var t explore.Test
	valueSize := int64(p.ValueSize)
	keys := map[string]drawnKey{
		"nodes": keyOf(&p.Nodes, &t.Nodes), "time-limit": keyOf(&p.TimeLimit, &t.TimeLimit),
		"workload": keyOf(&p.Workload, &t.Workload), "concurrency": keyOf(&p.Concurrency, &t.Clients),
		"rate": keyOf(&p.Rate, &t.Rate), "keys": keyOf(&p.Keys, &t.Keys), "idle": keyOf(&p.Idle, &t.Idle),
		"key-distribution": keyOf(&p.KeyDistribution, &t.KeyDistribution), "value-size": keyOf(&valueSize, &t.ValueSize),
		"link-delay": keyOf(&p.LinkDelay, &t.LinkDelay), "op-timeout": keyOf(&p.OpTimeout, &t.OpTimeout),
		"groups": keyOf(&p.Groups, &t.Groups), "overtime": keyOf(&p.Overtime, &t.Overtime),
	}
	for name, key := range keys {
		scheduleNeeds := ownFaults && slices.Contains([]string{"nodes", "time-limit", "overtime"}, name)
		if isSet(name) || scheduleNeeds {
			key.fix()
			delete(keys, name)
		}
	}
	if isSet("deletes") {
		s.Deletes = false // it is not drawn
	}
	if isSet("groups") {
		s.MaxGroups = 0
	}
	if isSet("nemesis") {
		t.Nemesis = p.randomFaults()
	}
	if !isSet("recovery-limit") {
		p.RecoveryLimit = max(p.RecoveryLimit, 10*s.Election.Round(time.Second/10))
	}
	if promises := p.promises(); !isSet("overtime") || p.Overtime > 0 {
		s.ServeWithin, s.AnyQuorum = promises.ServeWithin, promises.AnyQuorum
	}
	works := s.Works
	s.Works = func(fault schedule.Fault, params schedule.Params) bool {
		return (works == nil || works(fault, params)) && (p.UpgradeTo != "" || !fault.About().Upgrades())
	}
	t = explore.Draw(seed, s, t)
	for _, key := range keys {
		key.take()
	}
	p.Seed = seed
	p.ValueSize = Bytes(valueSize)
	p.Deletes = p.Deletes || t.Deletes && p.hasRegisters()
	if !isSet("extra-clients") && !isSet("concurrency") {
		p.ExtraClients = p.ExtraClients || t.ExtraClients && p.suitsExtraClients()
	}
	p.Settings = slices.Concat(p.Settings, t.Settings)
	if !isSet("probe-each-node") {
		p.ProbeEachNode = t.ProbeEachNode
	}
	if !isSet("min-ok") {
		p.MinOK = min(p.MinOK, minDrawnOK)
	}
	if !isSet("strict-names") && p.System == "raftnode" { // it promises to work on any POSIX file system
		p.StrictNames = true
	}
	if ownFaults {
		return p, schedule.Schedule{}
	}
	if !isSet("probe-faults") && len(t.ProbeFaults) > 0 {
		p.ProbeFaults = t.ProbeFaults
	}
	if len(t.Schedule.Steps) == 0 && !isSet("nemesis") {
		p.Nemesis = []string{"none"}
	}
	t.Schedule.OutageLimit = p.OutageLimit
	return p, t.Schedule
}

// hasOwnFaults reports whether the user has set when faults happen.
func (p *Plan) hasOwnFaults(isSet func(key string) bool) bool {
	return p.Schedule != "" || slices.ContainsFunc([]string{"nemesis-interval", "nemesis-overlap", "swarm"}, isSet)
}

// drawnKey copies a value from a plan to a test before it is drawn, or back afterwards.
type drawnKey struct{ fix, take func() }

func keyOf[V any](plan, test *V) drawnKey {
	return drawnKey{fix: func() { *test = *plan }, take: func() { *plan = *test }}
}
