package launch

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/run/checks/followers"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/systems"
)

// puts is a system whose reads find nothing, and whose writes call a function.
type puts struct {
	systems.System
	systems.KV
	put func(ctx context.Context) error
}

func (p puts) Open(clusters.Cluster, string) (systems.KV, error) { return p, nil }

func (p puts) Close() error { return nil }

func (p puts) Put(ctx context.Context, _ string, _ int64) (histories.Reply, error) {
	return histories.Reply{}, p.put(ctx)
}

func (puts) Get(context.Context, string) (histories.Reply, error) { return histories.Reply{}, nil }

// newStarter returns a starter with the plan of the fake cluster, but another system.
func newStarter(system probe.System) *Starter {
	config := probetest.New().Env.Config
	config.System = system
	env := probe.NewEnv(config)
	return New(&followers.Check{Env: env, Members: members.New(env)})
}

// started is a [Launcher] of nodes that already run.
type started struct{ log []string }

func (started) Launch(context.Context, string) error { return nil }

func (s started) LastLines(context.Context, string) ([]string, error) { return s.log, nil }

func TestANodeThatIsNotReadyIsReportedWithItsLastError(t *testing.T) {
	hang := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	for name, c := range map[string]struct {
		answers func(tried int) error // nil: none
		want    string
	}{
		"it answered until the last try": {func(tried int) error {
			if tried < 3 {
				return errors.New("500 no quorum")
			}
			return nil
		}, "n1 does not serve requests: 500 no quorum (context deadline exceeded)"},
		"it never answered": {func(int) error { return nil }, "n1 does not serve requests: no answer within 1s (context deadline exceeded)"},
	} {
		synctest.Test(t, func(t *testing.T) {
			tried := 0
			r := newStarter(probe.System{Adapter: puts{put: func(ctx context.Context) error {
				tried++
				if err := c.answers(tried); err != nil {
					return err
				}
				return hang(ctx)
			}}})
			ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
			defer cancel()
			err := r.Serves(ctx, "n1")
			if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

// A follower that refuses requests is ready once another node serves them, unless it serves them a little later.
func TestAFollowerMayRefuse(t *testing.T) {
	const refusalGrace = time.Second
	refuses := &histories.NotLeader{Answer: "503"}
	for name, c := range map[string]struct {
		served bool
		until  time.Duration // when it serves after all
		want   time.Duration // duration; 0: never
	}{
		"while another node serves": {true, time.Hour, refusalGrace},
		"while no node serves":      {false, time.Hour, 0},
		"for a moment":              {true, refusalGrace / 2, refusalGrace / 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			r := newStarter(probe.System{Adapter: puts{put: func(context.Context) error {
				if time.Since(began) >= c.until {
					return nil
				}
				return refuses
			}}})
			if c.served {
				r.Answers.NoteReady(t.Context(), "n2", nil, nil)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			err := r.Serves(ctx, "n1")
			if took := time.Since(began); (err == nil) != (c.want > 0) || c.want > 0 && (took < c.want || took > c.want+2*maxPause) {
				t.Errorf("%s: after %v: %v", name, took, err)
			}
		})
	}
}

func TestAClusterInWhichAllNodesRefuseServesOnlyAfterItsElection(t *testing.T) {
	const limit = 10 * time.Second
	for _, election := range []time.Duration{0, 3500 * time.Millisecond, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			var hasLeader atomic.Bool
			r := newStarter(probe.System{Adapter: puts{put: func(context.Context) error {
				if time.Since(began) >= election && !hasLeader.Swap(true) {
					return nil
				}
				return &histories.NotLeader{Answer: "503"}
			}}})
			r.Answers.NoteReady(t.Context(), "n2", nil, nil) // It has served before the fault.
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			node, err := r.AllServe(ctx)
			took := time.Since(began)
			if election > limit {
				if node != "n1" || !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("without a leader: node %q, error %v", node, err)
				}
				return
			}
			// The followers are awaited together, so their refusals cost one second, however many they are.
			if err != nil || took < election || took > election+1200*time.Millisecond {
				t.Errorf("with an election of %s: after %s: %v", election, took, err)
			}
		})
	}
}

func TestTheErrorOfTheLeaderIsQuotedInsteadOfARedirect(t *testing.T) {
	redirect := &histories.NotLeader{Answer: "307"}
	s := newStarter(probe.System{})
	s.lastErrors.Store("n1", redirect)
	if err := s.insteadOfRedirect(redirect); err != error(redirect) {
		t.Errorf("with redirects only: %v", err)
	}
	s.lastErrors.Store("n2", errors.New("the answer has no val"))
	if err := s.insteadOfRedirect(redirect); !strings.Contains(err.Error(), "n2 does not serve requests: the answer has no val") {
		t.Errorf("with an error of the leader: %v", err)
	}
}

func TestAClusterThatDoesNotServeIsReportedWithTheLogOfANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		readOnly := puts{put: func(context.Context) error { return answers.Error{Text: "500 no"} }}
		err := newStarter(probe.System{Adapter: readOnly}).Start(t.Context(), started{log: []string{"opening", "the disk is read-only"}})
		failed, ofNode := errors.AsType[*NodeError](err)
		if !ofNode || failed.Node == "" || !strings.HasSuffix(err.Error(), "\n    the disk is read-only") {
			t.Errorf("%v", err)
		}
	})
}

func TestNodesThatAnswerButElectNobodyAreReportedWithTheirRolesAndTerms(t *testing.T) {
	type statusAt func(node string, elapsed time.Duration) histories.Status // zero: the node does not answer
	campaigning := func(node string, elapsed time.Duration) histories.Status {
		if node == "n2" {
			return histories.Status{Role: "candidate", Term: uint64(elapsed / time.Second)}
		}
		return histories.Status{Role: "follower", Term: 1}
	}
	except := func(status histories.Status, from time.Duration, nodes ...string) statusAt {
		return func(node string, elapsed time.Duration) histories.Status {
			if slices.Contains(nodes, node) && elapsed >= from {
				return status
			}
			return campaigning(node, elapsed)
		}
	}
	groups := func(second string) statusAt {
		return func(string, time.Duration) histories.Status {
			return histories.Status{Groups: &[]histories.GroupStatus{
				{Group: "1", Role: "candidate", Term: 4},
				{Group: "2", Role: second, Term: 2},
			}}
		}
	}
	refusal := &histories.NotLeader{Answer: "503"}
	for name, c := range map[string]struct {
		status statusAt // nil: the system has none
		answer error
		want   string // empty: a node is blamed
	}{
		"nobody wins": {campaigning, refusal,
			"n1 is a follower in term 1, n2 is a candidate in term 23 (up from 20 within 3s), n3 is a follower in term 1"},
		"a majority answers":     {except(histories.Status{}, 0, "n3"), refusal, "n3 reports no role"},
		"a minority answers":     {except(histories.Status{}, 0, "n1", "n3"), refusal, ""},
		"a node leads at last":   {except(histories.Status{Role: "leader"}, 22*time.Second, "n3"), refusal, ""},
		"a node knows a leader":  {except(histories.Status{Role: "follower", Leader: "n2"}, 0, "n3"), refusal, ""},
		"no group has a leader":  {groups("follower"), refusal, "n1 is a candidate in term 4"},
		"one group has a leader": {groups("leader"), refusal, ""},
		"all refuse":             {nil, refusal, "every node says that it does not lead"},
		"all name a leader":      {nil, &histories.NotLeader{Leader: "n2"}, ""},
		"all know no leader":     {nil, errors.New("500 no leader is known"), "every node says that it does not lead"},
		"all fail":               {nil, errors.New("500"), ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			system := probe.System{Adapter: puts{put: func(context.Context) error { return c.answer }}}
			if c.status != nil {
				system.Can.Status = func(_ context.Context, _ clusters.Cluster, node string) (histories.Status, error) {
					status := c.status(node, time.Since(began))
					if status == (histories.Status{}) {
						return status, errors.New("connection refused")
					}
					return status, nil
				}
			}
			err := newStarter(system).Start(t.Context(), started{log: []string{"no quorum"}})
			failed, ofNode := errors.AsType[*NodeError](err)
			if !ofNode || failed.Leaderless != (c.want != "") || !strings.Contains(err.Error(), c.want) ||
				!strings.HasSuffix(err.Error(), "\n    no quorum") {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

func TestNodesThatElectNobodyWhileTheyGetRequestsAreLeaderless(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Pointer[time.Time]
		system := probe.System{Adapter: puts{put: func(context.Context) error {
			asked.Store(new(time.Now()))
			return errors.New("no leader is known")
		}}}
		system.Can.Status = func(context.Context, clusters.Cluster, string) (histories.Status, error) {
			if time.Since(*asked.Load()) > time.Second {
				return histories.Status{Role: "follower", Leader: "n1"}, nil
			}
			return histories.Status{Role: "follower"}, nil
		}
		err := newStarter(system).Start(t.Context(), started{})
		failed, ofNode := errors.AsType[*NodeError](err)
		if !ofNode || !failed.Leaderless || !strings.Contains(err.Error(), "once the requests had stopped") {
			t.Errorf("got %v", err)
		}
	})
}

func TestASetupHasFailedOnlyIfAllNodesExitAlike(t *testing.T) {
	for name, c := range map[string]struct {
		causes []string // a second apart
		want   bool
	}{
		"the same words":   {[]string{"panic: n1 has 0 peers", "panic: n2 has 0 peers", "panic: n3 has 0 peers"}, true},
		"another crash":    {[]string{"panic: no peers", "panic: no peers", "panic: two leaders"}, false},
		"one node runs on": {[]string{"panic: no peers", "panic: no peers"}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var exits EarlyExits
			for range 3 {
				exits.noteLaunch()
			}
			for i, cause := range c.causes {
				time.AfterFunc(time.Duration(i)*time.Second, func() { exits.Add("exit status 2", cause) })
			}
			if got := exits.AwaitAlike(t.Context(), clock.Goroutines{Origin: time.Now()}); got != c.want {
				t.Errorf("%s: %t", name, got)
			}
		})
	}
}

func TestANodeWithoutACopyOfTheDataNeedNotVote(t *testing.T) {
	for copies, forms := range map[int]bool{0: false, 3: true, 5: false} {
		r := newStarter(probetest.New().Env.System)
		r.Nodes = append(r.Nodes, "n4")
		r.Can.Membership = askingN1{r.Can.Membership}
		r.Copies = copies
		if complete, err := r.listVoters(t.Context()); complete != forms {
			t.Errorf("%d copies: %t, %v", copies, complete, err)
		}
	}
}

// askingN1 lets every node answer with the list of n1.
type askingN1 struct{ systems.Membership }

func (a askingN1) Members(ctx context.Context, hosts clusters.Cluster, _ string) ([]clusters.Member, error) {
	return a.Membership.Members(ctx, hosts, "n1")
}

func TestLeadersAreBriefOnlyIfALogHasSeveralElections(t *testing.T) {
	for want, log := range map[bool][]string{
		true:  {"n1 is the leader of term 1", "became leader at term 3", "entering leader state"},
		false: {"n1 is the leader of term 1", "n1 is not the leader of term 2", "failed to become leader", "2 cannot become leader"},
	} {
		synctest.Test(t, func(t *testing.T) {
			system := probe.System{Adapter: puts{put: func(context.Context) error { return errors.New("no leader") }}}
			err := newStarter(system).Start(t.Context(), started{log: log})
			if failed, ofNode := errors.AsType[*NodeError](err); !ofNode || failed.BriefLeaders != want {
				t.Errorf("%q: %v", log, err)
			}
		})
	}
}

func TestAFailedStartShowsTheProcessWithoutItsSecrets(t *testing.T) {
	processOf := func(node string) clusters.Process {
		return clusters.Process{Argv: []string{"db", node, "--password", "a b"}, Env: []string{"PEERS=n1", "API_TOKEN=c 'd"}}
	}
	err := newStarter(probe.System{Adapter: puts{}}).WithCommandLine(ExitedAtStart("n2", "status 2", "", nil), processOf)
	want := "line of n2 was: db n2 --password REDACTED;\nthe environment of n2 was: PEERS=n1 API_TOKEN=REDACTED"
	if !strings.HasSuffix(err.Error(), want) {
		t.Error(err)
	}
}

func TestAStatusWithoutTheFieldForTheRoleIsNamed(t *testing.T) {
	for want, missing := range map[string]error{"no field role": errors.New("no field role"), "no node leads": nil} {
		synctest.Test(t, func(t *testing.T) {
			system := probe.System{Adapter: puts{put: func(context.Context) error { return errors.New("500") }}}
			system.Can.Status = func(ctx context.Context, _ clusters.Cluster, _ string) (histories.Status, error) {
				if watcher := attached.To(ctx).OnStatus; watcher != nil {
					watcher(missing)
				}
				return histories.Status{Role: "follower"}, nil
			}
			if err := newStarter(system).Start(t.Context(), started{}); err == nil || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("want %q: %v", want, err)
			}
		})
	}
}
