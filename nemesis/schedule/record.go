package schedule

import "github.com/capsize-raft/capsize/histories"

// Event returns the event with which the history records a phase of a step. The caller adds the evidence, or the error.
func (s Schedule) Event(p Planned, phase histories.Phase, nodes []string) histories.Event {
	step := s.Steps[p.ID-1]
	return histories.Event{
		Process: histories.Nemesis, Type: histories.Info, F: p.Fault,
		Fault: &histories.Fault{
			ID: p.ID, Name: p.Fault, Phase: phase, Target: p.Target, Nodes: p.Nodes, Detail: p.Detail,
			Cut:    p.cut(),
			Params: step.Params, Leader: p.Leader, Side: p.LeaderSide(nodes), Beyond: p.Breaks().Why,
			MayEnd: p.MayEnd(), Drawn: step.Entry, Group: p.Group,
		},
	}
}

// cut returns the links that are cut for as long as the step is active.
func (p Planned) cut() []string {
	if p.Flaps {
		return nil
	}
	return PairNames(p.Pairs)
}
