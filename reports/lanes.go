package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/reports/live"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
)

// stay is a time in which a node's polled status did not change.
type stay struct {
	Node     string
	Status   histories.Status
	From, To time.Duration
	Cause    string   // of a silent node: the names of the active faults on it
	Rivals   []string // of a leader: other leaders of its term
	Led      int      // of a node with several Raft groups: how many it leads
	state    pictures.State
	// isInferred is true if the stay begins with a change of the faults, which says nothing new about this node.
	isInferred bool
}

// staysOf returns every node's statuses in order of their beginning.
func staysOf(
	events []histories.Event, end time.Duration, faults []faultView, effects histories.FaultEffects, claims leaderClaims,
) []stay {
	var stays []stay
	last := make(map[string]int)
	var led live.LeadCounts
	for i := range events {
		e := &events[i]
		if e.Status == nil {
			continue
		}
		led.Observe(e.Node, e.Status)
		if at, known := last[e.Node]; known {
			if stays[at].Status.Groups != nil && e.Status.Groups != nil && stays[at].Led == led.By(e.Node) {
				continue
			}
			stays[at].To = e.Time
		}
		last[e.Node] = len(stays)
		stays = append(stays, stay{Node: e.Node, Status: *e.Status, From: e.Time, To: end, Led: led.By(e.Node)})
	}
	namesLeaders := slices.ContainsFunc(stays, func(s stay) bool { return !s.leads() && s.Status.Leader != "" })
	var judged []stay
	for _, s := range stays {
		s.judge(claims, namesLeaders)
		if s.state == pictures.Silent {
			judged = append(judged, s.splitByFaults(faults, effects)...)
		} else {
			judged = append(judged, s)
		}
	}
	slices.SortStableFunc(judged, func(a, b stay) int { return cmp.Compare(a.From, b.From) })
	return judged
}

func (s *stay) leads() bool { return s.Status.Up && s.Status.Role == "leader" }

// judge sets the node's state, given those of the others. A status without a leader shows that the node knows none only
// if its system names leaders at all.
func (s *stay) judge(claims leaderClaims, namesLeaders bool) {
	switch {
	case !s.Status.Up:
		s.state = pictures.Silent
	case s.Led > 0:
		s.state = pictures.Leader
	case s.leads():
		s.state = pictures.Leader
		for _, claim := range claims[termKey{s.Status.Generation, s.Status.Term}] {
			if claim.node != s.Node && !s.Status.Loose {
				s.state, s.Rivals = pictures.Rival, append(s.Rivals, claim.node)
			}
		}
	case s.Status.Role == "follower" && (s.Status.Leader != "" || !namesLeaders) || s.Status.Groups != nil:
		s.state = pictures.Following
	default:
		s.state = pictures.Seeking
	}
}

// splitByFaults divides the stay of a silent node wherever the faults on it change, so that no part names a fault that
// began later or had ended.
func (s *stay) splitByFaults(faults []faultView, effects histories.FaultEffects) (parts []stay) {
	faults = lists.Filter(faults, func(f faultView) bool { return f.maySilence(s.Node) })
	var changes []time.Duration
	for i := range faults {
		changes = append(changes, faults[i].TookEffect, faults[i].healingBegan(s.To), faults[i].End(s.To))
	}
	changes = lists.Filter(changes, func(at time.Duration) bool { return s.From < at && at < s.To })
	slices.Sort(changes)
	part := *s
	part.silencedBy(faults, effects)
	for _, at := range changes {
		next := *s
		next.From = at
		next.silencedBy(faults, effects)
		next.isInferred = next.state == pictures.Silent
		if next.Text() != part.Text() {
			part.To = at
			parts = append(parts, part)
			part = next
		}
	}
	return append(parts, part)
}

// maySilence reports whether a fault may keep a node from answering. A partition does so only if it cuts off clients.
func (f *faultView) maySilence(node string) bool {
	isOfClients := func(link string) bool { return slices.Contains(strings.Split(link, ">"), "client") }
	return f.HasEffect && slices.Contains(f.Nodes, node) && (len(f.Cut) == 0 || slices.ContainsFunc(f.Cut, isOfClients))
}

// silencedBy sets the state of a silent node from the faults that were on it when its stay began. The node is down or
// paused only if such a fault keeps it so, and its healing has not begun.
func (s *stay) silencedBy(faults []faultView, effects histories.FaultEffects) {
	names := make(map[pictures.State][]string)
	for i := range faults {
		f := &faults[i]
		if s.From < f.TookEffect || f.End(histories.Forever) <= s.From {
			continue
		}
		state := pictures.Silent
		switch effect := effects.Of(f.Kind); {
		case f.healingBegan(histories.Forever) <= s.From:
		case effect.Process == histories.ProcessEnded && effect.Silences:
			state = pictures.Down
		case effect.Process == histories.ProcessPaused:
			state = pictures.Paused
		}
		names[state] = lists.AppendNew(names[state], f.Name)
	}
	switch {
	case len(names[pictures.Down]) > 0:
		s.state = pictures.Down
	case len(names[pictures.Paused]) > 0:
		s.state = pictures.Paused
	}
	s.Cause = short(strings.Join(names[s.state], ", "), 30)
}

// healingBegan returns when the nemesis began to heal the fault, or limit.
func (f *faultView) healingBegan(limit time.Duration) time.Duration {
	if f.HasHeal {
		return f.Heal
	}
	return f.End(limit)
}

// Text describes the state.
func (s *stay) Text() string {
	if s.Status.Groups != nil {
		return "leader of " + plural(s.Led, "group")
	}
	switch s.state {
	case pictures.Rival:
		return fmt.Sprintf("leader of term %d, like %s", s.Status.Term, strings.Join(s.Rivals, " and "))
	case pictures.Leader:
		return "leader" + histories.InTerm(" of term %d", s.Status.Term)
	case pictures.Following, pictures.Seeking:
		role := cmp.Or(s.Status.Role, "role unknown")
		switch {
		case role != "follower":
		case s.Status.Leader == "": // Most systems only report whether a node leads.
			role = "follower or candidate"
		default:
			role += " of " + s.Status.Leader
		}
		return role + histories.InTerm(" in term %d", s.Status.Term)
	case pictures.Down:
		return "down: " + s.Cause
	case pictures.Paused:
		return "paused: " + s.Cause
	default:
		if s.Cause != "" {
			return "no answer, during " + s.Cause
		}
		return "no answer"
	}
}

// names returns labels for the lane, the longest first. A follower has none.
func (s *stay) names() []string {
	term := fmt.Sprintf("term %d", s.Status.Term)
	switch s.state {
	case pictures.Rival:
		return []string{
			"leader, " + term + ", like " + safeLine(strings.Join(s.Rivals, ", "), 20), term, fmt.Sprint(s.Status.Term),
		}
	case pictures.Leader:
		if s.Led > 0 {
			return []string{s.Text(), plural(s.Led, "group"), grouped(s.Led)}
		}
		if s.Status.Term == 0 {
			return []string{"leader"}
		}
		return []string{"leader, " + term, term, fmt.Sprint(s.Status.Term)}
	case pictures.Following:
		return nil
	case pictures.Seeking:
		return []string{"no leader known"}
	default:
		return []string{safeLine(s.Text(), 60), safeLine(s.Cause, 30)}
	}
}

// laneSign is a mark in a node's lane: its process exited by itself, or else its log has an error.
type laneSign struct {
	At     time.Duration
	Node   string
	Exited bool
	Text   string
}

// signsOf returns the signs of all lanes, and the number of errors in logs without a known time.
func signsOf(r *Run) (signs []laneSign, timeless int) {
	for i := range r.History {
		if e := &r.History[i]; e.Process == histories.Observer && e.F == histories.Exited {
			signs = append(signs, laneSign{e.Time, e.Node, true, "process exited: " + short(oneLine(e.Error), 300)})
		}
	}
	wall := r.checked().WallClock()
	if logs := checkers.Find[*checkers.LogsEvidence](r.Results...); logs != nil {
		timeless = logs.More
		for _, line := range logs.Found {
			at, known := r.timeOfLine(wall, line.Node, line.Text)
			if !known {
				timeless++
				continue
			}
			signs = append(signs, laneSign{
				at, line.Node, false, fmt.Sprintf("%s in the log, line %d: %s", line.Kind, line.Number,
					short(oneLine(line.Text), 300)),
			})
		}
	}
	slices.SortStableFunc(signs, func(a, b laneSign) int { return cmp.Compare(a.At, b.At) })
	return signs, timeless
}

// changesOf lists elections, nodes that stopped answering, and signs. It leaves out followers that only learn of
// another leader.
func changesOf(stays []stay, signs []laneSign) (rows [][]string) {
	var changes []laneSign
	followed := make(map[string]bool)
	for i := range stays {
		s := &stays[i]
		if s.isInferred {
			continue
		}
		if before, known := followed[s.Node]; s.state != pictures.Following || known && !before {
			changes = append(changes, laneSign{At: s.From, Node: s.Node, Text: s.Text()})
		}
		followed[s.Node] = s.state == pictures.Following
	}
	changes = append(changes, signs...)
	slices.SortStableFunc(changes, func(a, b laneSign) int { return cmp.Compare(a.At, b.At) })
	for _, change := range changes {
		rows = append(rows, []string{clock(change.At), change.Node, change.Text})
	}
	return rows
}
