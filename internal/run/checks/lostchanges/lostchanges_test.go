package lostchanges

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/internal/workloads/application"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// begin returns the check, whose clients run the workload of the case.
func begin(c *probetest.Cluster) *Check {
	check := &Check{Env: c.Env, Members: members.New(c.Env)}
	workload := c.Env.Workload
	c.Env.Concurrency = 3
	c.UseRegisters(1, check.Registers.Observe)
	c.Env.Workload = workload
	c.Env.Loop.Generator = load.Paced(&plans.Plan{Rate: 20}, workload.NewGenerator(1, 3))
	c.Checkers = workload.Checkers(checkers.Limits{})
	return check
}

// conclude runs the control on a second cluster, as the harness does, and adds the checkers.
func conclude(ctx context.Context, c *probetest.Cluster) {
	events := c.History.Events()
	control := probetest.New()
	b, _ := boards.LoadAndDelete(c)
	install(control, b.(*board).traits, true)
	defer boards.Delete(control)
	control.Env.Questions = lists.Filter(aside.In(events), func(o aside.Observation) bool { return o.Question != "" })
	if len(control.Env.Questions) > 0 {
		check := begin(control)
		check.Prepare(ctx)
		check.Answer(ctx)
	}
	c.Controls = aside.AnswersIn(control.History.Events(), control.Env.Questions)
	c.Checkers = append(c.Checkers, pairs.CheckersOfSuspects(events, c.Controls)...)
	for _, e := range pairs.Events(events, pairs.Remark, pairs.Caveat, pairs.Alone) {
		c.Env.Note("%s", e.Error)
	}
}

// runWorkload lets the clients work from the second 10 to the second 20.
func runWorkload(ctx context.Context, c *probetest.Cluster) {
	check := begin(c)
	check.Prepare(ctx)
	check.RecordPairs()
	c.Env.Sleep(ctx, 10*time.Second-c.Env.Clock.Now())
	working, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	_, err := c.Env.Loop.Start(working).Await(ctx)
	c.Env.NoteError(ctx, "the test failed", errors.Join(err, c.Env.Requests.DemandWrite(ctx, c.Env.Nodes, 0)))
	check.Run(ctx)
	conclude(ctx, c)
}

const lost = "invalid .*lost.*the write is the change post"

func TestALostChangeIsAViolation(t *testing.T) {
	probetest.Test(t, runWorkload, map[string]probetest.Case{
		"all nodes lose changes":              with(lost, loses),
		"the change needs earlier ones":       with(lost+".*after create and open", needsOpen, loses),
		"only a few keys exist":               with(lost, fixedKeys, loses),
		"values also expire, but later":       with(lost, expiring(time.Minute), loses),
		"values are also evicted, but later":  with(lost, keepingLatest(400), loses),
		"a missing key is an error":           with(lost, absenceIsError, loses),
		"followers reject with 200":           with("invalid", followersSay200, loses),
		"a named pair under a clock fault":    with(lost, named, clockChanges, loses),
		"a named pair expires":                with(lost, named, expiring(8*time.Second)),
		"a named pair gets its ID back":       with(lost, named, echoing(`{"id":%q,"exists":%t}`), loses),
		"a fresh read lags":                   with("invalid .*returned", fresh, lags),
		"a fresh read of one node freezes":    with("invalid .*n3", fresh, n3Freezes),
		"a restart loses everything":          with(lost, restarts, failsOver, losesOld),
		"a loss within the stated count":      with(lost, retaining(declared.Retention{Count: 150}), keepingLatest(150), loses),
		"fewer values than stated":            with(lost, retaining(declared.Retention{Count: 60}), keepingLatest(50)),
		"a shorter life than stated":          with(lost, retaining(declared.Retention{Time: 8 * time.Second}), expiring(6*time.Second)),
		"an election keeps fewer than stated": with(lost, restarts, failsOver, retaining(declared.Retention{Count: 40}), pruning),
		"an election keeps less time than stated": with(lost, restarts, failsOver,
			retaining(declared.Retention{Time: 4 * time.Second}), pruning),
		"a sweep is early, and the test is long over": with(lost, retaining(declared.Retention{Time: 4 * time.Second}),
			hiding(func(c *call, e entry, _ int) bool {
				return c.now-e.written > 2*time.Second && (e.written < 15*time.Second || e.written > 20*time.Second)
			}), hooked(func(_ *board, c *call) bool {
				return c.name == "post" && c.now > 15*time.Second && c.now < 20*time.Second && c.say(409, "", new(histories.Refusal))
			})),
		"eviction begins after a fault":    with(lost, restarts, failsOver, afterFault(keepingLatest(100))),
		"eviction is faster after a fault": with(lost, restarts, failsOver, keepingLatest(150), afterFault(keepingLatest(50))),
		"expiry is faster after a fault":   with(lost, restarts, failsOver, expiring(time.Minute), afterFault(expiring(4*time.Second))),
		"reads freeze after a fault":       with(lost, afterFault(firstPage)),
		"a named pair drops all later changes": with(lost, named, hooked(func(_ *board, c *call) bool {
			return c.name == "post" && c.now > 15*time.Second && c.say(200, "done", nil)
		})),
		"one node loses changes": with("invalid .*n3", afterFault(hiding(func(c *call, e entry, _ int) bool {
			return c.node == "n3" && e.written/(3*time.Second) == 5
		}))),
		"each node evicts other values": with("invalid", hiding(func(c *call, e entry, newer int) bool {
			return newer > 30 && (e.value+int64(c.node[1]))%3 == 0
		})),
		"each leader has evicted other values": with("invalid", failsOver, func(b *board) {
			hiding(func(_ *call, e entry, newer int) bool { return newer > 30 && (e.value+int64(b.Leader[1]))%3 == 0 })(b)
		}),
	})
}

func TestAChangeMayTakeEffectOnlyAsOftenAsItsAnswersAllow(t *testing.T) {
	const doubled = "invalid .*2 times, but only 1 request"
	likeFollower := hooked(func(b *board, c *call) bool {
		isDenied := c.name == "post" && (c.node != "n1" || c.isInFault && b.perform(c))
		return isDenied && c.say(421, "not the leader", &histories.NotLeader{})
	})
	probetest.Test(t, runWorkload, map[string]probetest.Case{
		"a sum":                          with("valid .*showed [1-9]", summing),
		"a sum has a value twice":        with(doubled, twice, summing),
		"a named list has a value twice": with(doubled, named, twice),
		"another list has a value twice": with("unknown .*appear twice.*`shown-by: list`", twice),
		"the file's own rule denies it":  with("invalid .*fail", named, denying(false)),
		"409 after the effect":           with("valid .*although it is rejected", named, denying(true)),
		"a follower's answer, but no effect": with("valid .*showed [1-9]", hooked(func(_ *board, c *call) bool {
			return c.name == "post" && c.node != "n1" && c.say(421, "not the leader", &histories.NotLeader{})
		})),
		"a follower's answer after the effect": with("unknown .*although it is rejected.*`answers`", likeFollower),
	})
}

func TestAHabitIsSetAsideIfTheControlShowsIt(t *testing.T) {
	const vanish = "valid .*values of the change post vanish from the read list, also without faults"
	probetest.Test(t, runWorkload, map[string]probetest.Case{
		"no habit":      with(`valid the healed cluster showed [1-9]\d+ of [^;]*1 pair: the read list shows the change post$`),
		"values expire": with(vanish, restarts, failsOver, expiring(8*time.Second)),
		"followers of expiring values lag": with(vanish, hiding(func(c *call, e entry, _ int) bool {
			return c.now-e.written > 2*time.Second || c.node != "n1" && c.now-e.written < 100*time.Millisecond
		})),
		"a slow node still has expired values": with(vanish, expiring(8*time.Second), afterFault(func(b *board) {
			expires := b.hides
			b.hides = func(c *call, i int) bool {
				if c.node == "n3" && c.now > 15*time.Second && c.now < 25*time.Second {
					return b.entries[i].written > 5*time.Second
				}
				return expires(c, i)
			}
		})),
		"a fresh read of expiring values":  with(vanish, fresh, expiring(2*time.Second)),
		"a clock fault lets values expire": with(vanish, clockChanges, loses, expiring(50*time.Second)),
		"only the latest are shown":        with(vanish, restarts, failsOver, keepingLatest(100)),
		"only the first are shown":         with("valid .*stop appearing in the read list, also without faults", firstPage),
		"the board becomes full":           with("valid .*stops succeeding, also without faults", quota),
		"a read renews a value": with(vanish, hiding(func(c *call, e entry, _ int) bool {
			return c.now-e.asked > 7*time.Second
		})),
		"all values expire together": with(vanish, restarts, failsOver, hiding(func(c *call, e entry, _ int) bool {
			return c.now/(18*time.Second) != e.written/(18*time.Second)
		})),
		"all nodes evict the same values in no order": with(vanish, failsOver, hiding(func(_ *call, e entry, newer int) bool {
			return newer > 20+int(e.value*7919%101)
		})),
		"a full board answers in its own way": with("valid .*unusual success, also without faults",
			hooked(func(b *board, c *call) bool {
				return c.name == "post" && len(b.entries) > 50 && c.say(200, "skipped", nil)
			})),
	})
}

func TestAFactOrAStatementSetsAnObservationAside(t *testing.T) {
	const late, outside = "valid .*appear late", "valid .*outside its `retention`"
	probetest.Test(t, runWorkload, map[string]probetest.Case{
		"a clock fault without a loss": with("valid .*showed [1-9]", clockChanges),
		"a read lags":                  with("valid .*gives stale answers", lags),
		"a node may lag for ever":      with("valid .*do not reach every node", mayLag, n3Freezes),
		"a change fails with 200":      with("valid .*reports errors with", inFault("post", 200, `{"error":"lost"}`)),
		"an unusual success takes effect later": with("valid .*only some time after an unusual success",
			hooked(func(b *board, c *call) bool {
				return c.isInFault && c.name == "post" && b.perform(c) && c.say(200, "version 0", nil)
			}), hiding(func(c *call, e entry, _ int) bool { return c.isInFault && e.written > 15*time.Second })),
		"a change mentions an error":  with("valid .*mentions errors with", inFault("post", 200, "timeout")),
		"a named change gets 202":     with("valid .*status 202", named, inFault("post", 202, "done")),
		"a fresh read fails with 200": with("valid", fresh, inFault("list", 200, `{"error":"no leader"}`)),
		"a fresh read fails with 409": with("valid", fresh, inFault("list", 409, "")),
		"followers reject with 200":   with("valid .*showed [1-9]", fresh, followersSay200),
		"a read repeats its ID":       with("valid .*showed [1-9]", named, echoing(`{"id":%q,"exists":%t}`)),
		"the stated count":            with(outside, retaining(declared.Retention{Count: 50}), keepingLatest(50)),
		"the stated time":             with(outside, named, retaining(declared.Retention{Time: 4 * time.Second}), expiring(4*time.Second)),
		"reads fail just before the stated time": with(outside, retaining(declared.Retention{Time: 4 * time.Second}),
			expiring(4*time.Second), hooked(func(_ *board, c *call) bool {
				isSlow := c.name == "list" && strings.HasPrefix(c.key, "k2") && c.now > 20*time.Second && c.now < 21*time.Second
				return isSlow && c.say(503, "", answers.Error{Text: "busy"})
			})),
		"the stated count at elections": with(outside, restarts, failsOver, retaining(declared.Retention{Count: 30}), pruning),
		"the stated time at elections": with(outside, restarts, failsOver, retaining(declared.Retention{Time: 4 * time.Second}),
			expiring(4*time.Second)),
		"a retry publishes values late": with(late, hiding(func(c *call, e entry, _ int) bool {
			return e.written/time.Second == 15 && c.now < 45*time.Second
		})),
		"an index is rebuilt after a fault": with(late, hiding(func(c *call, e entry, _ int) bool {
			return e.written < 15*time.Second && c.now > 15*time.Second && c.now < 35*time.Second
		})),
	})
}

func TestAGuessMakesTheRunUnknownAndNamesTheLineThatSettlesIt(t *testing.T) {
	const oldest = "unknown .*exactly the oldest.*`retention: "
	probetest.Test(t, runWorkload, map[string]probetest.Case{
		"a clock fault": with("unknown .*changed a clock.*`shown-by: list`", clockChanges, loses),
		"a clock fault and a stated time": with("unknown .*changed a clock[^;]*before the time of its `retention`", named,
			clockChanges, retaining(declared.Retention{Time: time.Minute}), loses),
		"a cleanup at each election":        with(oldest, restarts, failsOver, pruning),
		"the oldest vanish without restart": with(oldest, failsOver, losesOld),
		"the old leader cleans up late": with(oldest, restarts, failsOver, losesOld, func(b *board) {
			hiding(func(c *call, _ entry, newer int) bool { return b.Leader != "n1" && c.node != "n1" && newer > 30 })(b)
		}),
		"the control cannot elect":           with(oldest, restarts, losesOld),
		"an unusual success is lost":         with("unknown .*unusual answer: version 0.*`shown-by: list`", inFault("post", 200, "version 0")),
		"a fresh read has an unusual answer": with("unknown .*unusual answer.*`means: not-found`", fresh, inFault("list", 200, "{}")),
		"a node never catches up":            with("unknown .*n3 showed no new value.*`fresh: true`", n3Freezes),
		"a fault makes the board full":       with("unknown .*stops succeeding.*did not happen without faults", afterFault(quota)),
		"posts stay only in another read": with("unknown .*another read still shows", func(b *board) {
			b.others = append(b.others, declared.Request{Name: "ledger", IsRead: true})
		}, afterFault(hiding(func(c *call, e entry, _ int) bool { return c.name == "list" && e.written/time.Second == 15 }))),
	})
}

func TestWithoutAPairTheVerdictSaysWhatToAdd(t *testing.T) {
	const none = "unknown lost changes would not be noticed: add a read"
	probetest.Test(t, runWorkload, map[string]probetest.Case{
		"the file rules it out":      with(none, loses, func(b *board) { b.post.ShownBy = declared.NoRead }),
		"the field is ignored":       with(none, loses, func(b *board) { b.list.Ignore = []string{"posts"} }),
		"the read consumes":          with(none+".*twice", hiding(func(_ *call, e entry, _ int) bool { return e.reads > 0 })),
		"the read always has the ID": with(none+".*never written", loses, echoing(`{"id":%[1]q}`)),
		"five are shown":             with(none+".*at the same time", hiding(func(_ *call, _ entry, newer int) bool { return newer >= 5 })),
		"changes are only accepted": with(none+".*202", hooked(func(b *board, c *call) bool {
			return c.name == "post" && b.perform(c) && c.say(202, "", nil)
		})),
		"a named pair is wrong": with("unknown the change tag has `shown-by: list`", func(b *board) {
			b.others = append(b.others, declared.Request{Name: "tag", UsesValue: true, ShownBy: "list"})
		}),
	})
}

func TestALeaderWithoutFollowersMustNotAcknowledgeWhatItThenLoses(t *testing.T) {
	alone := func(text string) func(*board) {
		return hooked(func(_ *board, c *call) bool { return c.err != nil && c.name == "post" && c.say(200, text, nil) })
	}
	probetest.Test(t, func(ctx context.Context, c *probetest.Cluster) {
		check := begin(c)
		c.Checkers = nil
		c.Env.Workload = application.New(c.Env.Workload.(*pairs.Workload).Requests, 1)
		c.Env.Failovers = []string{faultspec.ProbePause, faultspec.ProbeKill}
		check.AtLoneLeader(ctx)
		conclude(ctx, c)
	}, map[string]probetest.Case{
		"it waits":                   with("nothing.*1 pair.*--workload pairs"),
		"it reports an error":        with("nothing", alone("timeout")),
		"it gives an unusual answer": with("unknown .*unusual answer: version 0", alone("version 0")),
		"values also expire":         with("invalid .*lost", expiring(20*time.Second), alone("done")),
		"it answers at once":         with("invalid .*lost.*while all other nodes were killed", alone("done")),
		"a clock was wrong before":   with("invalid .*lost", clockChanges, alone("done")),
		"no change has a value":      with("nothing.*would not be noticed", func(b *board) { b.post.UsesValue = false }),
	})
}
