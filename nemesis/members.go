package nemesis

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/membership"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const members = "membership" // the group

var (
	needsMembers = schedule.Always([]string{schedule.Membership})
	needsJoint   = schedule.Always([]string{schedule.Membership, schedule.JointMembership})
	needsDemoted = schedule.Always([]string{schedule.Membership, schedule.Demotion})
	minVoters    = Param{
		Name: "voters", Kind: Count, Default: "3", Least: "1", Most: "25",
		Meaning: "how many voters must be left; with fewer the step does not take effect",
	}
)

// checkVotersLeft rejects a step that takes the vote of too many nodes.
func checkVotersLeft(scene Scene, taken int) error {
	least := int(scene.Params.Count("voters"))
	if left := len(scene.Nodes) - taken; left < least {
		return &ScheduleError{
			Key: "target", Value: scene.Target,
			Allowed: fmt.Sprintf("fewer nodes, or params.voters: %d (%d nodes would be left as voters, at least %d must be)",
				max(left, 1), left, least),
		}
	}
	return nil
}

// requestOf returns how a step changes the members.
func requestOf(p Planned) membership.Request {
	return membership.Request{Step: p.ID, MinVoters: int(p.Params.Count("voters"))}
}

// release ends what a step wanted its nodes to be.
func (i *Injector) release(ctx context.Context, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.members.Release(ctx, node, requestOf(p)) })
}

// remove removes members from the cluster.
type remove struct{}

func (remove) About() About {
	return About{
		Name: "remove", Group: members,
		Effect: histories.FaultEffect{Process: histories.ProcessEnded, TakesLeader: true, Rejoins: true, Silences: true},
		Meaning: "removes the node from the cluster and ends its process. At the end the node joins without data, first " +
			"as a learner, and becomes a voter again",
		Params: []Param{minVoters},
		Target: schedule.Always(Spare),
		Needs:  needsMembers,
		Cards:  []Card{card(Spare, nil, 1, 4), card(Leader, nil, 3, 4)},
	}
}

func (remove) Plan(scene Scene) (Planned, error) {
	if wrong := checkVotersLeft(scene, len(scene.Targets)); wrong != nil {
		return Planned{}, wrong
	}
	planned, err := planDown(scene)
	planned.Removed = scene.Targets
	return planned, err
}

func (remove) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.removeMember(ctx, node, p) })
}

// removeMember removes a node for a step. It must be able to join again.
func (i *Injector) removeMember(ctx context.Context, node string, p Planned) (string, error) {
	if i.specs[node].Data == "" && i.members.Supported() {
		return "", fmt.Errorf("remove %s: it could not join again, since the data directory of its process is not known",
			node)
	}
	return i.members.Remove(ctx, node, requestOf(p))
}

func (remove) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.release(ctx, p)
}

// What an added node joins as.
const (
	asVoter   = "voter"
	asLearner = "learner"
)

// addMember adds a node that another step has removed, so no node has to leave the cluster only to be added.
type addMember struct{}

func (addMember) About() About {
	return About{
		Name: "add", Group: members, Effect: histories.FaultEffect{Rejoins: true},
		Meaning: "adds a node, without data and under load, that an active step of the fault remove has removed. At the " +
			"end it is removed again, or stays if that step has ended before",
		Params: []Param{
			{
				Name: "as", Default: asVoter, Allowed: []string{asVoter, asLearner},
				Meaning: "voter: it counts for every majority at once, while it has no data; learner: it has no vote",
			},
			minVoters,
		},
		Target: schedule.Always(Removed),
		Needs:  needsMembers,
	}
}

func (addMember) Plan(scene Scene) (Planned, error) {
	planned := Planned{Nodes: scene.Targets, Detail: strings.Join(scene.Targets, " ") + " as " + scene.Params["as"]}
	if scene.Params["as"] == asLearner {
		planned.Learners = scene.Targets
	}
	return planned, nil
}

func (addMember) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	as := membership.Learner
	if p.Params["as"] == asVoter {
		as = membership.Voter
	}
	return onEach(p.Nodes, func(node string) (string, error) { return i.members.Add(ctx, node, as, requestOf(p)) })
}

func (addMember) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.release(ctx, p)
}

// demote makes learners of voters.
type demote struct{}

func (demote) About() About {
	return About{
		Name: "demote", Group: members, Effect: histories.FaultEffect{TakesLeader: true},
		Meaning: "takes the vote of the node, which stays a learner. At the end it is promoted",
		Params:  []Param{minVoters},
		Target:  schedule.Always(Spare),
		Needs:   needsDemoted,
		Cards:   []Card{card(Spare, nil, 3, 4), card(Leader, nil, 3, 4)},
	}
}

func (demote) Plan(scene Scene) (Planned, error) {
	if wrong := checkVotersLeft(scene, len(scene.Targets)); wrong != nil {
		return Planned{}, wrong
	}
	return Planned{Nodes: scene.Targets, Learners: scene.Targets, Detail: strings.Join(scene.Targets, " ")}, nil
}

func (demote) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.members.Demote(ctx, node, requestOf(p)) })
}

func (demote) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.release(ctx, p)
}

// promote makes voters of nodes that are learners because of another step.
type promote struct{}

func (promote) About() About {
	return About{
		Name: "promote", Group: members,
		Meaning: "promotes a node, under load, that is a learner because of an active step of the fault demote or add. At " +
			"the end it is a learner again, or stays a voter if that step has ended before",
		Params: []Param{minVoters},
		Target: schedule.Always(Learner),
		Needs:  needsDemoted,
	}
}

func (promote) Plan(scene Scene) (Planned, error) {
	return Planned{Nodes: scene.Targets, Detail: strings.Join(scene.Targets, " ")}, nil
}

func (promote) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.members.Promote(ctx, node, requestOf(p)) })
}

func (promote) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.release(ctx, p)
}

// replace puts a new member in the place of another, in one change.
type replace struct{}

func (replace) About() About {
	return About{
		Name: "replace", Group: members,
		Effect: histories.FaultEffect{Process: histories.ProcessEnded, TakesLeader: true, Rejoins: true},
		Meaning: "kills the node, moves its data away, and replaces it by a new voter of the same name in one joint " +
			"change: a machine that was replaced correctly",
		Params: []Param{minVoters},
		Target: schedule.Always(Spare),
		Needs:  needsJoint,
		Cards:  []Card{card(Spare, nil, 3, 4), card(Leader, nil, 3, 4)},
	}
}

func (replace) Plan(scene Scene) (Planned, error) {
	if wrong := checkVotersLeft(scene, len(scene.Targets)); wrong != nil {
		return Planned{}, wrong
	}
	return planDown(scene)
}

func (replace) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.members.Replace(ctx, node, requestOf(p)) })
}

func (replace) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.release(ctx, p)
}

// transfer transfers leadership.
type transfer struct{}

func (transfer) About() About {
	return About{
		Name: "transfer", Group: members,
		Meaning: "transfers leadership to the target, through the system's own interface",
		Target:  schedule.Always(Follower),
		Needs:   needsMembers,
		Cards:   []Card{card(Follower, nil, 3, 2)},
	}
}

func (transfer) Plan(scene Scene) (Planned, error) {
	if len(scene.Targets) != 1 {
		return Planned{}, &ScheduleError{Key: "target", Value: scene.Target, Allowed: "a single node: there is one leader"}
	}
	return Planned{Nodes: scene.Targets, Detail: "to " + scene.Targets[0]}, nil
}

func (transfer) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		if err := i.members.Transfer(ctx, node); err != nil {
			return "", err
		}
		return node + " leads, as the cluster reports, instead of " + p.Leader, nil
	})
}

func (transfer) Heal(context.Context, *Injector, Planned) (Proof, error) {
	return Proof{Lines: []string{"nothing to undo: the leader may change at any time"}}, nil
}

// churn removes members one after the other, and lets each of them join again.
type churn struct{}

func (churn) About() About {
	return About{
		Name: "churn", Group: members,
		Effect:  histories.FaultEffect{Process: histories.ProcessEnded, Rejoins: true}, // the leader may be the last target
		Meaning: "removes one target after the other, each of which joins again without data, for as long as the step lasts",
		Params: []Param{minVoters, {
			Name: "out", Kind: Duration, Default: "200ms", Least: "0s", Most: "10m",
			Meaning: "how long each of them is no member",
		}},
		Target: schedule.Always(All),
		Needs:  needsMembers,
		Cards:  []Card{card(All, nil, 3, 4)},
	}
}

func (churn) Plan(scene Scene) (Planned, error) {
	if wrong := checkVotersLeft(scene, 1); wrong != nil {
		return Planned{}, wrong
	}
	return Planned{Nodes: scene.Targets, Down: scene.Targets[:1], Detail: strings.Join(scene.Targets, ", then ")}, nil
}

const freePoll = 20 * time.Millisecond

// Inject removes the first target that no other step uses.
func (churn) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	if !i.members.Supported() {
		return Proof{}, membership.ErrNoSystem
	}
	for {
		if at := slices.IndexFunc(p.Nodes, i.members.IsFree); at >= 0 {
			return onEach(p.Nodes[at:at+1], func(node string) (string, error) { return i.removeMember(ctx, node, p) })
		}
		if !control.Sleep(ctx, freePoll) {
			return Proof{}, fmt.Errorf("other steps keep all targets down or removed: %w", ctx.Err())
		}
	}
}

// Sustain removes one target after the other, and lets each join again.
func (churn) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	rounds := 0
	result := func() []string { return []string{fmt.Sprintf("%d members removed and joined again", rounds)} }
	out := slices.IndexFunc(p.Nodes, func(node string) bool { return i.members.IsClaimed(node, p.ID) })
	for next := max(out, 0); ; next++ {
		node := p.Nodes[next%len(p.Nodes)]
		if next != out && !i.members.IsFree(node) {
			if !control.Sleep(ctx, freePoll) {
				return result(), nil
			}
			continue
		}
		// A change that has begun is completed, so that the members are known.
		uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit+p.Params.Duration("out")+i.readyLimit)
		var err error
		if next != out {
			_, err = i.removeMember(uncut, node, p)
		}
		if err == nil && control.Sleep(ctx, p.Params.Duration("out")) {
			if _, err = i.members.Release(uncut, node, requestOf(p)); err == nil {
				rounds++
			}
		}
		cancel()
		if err != nil || ctx.Err() != nil {
			return result(), err
		}
	}
}

// Heal lets the nodes join that are still removed.
func (churn) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	left := func(node string) bool { return i.members.NeedsRelease(node, p.ID) }
	if !slices.ContainsFunc(p.Nodes, left) {
		list, err := i.members.Refresh(ctx) // a change without an answer may have been made
		if err != nil || !slices.ContainsFunc(p.Nodes, left) {
			return Proof{Lines: []string{"nothing left to undo: a majority of the voters lists " + list}}, err
		}
	}
	p.Nodes = slices.DeleteFunc(slices.Clone(p.Nodes), func(node string) bool { return !left(node) })
	return i.release(ctx, p)
}
