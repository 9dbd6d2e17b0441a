package harness

import (
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/explore"
	"github.com/capsize-raft/capsize/internal/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// builtInSpaces has what a search varies in the systems that no file describes. A setting whose name begins with a dash
// is an argument of the nodes, and another one is an environment variable.
var builtInSpaces = map[string]explore.System{
	"raftnode": {MaxValueSize: kv.MaxValueBytes, Settings: []explore.Setting{
		{Name: "--tick", Values: []string{"5ms", "5ms", "5ms", "10ms", "25ms"}, Pace: []float64{0.2, 0.2, 0.2, 0.4, 1}},
		{Name: "--snapshot-entries", Values: []string{"1", "2", "8", "20", "200", "1000"}},
		{Name: "--keep-entries", Values: []string{"1", "1", "3", "10", "100", "500"}},
		{Name: "--snapshot-bytes", Values: []string{"0", "0", "0", "262144"}},
		{Name: "--message-bytes", Values: []string{"0", "256", "4096"}},
		{Name: "--inflight-messages", Values: []string{"0", "16"}},
		{Name: "--apply-bytes", Values: []string{"0", "1", "1024"}},
		{Name: "--uncommitted-bytes", Values: []string{"0", "0", "0", "262144"}},
		{Name: "GOMAXPROCS", Values: []string{"1", "1", "4"}}, // with one thread the disk writer falls behind
	}},
	"etcd": {MaxValueSize: 700 << 10, Settings: []explore.Setting{ // a request has 1.5 MiB, and a swap has two values
		{Name: "--election-timeout", Values: []string{"500", "1000"}, Pace: []float64{0.5, 1}},
		{Name: "--snapshot-count", Values: []string{"10", "100", "10000"}},
	}},
}

// Space returns what a search can vary in the tests of a valid plan, as far as that is known without a run.
func (p *Plan) Space() (explore.System, error) {
	s := builtInSpaces[p.System]
	s.MaxLinkDelay = maxLinkDelay
	s.Settings = lists.Filter(s.Settings, func(setting explore.Setting) bool {
		return p.UpgradeTo == "" && // another release may not have it
			!slices.ContainsFunc(slices.Concat(p.NodeArgs, p.NodeEnv), func(given string) bool {
				name, _, _ := strings.Cut(given, "=")
				return name == setting.Name
			})
	})
	if p.Cluster == "ssh" {
		s.MinNodes, s.MaxNodes = p.Nodes, p.Nodes
	}
	client, err := systemsByName.get(p.System).Client(p)
	if err != nil {
		return s, err
	}
	s.Workloads = []string{p.Workload}
	if p.System != "maelstrom" && p.Consistency == "" { // a Maelstrom program and a model are for one workload
		s.Workloads = lists.Map(p.fitting(func(w workloads.Workload) bool {
			return workloads.Fits(w, client) == nil && w.Name() != register.LocalReads // it demands more than is promised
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
	}
	for name, key := range keys {
		if isSet(name) || ownFaults && (name == "nodes" || name == "time-limit") {
			key.fix()
			delete(keys, name)
		}
	}
	if isSet("nemesis") {
		t.Nemesis = p.randomFaults()
	}
	works := s.Works
	s.Works = func(fault schedule.Fault, params schedule.Params) bool {
		return (works == nil || works(fault, params)) && (p.UpgradeTo != "" || !fault.About().Upgrades())
	}
	t = explore.Draw(seed, s, t)
	for _, key := range keys {
		key.take()
	}
	p.Seed, p.ValueSize = seed, Bytes(valueSize)
	p.addSettings(t.Settings)
	if !isSet("min-ok") {
		p.MinOK = minDrawnOK
	}
	if !isSet("recovery-limit") {
		p.RecoveryLimit = max(p.RecoveryLimit, 10*s.Election.Round(time.Second/10))
	}
	if !isSet("strict-names") && p.System == "raftnode" { // it promises to work on any POSIX file system
		p.StrictNames = true
	}
	if ownFaults {
		return p, schedule.Schedule{}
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

// addSettings passes drawn settings to the nodes. Other plans share the slices, so it copies them.
func (p *Plan) addSettings(settings []string) {
	for _, setting := range settings {
		list := &p.NodeEnv
		if strings.HasPrefix(setting, "-") {
			list = &p.NodeArgs
		}
		*list = append(slices.Clip(*list), setting)
	}
}
