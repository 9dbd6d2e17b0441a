package processes

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
)

const (
	node       = "n1"
	readyLimit = 20 * time.Second
)

// state is what the process of the fake host does.
type state struct {
	runs, paused bool
	hangs        bool // it does not serve until it is restarted
	dying        bool // its log has the beginning of a crash
	crashLoop    bool // it exits at each start
	failKill     bool // the next kill fails
	startTakes   time.Duration
	starts       int
	excusedBy    int
}

// fakeHost is a cluster of one node. Its agent answers from a state, so the tests run in virtual time.
type fakeHost struct {
	clusters.Cluster
	mu    sync.Mutex
	state state
}

func (*fakeHost) Kind() string                 { return "local" }
func (*fakeHost) Nodes() []string              { return []string{node} }
func (h *fakeHost) Host(string) clusters.Host  { return attached{host: h} }
func (*fakeHost) Listen(_, _ string) string    { return "127.0.0.1:1" }
func (*fakeHost) Dial(_, _, _ string) string   { return "127.0.0.1:1" }
func (*fakeHost) Links(string) []clusters.Link { return []clusters.Link{{From: node}} }

type attached struct {
	clusters.Host
	host *fakeHost
}

func (attached) Dir() string { return "/node" }

func (a attached) Attach(context.Context, []string) (io.ReadWriteCloser, error) {
	controller, own := net.Pipe()
	go func() {
		defer func() { _ = own.Close() }()
		for in, out := json.NewDecoder(own), json.NewEncoder(own); ; {
			var request struct {
				ID   uint64
				Do   string
				With struct{ Signal string }
			}
			if in.Decode(&request) != nil {
				return
			}
			reply := agent.Reply{ID: request.ID}
			a.host.change(func(s *state) { reply.Answer, _ = json.Marshal(s.answer(request.Do, request.With.Signal, &reply)) })
			if takes := a.host.now().startTakes; request.Do == "start" && takes > 0 { // pings are answered meanwhile
				time.AfterFunc(takes, func() { _ = json.NewEncoder(own).Encode(reply) })
				continue
			}
			if out.Encode(reply) != nil || request.Do == "bye" {
				return
			}
		}
	}()
	return controller, nil
}

func (s *state) answer(do, signal string, reply *agent.Reply) any {
	switch {
	case do == "hello":
		return agent.HelloReply{Version: agent.Version, Links: "proxy"}
	case do == "running" && s.runs:
		return agent.RunningReply{Pid: 7}
	case do == "dying":
		return agent.DyingReply{Dying: s.dying}
	case do == "start" && s.runs:
		reply.Error = "it runs already"
	case do == "start":
		s.runs, s.hangs, s.dying, s.starts = !s.crashLoop, false, false, s.starts+1
	case do != "signal":
	case !s.runs:
		reply.Error, reply.Gone = "it has ended", true
	case signal == "kill" && s.failKill:
		reply.Error, s.failKill = "it still runs", false
	default:
		s.runs, s.paused = signal != "kill", signal == "stop"
	}
	return struct{}{}
}

func (h *fakeHost) change(do func(*state)) state {
	h.mu.Lock()
	defer h.mu.Unlock()
	do(&h.state)
	return h.state
}

func (h *fakeHost) now() state { return h.change(func(*state) {}) }

func (h *fakeHost) ready(ctx context.Context, _ string) error {
	for s := h.now(); !s.runs || s.paused || s.hangs; s = h.now() {
		if !wait.Sleep(ctx, 10*time.Millisecond) {
			return ctx.Err()
		}
	}
	return nil
}

// withProcesses runs a test in virtual time, with one running process.
func withProcesses(t *testing.T, test func(t *testing.T, p *Processes, h *fakeHost)) {
	synctest.Test(t, func(t *testing.T) {
		h := &fakeHost{state: state{runs: true}}
		controller, err := control.Connect(t.Context(), h, control.Options{Run: "test", Argv: func(string) []string { return nil }})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = controller.Close(context.Background()) }()
		process := clusters.Process{Name: "db"}
		test(t, New(Config{
			Controller: controller, Nodes: h.Nodes(), Processes: map[string]clusters.Process{node: process},
			Ready: h.ready, ReadyLimit: readyLimit,
			Command:   func(context.Context, string) clusters.Process { return process },
			ExcusedBy: func(string) int { return h.now().excusedBy }, Removed: func(string) bool { return false },
			Started: func(string) {}, Ended: func(string) {},
		}), h)
	})
}

func succeeds(t *testing.T) func(string, error) {
	return func(_ string, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestAProcessStaysPausedUntilTheLastStepResumesIt(t *testing.T) {
	withProcesses(t, func(t *testing.T, p *Processes, h *fakeHost) {
		ctx, must := t.Context(), succeeds(t)
		must(p.Pause(ctx, node, 1))
		must(p.Pause(ctx, node, 2))
		if must(p.Resume(ctx, node, 1)); !h.now().paused {
			t.Error("step 1 has ended the pause of step 2")
		}
		if must(p.Resume(ctx, node, 2)); h.now().paused {
			t.Error("the process is still paused")
		}
	})
}

func TestAProcessStaysDownUntilTheLastStepRestoresIt(t *testing.T) {
	withProcesses(t, func(t *testing.T, p *Processes, h *fakeHost) {
		ctx, must := t.Context(), succeeds(t)
		must(p.End(ctx, node, 1, "kill"))
		must(p.EndTogether(ctx, node, 2, "kill"))
		if _, err := p.End(ctx, node, 3, "kill"); err == nil {
			t.Error("a process that is down was killed")
		}
		if _, err := p.Pause(ctx, node, 4); err == nil {
			t.Error("a process that is down was paused")
		}
		if must(p.Restore(ctx, node, 1)); h.now().runs || p.DownBy(node) != 2 {
			t.Errorf("after the first step: %+v, down by step %d", h.now(), p.DownBy(node))
		}
		if must(p.Restore(ctx, node, 2)); h.now().starts != 1 || p.DownBy(node) != 0 || p.IsSilent(node) {
			t.Errorf("after the second step: %+v, down by step %d", h.now(), p.DownBy(node))
		}
	})
}

func TestOnlyTheStepThatTookAProcessOverRestartsIt(t *testing.T) {
	withProcesses(t, func(t *testing.T, p *Processes, h *fakeHost) {
		ctx, must := t.Context(), succeeds(t)
		must(p.End(ctx, node, 1, "kill"))
		must(p.TakeOver(ctx, node, 2))
		if must(p.Restore(ctx, node, 1)); h.now().runs {
			t.Error("the first step has restarted it")
		}
		if must(p.Restore(ctx, node, 2)); !h.now().runs {
			t.Error("the second step has not restarted it")
		}
	})
}

func TestARestartWhoseAnswerIsLateCanBeRepeated(t *testing.T) {
	const limit = time.Second
	// The first answer comes after the step's limit, the second after the limit of every request to an agent.
	for takes, starts := range map[time.Duration]int{2 * limit: 1, 6 * limit: 2} {
		withProcesses(t, func(t *testing.T, p *Processes, h *fakeHost) {
			must := succeeds(t)
			must(p.End(t.Context(), node, 1, "kill"))
			h.change(func(s *state) { s.startTakes = takes })
			limited, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			_ = p.Restart(limited, node, 1)
			h.change(func(s *state) { s.startTakes = 0 })
			if must(p.Restore(t.Context(), node, 1)); !h.now().runs || h.now().starts != starts || p.DownBy(node) != 0 {
				t.Errorf("after a start of %s: %+v, down by step %d", takes, h.now(), p.DownBy(node))
			}
		})
	}
}

func TestAFailedKillIsRepeatedBeforeTheRestart(t *testing.T) {
	withProcesses(t, func(t *testing.T, p *Processes, h *fakeHost) {
		h.change(func(s *state) { s.failKill = true })
		if _, err := p.End(t.Context(), node, 1, "kill"); err == nil {
			t.Fatal("the kill did not fail")
		}
		if succeeds(t)(p.Restore(t.Context(), node, 1)); h.now().starts != 1 {
			t.Errorf("%+v", h.now())
		}
	})
}

func TestAKillRestartsAnExitedProcessOnlyIfAFaultExplainsTheExit(t *testing.T) {
	for excusedBy, restarts := range map[int]bool{0: false, 9: true} {
		withProcesses(t, func(t *testing.T, p *Processes, h *fakeHost) {
			h.change(func(s *state) { s.runs, s.excusedBy = false, excusedBy })
			if _, err := p.End(t.Context(), node, 1, "kill"); errors.Is(err, faultspec.ErrEnded) == restarts {
				t.Errorf("excused by step %d: %v", excusedBy, err)
			}
			if succeeds(t)(p.Restore(t.Context(), node, 1)); h.now().runs != restarts {
				t.Errorf("excused by step %d: %+v", excusedBy, h.now())
			}
		})
	}
}

// Whatever a fault has done to a process, it must not exit after healing has returned.
func TestHealingLeavesAProcessThatServes(t *testing.T) {
	for name, c := range map[string]struct {
		after  time.Duration
		change func(*state)
		want   RecoveryState
	}{
		"it serves":              {0, func(*state) {}, Serving},
		"it has exited":          {0, func(s *state) { s.runs = false }, Exited},
		"it exits a bit later":   {exitTime / 2, func(s *state) { s.runs = false }, Exited},
		"it hangs":               {0, func(s *state) { s.hangs = true }, KilledUnresponsive},
		"it serves, and crashes": {0, func(s *state) { s.dying = true }, KilledCrashing},
	} {
		withProcesses(t, func(t *testing.T, p *Processes, h *fakeHost) {
			time.AfterFunc(c.after, func() { h.change(c.change) })
			recovery, err := p.AwaitExitOrServing(t.Context(), node, 1)
			if err != nil || recovery.State != c.want {
				t.Errorf("%s: the process %s (%v)", name, recovery, err)
			}
			succeeds(t)(p.Restore(t.Context(), node, 1))
			if s := h.now(); !s.runs || s.hangs || s.dying || (s.starts == 0) != (c.want == Serving) {
				t.Errorf("%s: %+v", name, s)
			}
		})
	}
}

func TestAStepDecidesWhichProcessesHealingRestarts(t *testing.T) {
	for name, c := range map[string]struct {
		restart  string
		change   func(*state)
		restarts bool
	}{
		"it hangs, but must rejoin by itself": {faultspec.RestartExited, func(s *state) { s.hangs = true }, false},
		"it has exited":                       {faultspec.RestartExited, func(s *state) { s.runs = false }, true},
		"it has begun to crash":               {faultspec.RestartExited, func(s *state) { s.dying = true }, true},
		"it serves, but needs a restart":      {faultspec.RestartAlways, func(*state) {}, true},
	} {
		withProcesses(t, func(t *testing.T, p *Processes, h *fakeHost) {
			h.change(c.change)
			recovery, err := p.Recover(t.Context(), node, 1, c.restart)
			succeeds(t)(p.Restore(t.Context(), node, 1))
			if s := h.now(); err != nil || !s.runs || (s.starts > 0) != c.restarts {
				t.Errorf("%s: the process %s (%v), and is now %+v", name, recovery, err, s)
			}
		})
	}
}

func TestHealingDoesNotKillAProcessThatAnotherStepHasPaused(t *testing.T) {
	withProcesses(t, func(t *testing.T, p *Processes, _ *fakeHost) {
		succeeds(t)(p.Pause(t.Context(), node, 2))
		time.AfterFunc(recoveryTime+resumeTime/2, func() { _, _ = p.Resume(t.Context(), node, 2) })
		if recovery, err := p.AwaitExitOrServing(t.Context(), node, 1); err != nil || recovery.State != Serving {
			t.Errorf("the process %s (%v)", recovery, err)
		}
	})
}

func TestAProcessThatExitsAtItsRestartIsNotStartedAgain(t *testing.T) {
	withProcesses(t, func(t *testing.T, p *Processes, h *fakeHost) {
		h.change(func(s *state) { s.crashLoop = true })
		succeeds(t)(p.End(t.Context(), node, 1, "kill"))
		_, err := p.Restore(t.Context(), node, 1)
		if _, stalled := faultspec.IsStall(err); !stalled || !errors.Is(err, faultspec.ErrEnded) || h.now().starts != 1 {
			t.Errorf("%v: %+v", err, h.now())
		}
	})
}
