package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// exitEvent returns the event for an exit that happens now. Its text names the fault that caused the exit, if any, and
// the line of the log that has the reason.
func (d *Deployment) exitEvent(node string, report agent.Exited) histories.Event {
	exit := &histories.Exit{Code: report.Code, Signal: report.Signal, Tail: report.Tail}
	if nodes := d.nodeCheck.Load(); nodes != nil {
		now := d.record.Recorder.Elapsed()
		exit.Excuse = excuses.ForExit(nodes.input(nil), node, now, exit)
		mustRun := slices.Contains(d.Phases.Env.Observer.EmptyNodes(), node)
		if broken := nodes.explains(now); exit.Excuse == "" && broken != "" && !mustRun {
			exit.Excuse = "after " + broken + ", which a correct system may not survive"
		}
	}
	if exit.Excuse == "" && launch.IsKnownExit(d.plan.Known, secrets.HideIn(exit)) {
		exit.Excuse = launch.KnownExitExcuse
	}
	release := d.releases.starting(node)
	cause, crash := crashes.Reason(exit.Tail)
	endsLog := len(exit.Tail) > 0 && cause == strings.TrimSpace(exit.Tail[len(exit.Tail)-1])
	if !crash && endsLog && release == "" { // a program that does not start has logged little else
		cause = ""
	}
	text := launch.DescribeExit(node, exit.Excuse, report.Status, cause)
	if cause == "" && len(exit.Tail) > 0 {
		text += "; its log ends with: " + exit.Tail[len(exit.Tail)-1]
	}
	if release != "" && exit.Excuse == "" {
		text = fmt.Sprintf("%s does not start in the release %s, to which it was upgraded: %s", node, release, text)
	}
	return histories.Event{
		Process: histories.Observer, Type: histories.Info, F: histories.Exited, Node: node, Error: text, Exit: exit,
		Status: &histories.Status{},
	}
}

const (
	crashPoll         = 200 * time.Millisecond
	crashReadTimeout  = 500 * time.Millisecond // for the reads of one poll
	maxReadsPerPoll   = 16                     // a log that grows faster gets less exact times
	maxCrashesPerNode = 1000
)

// watchCrashes records when the nodes log crashes, until ctx ends. The checker of logs needs these times to tell
// whether a fault excuses a crash, so nothing is read unless the schedule may have such a fault.
func (d *Deployment) watchCrashes(ctx context.Context) {
	if d.plan.Feed == nil && !slices.ContainsFunc(d.schedule.PossibleSteps(), func(step schedule.Step) bool {
		fault, known := schedule.Named(step.Fault)
		return known && (fault.About().MayEnd != nil || fault.About().Effect.Rejoins && d.Can.JoinErrors != nil)
	}) {
		return
	}
	_ = wait.ForEach(d.Cluster.Nodes(), func(node string) error {
		process := d.Process(node).Name
		recordCrashes(ctx, d.record.Recorder, node, func(ctx context.Context, from int64) (agent.LinesReply, error) {
			return control.Call(ctx, d.Controller, node, agent.Lines{Process: process, From: from})
		})
		return nil
	})
}

// recordCrashes follows the log of one node. It reads once more after ctx has ended.
func recordCrashes(
	ctx context.Context, recorder *histories.Recorder, node string,
	read func(ctx context.Context, from int64) (agent.LinesReply, error),
) {
	var next int64
	var since time.Duration // every unread line was written after it
	var sizes logSizes
	record := func(f, line string) {
		observer.Record(recorder, histories.Event{F: f, Node: node, Error: line, Since: since})
	}
	found := 0
	for more := true; more && found < maxCrashesPerNode; {
		more = wait.Sleep(ctx, crashPoll)
		poll, cancel := context.WithTimeout(context.WithoutCancel(ctx), crashReadTimeout)
		for reads := 0; reads < maxReadsPerPoll && found < maxCrashesPerNode; reads++ {
			asked := recorder.Elapsed()
			reply, err := read(poll, next)
			if err != nil {
				break // the controller reports a lost agent, and the next poll continues here
			}
			if reply.Next == next {
				since = asked
				break
			}
			offset := next
			next = reply.Next
			sizes.add(reply.Size, asked)
			for _, line := range reply.Lines {
				since = max(since, sizes.before(offset))
				offset = min(offset+int64(len(line))+1, next)
				for text := range logfile.Shown(line) {
					if crashes.EndsProcess(text) {
						found++
						record(histories.CrashLogged, fmt.Sprintf("%.200s", text))
					}
				}
			}
		}
		cancel()
	}
	if found < maxCrashesPerNode { // Further crashes have no time, so they are not excused by whichever fault follows.
		record(histories.LogRead, "")
	}
}

// logSizes records how a log has grown. It dates the lines of a log that grows faster than it is read, which would
// otherwise be excused by a fault that was healed seconds before them.
type logSizes []logSize

// logSize means that everything from the offset size on was written after the time at.
type logSize struct {
	size int64
	at   time.Duration
}

func (s *logSizes) add(size int64, at time.Duration) {
	if size > 0 {
		*s = append(*s, logSize{size, at})
	}
}

// before returns a time before the line at an offset was written, or 0, and forgets what it has used for that.
func (s *logSizes) before(offset int64) (at time.Duration) {
	for len(*s) > 0 && (*s)[0].size <= offset {
		at = (*s)[0].at
		*s = (*s)[1:]
	}
	return at
}
