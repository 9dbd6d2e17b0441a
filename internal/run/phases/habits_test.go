package phases

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/systems"
)

var (
	errSealed   = answers.Error{Text: "503 sealed", Unmatched: 503}
	errFollower = answers.Error{Text: "500 ask another node", Unmatched: 500}
	errRedirect = &histories.NotLeader{Leader: "n1", Answer: "307"}
)

// conduct is how the nodes of a [store] behave. n1 always leads, and n3 is killed once, at killAt.
type conduct struct {
	// follower is the answer of a healthy follower. If it is nil, followers serve.
	follower error
	killAt   time.Duration

	// These are the bugs. After its restart n3 only answers with stuck, or writes have no effect while it is down.
	stuck     error
	loseWrite bool

	// These are the harmless habits. A follower answers with starting for a while after its start and its restart, only
	// n1 votes for a while, or n3 stays a learner.
	slowStart, slowRestart time.Duration
	starting               error
	learners               time.Duration
	neverVotes             bool
}

// store is a system in memory, and the cluster that kills its node.
type store struct {
	*simulated.Cluster
	systems.Membership
	conduct
	began time.Time

	mu        sync.Mutex
	values    map[string]histories.Value
	down      bool
	restarted time.Time
	// voterless is true if the kill came before the nodes were voters, so that nothing is served any more.
	voterless bool
}

func (s *store) Members(context.Context, clusters.Cluster, string) ([]systems.Member, error) {
	promoted := time.Since(s.began) >= s.learners
	return []systems.Member{
		{Node: "n1", Voter: true}, {Node: "n2", Voter: promoted}, {Node: "n3", Voter: promoted && !s.neverVotes},
	}, nil
}

func (s *store) Heal(context.Context) (bool, error) { return true, nil }

func (s *store) Inject(ctx context.Context) (context.Context, func() error) {
	change := func(down bool, before, after histories.Phase) {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, phase := range []histories.Phase{before, after} {
			fault := &histories.Fault{ID: 1, Name: "kill", Phase: phase, Nodes: []string{"n3"}}
			s.RecordFault(histories.Event{Process: histories.Nemesis, Type: histories.Info, F: "kill", Fault: fault})
		}
		s.down = down
		s.restarted = time.Now()
		s.voterless = s.voterless || time.Since(s.began) < s.learners
	}
	time.AfterFunc(s.killAt, func() { change(true, histories.Inject, histories.TookEffect) })
	time.AfterFunc(s.killAt+time.Second, func() { change(false, histories.Heal, histories.Healed) })
	return ctx, func() error { return nil }
}

// serve calls do with the lock, or returns the error of the node.
func (s *store) serve(node string, do func()) (err error) {
	time.Sleep(time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	restarted := node == "n3" && !s.restarted.IsZero()
	switch {
	case s.voterless:
		err = errSealed
	case node == "n1":
	case node == "n3" && s.down:
		err = histories.ErrNotSent
	case restarted && s.stuck != nil:
		err = s.stuck
	case time.Since(s.began) < s.slowStart, restarted && time.Since(s.restarted) < s.slowRestart:
		err = s.starting
	default:
		err = s.follower
	}
	if err == nil {
		do()
	}
	return err
}

type storeClient struct {
	systems.KV
	store *store
	node  string
}

func (storeClient) Close() error { return nil }

func (c storeClient) Get(_ context.Context, key string) (reply histories.Reply, err error) {
	err = c.store.serve(c.node, func() { reply.Value = c.store.values[key] })
	return reply, err
}

func (c storeClient) Put(_ context.Context, key string, value int64) (histories.Reply, error) {
	return histories.Reply{}, c.store.serve(c.node, func() {
		if !c.store.loseWrite || !c.store.down {
			c.store.values[key] = histories.Int(value)
		}
	})
}

// judge takes a store through all phases. It returns an error if the start fails.
func (c conduct) judge(t *testing.T, seed uint64) (j *rundir.Judgement, err error) {
	t.Helper()
	workload, err := load.Workloads["register"](load.Options{Keys: 2, Swapless: true})
	if err != nil {
		t.Fatal(err)
	}
	var fake *probetest.Cluster
	synctest.Test(t, func(t *testing.T) {
		s := &store{conduct: c, began: time.Now(), values: make(map[string]histories.Value)}
		pace := &plans.Plan{Seed: seed, Rate: 60, TimeLimit: 9 * time.Second}
		fake = probetest.New()
		s.Cluster = fake.Cluster
		config := blindConfig(fake)
		config.System = probe.System{
			Adapter: simulated.Adapter(func(node string) systems.KV { return storeClient{store: s, node: node} }),
			Can:     systems.Capabilities{Membership: s}, Generator: load.Paced(pace, workload.NewGenerator(seed, 3)),
			Workload: workload,
		}
		config.Concurrency = 3
		config.End = pace.LatestEnd()
		r := New(config, s)
		if err = r.Starter.Start(t.Context(), fake); err != nil {
			return
		}
		fake.History.BeginAt(r.Env.Clock.Now())
		if err := r.Test(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
	run := &rundir.Run{
		Facts:   rundir.Facts{Nodes: fake.Env.Nodes, Ended: time.Now(), Planned: 1, LeaderUnreported: true},
		History: &histories.History{Events: fake.History.Events()},
	}
	return verdict.Judge(t.Context(), run, verdict.Options{
		Workload: workload.Checkers(checkers.Limits{}), QuorumServes: new(service.QuorumServes),
		RecoveryLimit: fake.Env.RecoveryLimit, MinOK: 10, HasSystemFile: true,
	}), err
}

func TestAHarmlessHabitChangesNoVerdict(t *testing.T) {
	for name, c := range map[string]struct {
		conduct
		want rundir.Status
	}{
		"followers forward":                      {conduct{}, rundir.StatusValid},
		"followers redirect":                     {conduct{follower: errRedirect}, rundir.StatusValid},
		"followers answer with errors":           {conduct{follower: errFollower}, rundir.StatusValid},
		"writes are lost":                        {conduct{loseWrite: true}, rundir.StatusInvalid},
		"n3 fails, but followers forward":        {conduct{stuck: errSealed}, rundir.StatusInvalid},
		"n3 fails, but followers redirect":       {conduct{follower: errRedirect, stuck: errSealed}, rundir.StatusInvalid},
		"n3 fails differently from the follower": {conduct{follower: errFollower, stuck: errSealed}, rundir.StatusUnknown},
		"n3 redirects, but followers forward":    {conduct{stuck: errRedirect, killAt: 7 * time.Second}, rundir.StatusInvalid},
	} {
		for seed := range uint64(6) {
			random := rand.New(rand.NewPCG(seed, uint64(len(name))))
			upTo := func(seconds int) time.Duration { return time.Duration(random.IntN(1000*seconds)) * time.Millisecond }
			drawn := c.conduct
			drawn.killAt = max(drawn.killAt, upTo(7))
			if seed > 0 { // the first one has no habit
				drawn.slowStart = upTo(5)
				drawn.slowRestart = upTo(4)
				drawn.learners = disturb.Pick(random, []time.Duration{0, 0, upTo(15)})
				starting := []error{errSealed, errSealed, histories.ErrNotSent}
				// Followers that first redirect, and then only fail, give the same history as those that have a bug.
				if !errors.Is(c.follower, errFollower) {
					starting = append(starting, new(histories.NotLeader))
				}
				drawn.starting = disturb.Pick(random, starting)
			}
			if j, err := drawn.judge(t, seed); err != nil || j.Status != c.want {
				t.Errorf("%s, seed %d, %#v: %s: %s, %v", name, seed, drawn, j.Verdict, j.Headline, err)
			}
		}
	}
}

func TestAClusterThatHasNotFormedIsNotTested(t *testing.T) {
	for says, c := range map[string]conduct{
		"not sent":           {follower: fmt.Errorf("%w: %w", histories.ErrNotSent, answers.Error{Text: "no way"})},
		"Connection refused": {follower: answers.Error{Text: "[Errno 111] Connection refused"}},
		"become a voter":     {learners: time.Hour},
	} {
		if _, err := c.judge(t, 1); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, want %q", err, says)
		}
	}
}

func TestAMinorityOfPermanentLearnersIsTestedWithACaveat(t *testing.T) {
	for loses, want := range map[bool]rundir.Status{false: rundir.StatusValid, true: rundir.StatusInvalid} {
		j, err := conduct{neverVotes: true, loseWrite: loses, killAt: time.Second}.judge(t, 1)
		if err != nil || j.Status != want || !strings.Contains(fmt.Sprint(j.Caveats), "learners: n3") {
			t.Errorf("%s: %s, %v; caveats %q", j.Verdict, j.Headline, err, j.Caveats)
		}
	}
}

func TestTheVerdictLineSaysThatFollowersWithErrorsWereSetAside(t *testing.T) {
	for follower, want := range map[error]bool{errFollower: true, errRedirect: false} {
		j, _ := conduct{follower: follower, killAt: time.Second}.judge(t, 1)
		isNamed := strings.Contains(j.Headline, "followers answer reads with an error")
		isNoted := strings.Contains(fmt.Sprint(j.Notes), "n2 and n3 served no final read")
		if j.Status != rundir.StatusValid || isNamed != want || isNoted != want {
			t.Errorf("%v: %s: %s, notes %q", follower, j.Verdict, j.Headline, j.Notes)
		}
	}
}
