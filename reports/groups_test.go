package reports

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/reports/live"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
)

// groupsRun is a run with groups whose terms are the same, but not their leaders. The last group has the keys, and
// leaders as in a run of one group. In each other one the nodes take each other's places.
func groupsRun(r *Run, groups int) *Run {
	changes, now := make(map[string]*histories.StatusChanges), make(map[string]histories.Status)
	var events []histories.Event
	for _, e := range r.History {
		if e.Type == histories.Invoke {
			e.Group = strconv.Itoa(groups - 1)
		}
		if e.Status == nil {
			events = append(events, e)
			continue
		}
		now[e.Node] = *e.Status
		for i, node := range r.Nodes {
			list := make([]histories.GroupStatus, groups)
			for g := range list {
				list[g] = histories.GroupStatus{Group: strconv.Itoa(g), Status: now[r.Nodes[(i+groups-1-g)%len(r.Nodes)]]}
			}
			if changes[node] == nil {
				changes[node] = new(histories.StatusChanges)
			}
			if status, changed := changes[node].Of(histories.Status{Up: now[node].Up, Groups: &list}); changed {
				e.Node, e.Status = node, &status
				events = append(events, e)
			}
		}
	}
	r.History = events
	for i := range events {
		events[i].Index = i
	}
	return r
}

func axisOfRun(r *Run) *timeAxis {
	return gather(r, histories.Operations(r.History), r.shownFaults())
}

func TestGroupsWithTheSameTermsAreNoRivals(t *testing.T) {
	axis := axisOfRun(groupsRun(validRun(200), 4))
	if want := []string{"n1", "n2", "n3", "n4", "n5", "group 0", "group 1", "group 2", "group 3"}; !slices.Equal(axis.Nodes, want) {
		t.Errorf("lanes %q", axis.Nodes)
	}
	var last []string
	for _, stay := range axis.Stays {
		if stay.State == pictures.Rival {
			t.Errorf("%+v", stay)
		}
		if stay.Node == 8 {
			last = append(last, stay.Names[0])
		}
	}
	if got := strings.Join(last, "; "); len(axis.Violations) > 0 ||
		got != "no leader; n1, term 1; n2, term 2; no leader; n1, term 3; n3, term 4; no leader; n5, term 7" {
		t.Errorf("%v; the last group: %s", axis.Violations, got)
	}
}

func TestTheGroupOfAViolationIsTheFirstOfAThousand(t *testing.T) {
	r := groupsRun(validRun(200), 1000)
	conflict := checkers.LeaderConflict{Group: "999", Term: 3, Claims: []checkers.Leadership{
		{Term: 3, Node: "n1", Group: "999"}, {Term: 3, Node: "n4", Group: "999"},
	}}
	e := &checkers.LeadersEvidence{Conflicts: []checkers.LeaderConflict{conflict}, Terms: conflict.Claims}
	for g := range 999 {
		e.Terms = append(e.Terms, checkers.Leadership{Term: 1, Node: "n1", Group: strconv.Itoa(g)})
	}
	r.Verdict, r.Results[1] = "invalid", checkers.Result{Checker: "one-leader-a-term", Verdict: checkers.Invalid, Group: "999", Evidence: e}
	axis := axisOfRun(r)
	if len(axis.Nodes) != 5+groupsDrawn || axis.Nodes[5] != "group 999" {
		t.Errorf("lanes %q", axis.Nodes)
	}
	for _, stay := range axis.Stays {
		if stay.State == pictures.Rival && stay.Node != 0 && stay.Node != 5 {
			t.Errorf("%+v", stay)
		}
	}
	page := written(t, WriteHTML, r)
	for _, want := range []string{
		"Two leaders in term 3 in group 999", "Term 3 of group 999 had 2 leaders", "2 leaders in term 3 of group 999",
		"Nodes of group 999, and the leaders of 8 of 1,000 Raft groups", "901 later rows omitted",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if rows := strings.Count(page, "<tr>"); rows > 300 {
		t.Errorf("%d rows", rows)
	}
}

func TestTheCauseIsFoundInTheGroupOfTheViolation(t *testing.T) {
	r := invalidRun(200)
	checkers.Find[*checkers.LinearizabilityEvidence](r.Results...).Violations[0].Anomaly = checkers.StaleRead
	want := r.Cause()
	r = groupsRun(r, 4)
	r.Results[0].Group = "3"
	if got := r.Cause(); got.Text != want.Text || !strings.Contains(got.Text, "was leader in term 3") {
		t.Errorf("%+v, want %+v", got, want)
	}
	r.Results[0].Group = "1" // in which n1 was a follower
	if got := r.Cause(); got == want {
		t.Errorf("in another group: %+v", got)
	}
}

func TestADeletedGroupEndsWhenItsNameIsUsedAgain(t *testing.T) {
	r := new(Run)
	var changes histories.StatusChanges
	for i, group := range []string{"a#1", "a#2", "a#2"} {
		groups := []histories.GroupStatus{{Group: group, Role: "leader", Term: uint64(i + 1)}}
		status, _ := changes.Of(histories.Status{Up: true, Groups: &groups})
		r.History = append(r.History, histories.Event{
			Time: time.Duration(i+1) * time.Second, Process: histories.Observer, Node: "n1", Status: &status,
		})
	}
	groups := groupsOf(r, "a")
	if len(groups) != 2 || groups[0].name != "a#2" || groups[1].tenures[0].to != 2*time.Second {
		t.Errorf("the groups are %+v, want a#2, and then a#1 until 2 s", groups)
	}
}

func TestARunInProgressCountsTheLeadersOfGroups(t *testing.T) {
	state := live.New()
	for _, e := range groupsRun(validRun(0), 10).History {
		if state.Event(&e); e.Time > 23*time.Second {
			break
		}
	}
	if all, led := state.Groups(); all != 10 || led != 0 {
		t.Errorf("without a quorum %d of %d groups have a leader", led, all)
	}
	for _, e := range groupsRun(validRun(0), 10).History {
		state.Event(&e)
	}
	if _, led := state.Groups(); led != 10 || state.GroupsLedBy("n2") != 2 {
		t.Errorf("at the end %d groups have a leader, and n2 leads %d", led, state.GroupsLedBy("n2"))
	}
}
