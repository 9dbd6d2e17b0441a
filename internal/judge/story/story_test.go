package story

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/statement"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var five = []string{"n1", "n2", "n3", "n4", "n5"}

// split returns the cut links between groups of nodes such as "n1 n2|n3". Each other node is alone.
func split(groups string) (cut []string) {
	for _, from := range five {
		for _, to := range five {
			together := from == to
			for group := range strings.SplitSeq(groups, "|") {
				together = together || strings.Contains(group, from) && strings.Contains(group, to)
			}
			if !together {
				cut = append(cut, from+">"+to)
			}
		}
	}
	return cut
}

func TestTheLinksAreDescribedByWhoCannotReachWhom(t *testing.T) {
	for want, cut := range map[string][]string{
		"No link between nodes is cut":             {"client>n1"},
		"All links are cut":                        split(""),
		"n3 is cut off":                            split("n1 n2 n4 n5"),
		"n1 and n2 are cut off from n3, n4 and n5": split("n1 n2|n3 n4 n5"),
		"Only n2 and n4 are connected":             split("n2 n4"),
		"n1 cannot reach n2 or n3":                 {"n1>n2", "n1>n3"},
		"n1, n2 and n3 cannot reach n4":            {"n1>n4", "n2>n4", "n3>n4"},
		"n1 and n2 cannot reach n4 or n5, and n4 and n5 cannot reach n1 or n2": split("n1 n2 n3|n3 n4 n5"),
		"Most nodes reach only some of the others":                             split("n1 n2|n2 n3|n3 n4|n4 n5|n5 n1"),
	} {
		if got := statement.New(statement.Finding(0), "", words.Links(five, cut)).Paragraph(); got != want+"." {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// The history below is short, because a story without a script only looks at the recent past.
const (
	tick = 50 * time.Millisecond
	end  = 60 * tick
)

// faultEvents returns the events of a fault that lasts for one tick.
func faultEvents(at time.Duration, name, node string) (events []histories.Event) {
	for i, phase := range []histories.Phase{histories.Inject, histories.TookEffect, histories.Heal, histories.Healed} {
		fault := &histories.Fault{ID: int(at / tick), Name: name, Phase: phase, Nodes: []string{node}}
		events = append(events, histories.Event{
			Time: at + time.Duration(i/2)*tick, Process: histories.Nemesis, Fault: fault,
		})
	}
	return events
}

func TestAStoryKeepsTheRestartAndTheChangeOfTheNodeThatFails(t *testing.T) {
	history := append(faultEvents(tick, "demote", "n2"), faultEvents(3*tick, "kill", "n2")...)
	// These faults come later, and are more than a story has room for.
	for at := 5 * tick; at < end; at += 2 * tick {
		history = append(history, faultEvents(at, "pause", "n1")...)
	}
	line := timeline.New(history, five, schedule.FaultEffects(), nil)
	about := func(node string) string {
		steps := Tell(line, Failure{Title: node + " crashes", Node: node, At: end}).Steps
		return lists.Join(steps, "\n", func(step Step) string { return step.Text })
	}
	if text := about("n2"); !strings.Contains(text, "n2 restarts") || !strings.Contains(text, "n2 is being promoted") {
		t.Errorf("the story about n2 lacks its restart or its promotion:\n%s", text)
	}
	if text := about("n3"); strings.Contains(text, "n2 restarts") {
		t.Errorf("the story about n3 has the restart of n2:\n%s", text)
	}
}

func TestAStorySaysThatANodeRunsAgainBeforeItActs(t *testing.T) {
	history := slices.Concat(faultEvents(tick, "pause", "n1"), faultEvents(3*tick, "kill", "n2"))
	line := timeline.New(append(history, faultEvents(end, "kill", "n5")...), five, schedule.FaultEffects(), nil)
	eventAt := func(at time.Duration, node, does string) event {
		return event{Statement: statement.New(statement.Finding(at), node, does), nodes: []string{node}}
	}
	stops := []event{eventAt(tick, "n1", "is paused"), eventAt(3*tick, "n2", "is killed")}
	if got := (&teller{line}).steps(stops, nil)[1].Text; got != "n1 resumed at 0.100 s. n2 is killed." {
		t.Errorf("the step after the pause is %q", got)
	}
	for want, next := range map[string]event{
		"n2 was allowed to restart at 0.200 s. n2 answers.": eventAt(5*tick, "n2", "answers"),
		"n2 was allowed to restart at 0.200 s. n3 answers.": eventAt(5*tick, "n3", "answers"),

		"n2 is removed.": eventAt(3*tick+1, "n2", "is removed"),
		"n2 restarts.":   changeEvent(line.ChangesOf("n2", end)[0], essential),
	} {
		if got := (&teller{line}).steps(append(stops, next), nil)[2].Text; got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestALinkIsInDoubtWhileAPartitionChangesOrFlaps(t *testing.T) {
	partition := func(cut []string) *timeline.Timeline {
		history := faultEvents(tick, "partition", "n1")
		for i := range history {
			history[i].Time = time.Duration(i+1) * time.Second
			history[i].Fault.Cut, history[i].Fault.Detail = cut, "n1 | n2"
		}
		return timeline.New(history, five, schedule.FaultEffects(), nil)
	}
	steady, flapping := partition([]string{"n1>n2"}), partition(nil)
	for _, c := range []struct {
		line   *timeline.Timeline
		second time.Duration
		want   string
		unsure int
	}{
		{steady, 1, "The fault partition (n1 | n2) is being injected.", 1},
		{steady, 2, "At least since 2.000 s, n1 cannot reach n2.", 0},
		{steady, 3, "The fault partition (n1 | n2) is being healed.", 1},
		{steady, 4, "At least since 4.000 s, no link between nodes is cut.", 0},
		{flapping, 2, "The fault partition (n1 | n2) is active.", 20},
	} {
		answerAt := func(at time.Duration) event {
			return event{Statement: statement.New(statement.Finding(at), "n1", "answers")}
		}
		at := c.second*time.Second + 10*tick
		step := (&teller{c.line}).steps([]event{answerAt(at - time.Second), answerAt(at)}, nil)[1]
		if step.Text != c.want+" n1 answers." || len(step.Unsure) != c.unsure {
			t.Errorf("%q with %d links in doubt, want %q with %d", step.Text, len(step.Unsure), c.want, c.unsure)
		}
	}
}

func TestACrashAtTheEndOfAnotherOneMayFindNoProcess(t *testing.T) {
	history := append(faultEvents(tick, "kill", "n1"), faultEvents(2*tick, "kill", "n1")...)
	line := timeline.New(history, five, schedule.FaultEffects(), nil)
	if got := (&teller{line}).describeFault(&line.Faults[1]); got != "The kill fault begins on n1" {
		t.Errorf("got %q", got)
	}
}

func TestACrashEndsOnlyAProcessThatMustStillRun(t *testing.T) {
	for mayEnd, want := range map[bool]string{false: "A crash ends n1", true: "The kill fault begins on n1"} {
		disk := faultEvents(tick, "disk", "n1")[:2]
		disk[0].Fault.MayEnd = mayEnd
		line := timeline.New(append(disk, faultEvents(2*tick, "kill", "n1")...), five, schedule.FaultEffects(), nil)
		if got := (&teller{line}).describeFault(&line.Faults[1]); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestDifferentStatesHaveAStoryAlthoughNoNodeIsBlamed(t *testing.T) {
	history := slices.Concat(faultEvents(50*tick, "pause", "n1"), faultEvents(end, "kill", "n5"))
	line := timeline.New(history, five, schedule.FaultEffects(), nil)
	failure := Failure{Title: "Diverged state", At: end - tick}
	if steps := Tell(line, failure).Steps; len(steps) > 0 {
		t.Errorf("a failure without evidence has the story %v", steps)
	}
	failure.Finding.Difference = new(checkers.Difference)
	if steps := Tell(line, failure).Steps; len(steps) != 2 || steps[0].Text != "A pause stops n1." {
		t.Errorf("different states have the story %v", steps)
	}
}

func TestAPanelShowsAFollowerOnlyIfItsStatusNamesALeader(t *testing.T) {
	for leader, want := range map[string]string{"n2": "follower", "": "not leading"} {
		poll := histories.Event{Node: "n1", Status: &histories.Status{Up: true, Role: "follower", Term: 2, Leader: leader}}
		c := &teller{timeline.New([]histories.Event{poll}, five, nil, nil)}
		if got := c.nodeAt("n1", statement.Finding(tick)).Role; got != want {
			t.Errorf("with the leader %q, the panel has the role %q, want %q", leader, got, want)
		}
	}
}

func status(at time.Duration, node, role string) histories.Event {
	return histories.Event{Time: at, Node: node, Status: &histories.Status{Up: role != "", Role: role, Term: 2}}
}

// cutting returns the event at which a partition takes effect.
func cutting(at time.Duration, cut ...string) histories.Event {
	fault := &histories.Fault{Name: "partition", Phase: histories.TookEffect, Cut: cut}
	return histories.Event{Time: at, Process: histories.Nemesis, Fault: fault}
}

func TestAPanelHasNoRoleWhileAPollMayHang(t *testing.T) {
	for name, c := range map[string]struct {
		later []histories.Event
		want  string
	}{
		"the polls go on":        {nil, "leader"},
		"a poll times out soon":  {[]histories.Event{status(18*tick, "n1", "")}, ""},
		"it does much later":     {[]histories.Event{status(end, "n1", "")}, "leader"},
		"a later crash explains": {append(faultEvents(17*tick, "kill", "n1"), status(18*tick, "n1", "")), "leader"},
		"its answers are cut":    {[]histories.Event{cutting(tick, "n1>client"), status(end, "n1", "follower")}, ""},
	} {
		history := append([]histories.Event{status(0, "n1", "leader")}, c.later...)
		line := timeline.New(history, five, schedule.FaultEffects(), nil)
		if got := (&teller{line}).nodeAt("n1", statement.Finding(10*tick)).Role; got != c.want {
			t.Errorf("%s: the role is %q, want %q", name, got, c.want)
		}
	}
}

func TestAStorySaysOnceThatALeaderIsCutOff(t *testing.T) {
	for groups, want := range map[string]string{
		"n2 n3 n4 n5":       "n1 is cut off. It was last seen as the leader. n2 answers.",
		"n2 n3 n5|n2 n4":    "of the others. n1, last seen as the leader, is cut off from a majority. n2 answers.",
		"n1 n2 n3 n4":       "n5 is cut off. n2 answers.",
		"n1 n2|n2 n3|n4 n5": "of the others. n2 answers.",
	} {
		history := []histories.Event{status(0, "n1", "leader"), cutting(tick, split(groups)...)}
		answer := event{Statement: statement.New(statement.Finding(end), "n2", "answers")}
		steps := (&teller{timeline.New(history, five, schedule.FaultEffects(), nil)}).steps([]event{answer, answer}, nil)
		if !strings.HasSuffix(steps[0].Text, want) || steps[1].Text != "n2 answers." {
			t.Errorf("%s: the steps are %q and %q", groups, steps[0].Text, steps[1].Text)
		}
	}
}
