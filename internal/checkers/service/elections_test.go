package service

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
)

// says records a status.
func says(o *checktest.Outage, at float64, node, role string, term uint64) {
	o.At(at, checktest.Says(node, role, term))
}

// campaign lets nodes go through a number of terms of 0.3 s, from a second and a term on.
func campaign(o *checktest.Outage, from float64, first uint64, terms int, nodes ...string) {
	for i := range terms {
		for _, node := range nodes {
			says(o, from+0.3*float64(i), node, "candidate", first+uint64(i))
		}
	}
}

// afterFailover returns a history in which n3 has led n1 and n2, and is killed at the second 2.
func afterFailover() *checktest.Outage {
	o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3"}}
	says(o, 0, "n1", "follower", 1)
	says(o, 0, "n2", "follower", 1)
	says(o, 0, "n3", "leader", 1)
	o.Injects(2, 1, "kill", "", "n3")
	return o
}

func TestAQuorumMustNotSpendDozensOfTermsWithoutALeader(t *testing.T) {
	storm := func(o *checktest.Outage) { campaign(o, 3, 2, 60, "n1", "n2") }
	under := func(fault string) func(*checktest.Outage) {
		return func(o *checktest.Outage) {
			o.Injects(2.5, 2, fault, "", "n1")
			storm(o)
		}
	}
	afterCut := func(terms int) func(*checktest.Outage) {
		return func(o *checktest.Outage) {
			o.Injects(2.5, 2, "partition", "n1>n2 n2>n1", "n1")
			o.Phase(12.5, 2, histories.Healed, "partition", "n1>n2 n2>n1", "n1")
			campaign(o, 13, 2, terms, "n1", "n2")
		}
	}
	for name, c := range map[string]struct {
		happens func(*checktest.Outage)
		delay   time.Duration
		isFound bool
	}{
		"sixty terms":              {happens: storm, isFound: true},
		"a short link delay":       {happens: storm, delay: 3 * time.Millisecond, isFound: true},
		"a long link delay":        {happens: storm, delay: 10 * time.Millisecond},
		"a fault of the links":     {happens: under("packet")},
		"a fault of a disk":        {happens: under("disk")},
		"TCP may still be waiting": {happens: afterCut(60)},
		"TCP has had its time":     {happens: afterCut(90), isFound: true},
		"forty terms":              {happens: func(o *checktest.Outage) { campaign(o, 3, 2, 40, "n1", "n2") }},
		"one node campaigns alone": {happens: func(o *checktest.Outage) { campaign(o, 3, 2, 60, "n1") }},
		"the term jumps": {happens: func(o *checktest.Outage) {
			campaign(o, 3, 2, 5, "n1", "n2")
			campaign(o, 5, 500, 5, "n1", "n2")
		}},
		"one term has a leader": {happens: func(o *checktest.Outage) {
			storm(o)
			says(o, 12.1, "n1", "leader", 32)
		}},
		"an update shows a leader that the polls have missed": {happens: func(o *checktest.Outage) {
			storm(o)
			o.At(12, histories.Event{Process: 9000, Type: histories.Invoke, F: "write", Node: "n1"})
			o.At(12.1, histories.Event{Process: 9000, Type: histories.OK, F: "write", Node: "n1"})
		}},
		"the nodes were restarted, and have never served since": {isFound: true, happens: func(o *checktest.Outage) {
			o.Injects(2.2, 2, "kill", "", "n1", "n2")
			o.Phase(2.4, 2, histories.Heal, "kill", "", "n1", "n2")
			storm(o)
		}},
	} {
		o := afterFailover()
		c.happens(o)
		result, e := judged(o, t, &QuorumServes{Bound: time.Minute, Elections: &Elections{LinkDelay: c.delay}})
		if (result.Verdict == checkers.Invalid) != c.isFound {
			t.Errorf("%s: the verdict is %s: %s", name, result.Verdict, result.Summary)
		}
		if c.isFound && (len(e.Silent) != 1 || !strings.Contains(result.Summary, "the limit is 48 terms")) {
			t.Errorf("%s: there are %d silences: %s", name, len(e.Silent), result.Summary)
		}
		if result, _ := judged(o, t, &QuorumServes{Bound: time.Minute}); result.Verdict == checkers.Invalid {
			t.Errorf("%s: the run is invalid without limits on elections: %s", name, result.Summary)
		}
	}
}

func TestEqualLogsLeaveALinkDelayLessToExplain(t *testing.T) {
	write := func(o *checktest.Outage, at float64, process int, ends histories.Type) {
		o.At(at, histories.Event{Process: process, Type: histories.Invoke, F: "write", Node: "n1"})
		o.At(at+0.1, histories.Event{Process: process, Type: ends, F: "write", Node: "n1"})
	}
	for name, c := range map[string]struct {
		happens func(*checktest.Outage)
		isFound bool
	}{
		"both nodes have the last write": {happens: func(*checktest.Outage) {}, isFound: true},
		"a later write has no answer":    {happens: func(o *checktest.Outage) { write(o, 3.5, 2, histories.Info) }},
		"a later term had a leader":      {happens: func(o *checktest.Outage) { says(o, 4.6, "n2", "leader", 3) }},
		"a write finds no leader":        {happens: func(o *checktest.Outage) { write(o, 6, 2, histories.Info) }, isFound: true},
	} {
		o := afterFailover()
		says(o, 2.5, "n1", "leader", 2)
		says(o, 2.5, "n3", "", 0)
		write(o, 3, 1, histories.OK)
		o.Injects(4, 2, "kill", "", "n1", "n2")
		o.Phase(4.5, 2, histories.Healed, "kill", "", "n1", "n2")
		campaign(o, 5, 4, 60, "n1", "n2")
		c.happens(o)
		result, _ := judged(o, t, &QuorumServes{Bound: time.Minute, Elections: &Elections{LinkDelay: 11 * time.Millisecond}})
		if (result.Verdict == checkers.Invalid) != c.isFound {
			t.Errorf("%s: the verdict is %s: %s", name, result.Verdict, result.Summary)
		}
	}
}

func TestAQuorumWithoutALeaderMustBeginATerm(t *testing.T) {
	asks := func(o *checktest.Outage) { o.Clients(3, 20) }
	for name, c := range map[string]struct {
		happens func(*checktest.Outage)
		isFound bool
	}{
		"nothing happens":         {happens: asks, isFound: true},
		"nobody asks":             {happens: func(*checktest.Outage) {}},
		"the limit is not over":   {happens: func(o *checktest.Outage) { o.Clients(3, 12) }},
		"reads need no leader":    {happens: func(o *checktest.Outage) { o.Clients(3, 20, "n1", "n2") }},
		"a term begins meanwhile": {happens: func(o *checktest.Outage) { asks(o); campaign(o, 11.5, 2, 1, "n1") }},
		"a node leads":            {happens: func(o *checktest.Outage) { asks(o); says(o, 2.5, "n1", "leader", 2) }},
		"a node reports no term":  {happens: func(o *checktest.Outage) { asks(o); says(o, 2.5, "n1", "follower", 0) }},
		"a node is still starting": {happens: func(o *checktest.Outage) {
			asks(o)
			o.Injects(2.2, 2, "kill", "", "n1")
			o.Phase(2.4, 2, histories.Heal, "kill", "", "n1")
			says(o, 2.5, "n1", "follower", 1)
		}},
	} {
		o := afterFailover()
		c.happens(o)
		result, _ := judged(o, t, &QuorumServes{Bound: time.Minute, Elections: &Elections{Limit: 10 * time.Second}})
		if (result.Verdict == checkers.Invalid) != c.isFound {
			t.Errorf("%s: the verdict is %s: %s", name, result.Verdict, result.Summary)
		}
	}
}

func TestAnOverloadedMachineLeavesWastedTermsUndecided(t *testing.T) {
	for bound, want := range map[time.Duration]checkers.Verdict{time.Minute: checkers.Unknown, 10 * time.Second: checkers.Invalid} {
		o := afterFailover()
		o.Clients(3, 22)
		campaign(o, 3, 2, 60, "n1", "n2")
		o.At(23, histories.Event{Process: histories.Observer, Type: histories.Info, F: histories.Overloaded})
		result, _ := judged(o, t, &QuorumServes{Bound: bound, Elections: new(Elections)})
		run := &checkers.Run{Nodes: o.Nodes, History: o.Events, Faults: checktest.Effects}
		if got := excuses.ApplyExcuses(run, result); got.Verdict != want {
			t.Errorf("with the bound %s the verdict is %s, want %s: %s", bound, got.Verdict, want, got.Summary)
		}
	}
}

// model is a bare majority of a correct Raft. Its times are in milliseconds.
type model struct {
	// The first eligible of the nodes have the newest log, and the others share an older one.
	nodes, eligible int
	// A timeout is between shortest and shortest+spread. If tick is not 0, it ends at a tick of its node.
	shortest, spread, tick float64
	delay                  float64
	// resetsAtNewTerm is true if every new term restarts the timer, and not only a granted vote.
	resetsAtNewTerm bool
}

// voteRequest is a message in flight.
type voteRequest struct {
	arrives        float64
	from, to, term int
}

// elect plays one election in which all timers start together. It returns the terms without a leader, and the time.
func (m model) elect(random *rand.Rand) (wasted int, took float64) {
	terms, votes := make([]int, m.nodes), make([]int, m.nodes)
	deadlines, phases := make([]float64, m.nodes), make([]float64, m.nodes)
	restart := func(node int, now float64) {
		deadlines[node] = now + m.shortest + random.Float64()*m.spread
		if m.tick > 0 {
			deadlines[node] = phases[node] + m.tick*math.Floor((now-phases[node])/m.tick+1e-9) +
				m.shortest + m.tick*math.Floor(random.Float64()*m.spread/m.tick)
		}
	}
	isAligned := random.IntN(2) == 0
	for node := range m.nodes {
		if !isAligned {
			phases[node] = random.Float64() * m.tick
		}
		restart(node, 0)
	}
	var flying []voteRequest
	for {
		now := slices.Min(deadlines)
		if len(flying) == 0 || now < flying[0].arrives {
			candidate := slices.Index(deadlines, now)
			terms[candidate]++
			restart(candidate, now)
			votes[candidate] = 1
			for to := range m.nodes {
				if to != candidate {
					flying = append(flying, voteRequest{now + m.delay, candidate, to, terms[candidate]})
				}
			}
			continue
		}
		r := flying[0]
		flying = flying[1:]
		if r.term <= terms[r.to] {
			continue // The node has voted in that term, or has left it.
		}
		terms[r.to] = r.term
		isGranted := r.from < m.eligible || r.to >= m.eligible
		if isGranted || m.resetsAtNewTerm {
			restart(r.to, r.arrives)
		}
		if isGranted && r.term == terms[r.from] {
			votes[r.from]++
			if votes[r.from] == m.nodes {
				return r.term - 1, r.arrives
			}
		}
	}
}

// No test can play the hundred million elections in which the limit is exceeded once. But the chance falls by the same
// factor with each term, so a quarter of the limit may be reached with the fourth root of that chance, and half of it
// with the square root.
func TestACorrectRaftSeldomComesNearTheLimitOfTerms(t *testing.T) {
	const elections = 5000
	for name, m := range map[string]model{
		"the paper's timeouts":           {shortest: 150, spread: 150, delay: 1},
		"the longest link delay":         {shortest: 300, spread: 300, delay: 12},
		"a narrow range":                 {shortest: 300, spread: 32, delay: 3},
		"a narrow range, a longer delay": {shortest: 300, spread: 32, delay: 12},
		"ten ticks":                      {shortest: 1000, spread: 1000, tick: 100, delay: 8},
		"three ticks":                    {shortest: 300, spread: 300, tick: 100, delay: 3},
	} {
		for _, size := range [][2]int{{2, 1}, {2, 2}, {3, 1}, {3, 3}, {4, 1}} {
			m.nodes, m.eligible = size[0], size[1]
			for _, m.resetsAtNewTerm = range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%d of %d/resets %t", name, m.eligible, m.nodes, m.resetsAtNewTerm), func(t *testing.T) {
					random := rand.New(rand.NewPCG(1, 2))
					wasted := make([]int, elections)
					var terms, total float64
					for i := range wasted {
						var took float64
						wasted[i], took = m.elect(random)
						terms += float64(wasted[i] + 1)
						total += took
					}
					const ms = float64(time.Millisecond)
					limit := termLimit(m.nodes, m.eligible, time.Duration(m.delay*ms), time.Duration(total/terms*ms))
					for _, part := range []float64{0.25, 0.5} {
						reached := len(lists.Filter(wasted, func(w int) bool { return float64(w) >= part*float64(limit) }))
						allowed := elections * math.Pow(chancePerElection, part)
						// The count is random itself, so it may exceed its mean by three standard deviations.
						if float64(reached) > allowed+3*math.Sqrt(allowed) {
							t.Errorf("%d elections reached %g of the limit %d, want about %.0f at most", reached, part, limit, allowed)
						}
					}
					t.Logf("the limit is %d, and the longest election wasted %d terms", limit, slices.Max(wasted))
				})
			}
		}
	}
}

func TestTheLimitsOfTermsAreThoseOfTheDerivation(t *testing.T) {
	for _, c := range []struct{ running, eligible, want int }{{1, 1, 36}, {2, 1, 48}, {3, 2, 45}, {3, 1, 99}} {
		if got := termLimit(c.running, c.eligible, 0, time.Second); got != c.want {
			t.Errorf("%d of %d nodes may win: the limit is %d, want %d", c.eligible, c.running, got, c.want)
		}
	}
}
