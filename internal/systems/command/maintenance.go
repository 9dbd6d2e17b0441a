package command

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/systems"
)

// Action is a call that must not change what clients see, such as a compaction.
type Action struct {
	Call `yaml:",inline"`
	// First is a call that runs before the action. The action's templates get the whole answer of that call as
	// `.Answer`. An action cannot have both `first` and `before`.
	First *Call `yaml:"first,omitempty"`
}

// actionView is the data of the templates of an action with a first call.
type actionView struct {
	*nodeView
	Answer any // decoded JSON, or a string
}

func (s *Spec) compileMaintenance() error {
	for _, name := range slices.Sorted(maps.Keys(s.Maintenance)) {
		action, where := s.Maintenance[name], "maintenance."+name
		if action == nil || !plainName.MatchString(name) {
			return fmt.Errorf("maintenance: %q: want a name of letters, digits, dot and dash, with a request or a command",
				name)
		}
		if err := s.compileCall(where, "maintain", &action.Call, nil); err != nil {
			return err
		}
		if action.First == nil {
			continue
		}
		if action.Program || action.First.Program {
			return fmt.Errorf("%s.first: the client program performs a whole action, so it needs no first call", where)
		}
		if len(action.Before) > 0 {
			return fmt.Errorf("%s.first: want it as a step under before, with keep instead of .Answer", where)
		}
		delete(s.calls, where) // its templates cannot be tried without an answer
		if err := s.compileCall(where+".first", "", action.First, nil); err != nil {
			return err
		}
	}
	return nil
}

// addMaintenance adds the capability of the key maintenance.
func (s *System) addMaintenance(can *systems.Capabilities) {
	if len(s.spec.Maintenance) == 0 {
		return
	}
	can.Maintenance = make(map[string]func(context.Context, clusters.Cluster, string) error)
	for name := range s.spec.Maintenance {
		can.Maintenance[name] = func(ctx context.Context, c clusters.Cluster, node string) error {
			_, err := systems.AskLeader(ctx, c.Nodes(), node, true, func(node string) error {
				return s.maintain(ctx, c, name, node)
			})
			return err
		}
	}
}

// maintain performs an action on a node once.
func (s *System) maintain(ctx context.Context, c clusters.Cluster, name, node string) error {
	action := s.spec.Maintenance[name]
	in := invocation{node: node, args: map[string]any{"action": name}}
	if action.First != nil {
		answer, err := s.call(ctx, c, action.First, in)
		if err != nil {
			return fmt.Errorf("%s on %s: first call: %w", name, node, err)
		}
		in.view = actionView{s.viewOf(c, node), decode(answer.data)}
	}
	if _, err := s.call(ctx, c, &action.Call, in); err != nil {
		return fmt.Errorf("%s on %s: %w", name, node, err)
	}
	return nil
}

// DropCommands removes the members, the transfer, the actions and the faults that need a command which canRun rejects.
// It returns these commands by their keys in the file.
func (s *Spec) DropCommands(canRun func(argv []string) bool) map[string][]string {
	dropped := make(map[string][]string)
	drops := func(key string, call *Call) bool {
		for _, argv := range call.Commands() {
			if !canRun(argv) {
				dropped[key+".command"] = argv
				return true
			}
		}
		return false
	}
	s.Faults = maps.Clone(s.Faults)
	maps.DeleteFunc(s.Faults, func(name string, f *Fault) bool {
		return drops("faults."+name+".inject", &f.Inject.Call) || drops("faults."+name+".heal", f.Heal)
	})
	s.Maintenance = maps.Clone(s.Maintenance)
	maps.DeleteFunc(s.Maintenance, func(name string, a *Action) bool {
		return drops("maintenance."+name, &a.Call) || drops("maintenance."+name+".first", a.First)
	})
	if r := s.Recreate; r != nil && (drops("recreate.create", r.Create) || drops("recreate.delete", r.Delete)) {
		s.Recreate = nil
	}
	findsLeader := !s.changesMembers() || !drops("status", &s.Status.call)
	if s.Transfer != nil && (drops("transfer", &s.Transfer.Call) || !findsLeader) {
		s.Transfer = nil
	}
	if s.Members == nil {
		return dropped
	}
	lacks := drops("members.list", &s.Members.List.Call) || !findsLeader
	for key, change := range s.Members.changes() {
		lacks = change != nil && drops("members."+key, &change.Call) || lacks
	}
	if lacks {
		s.Members = nil
	}
	return dropped
}

// RequiredCommands returns the commands on nodes without which no run works, by their keys in the file.
func (s *Spec) RequiredCommands() map[string][]string {
	required := make(map[string][]string)
	for where, call := range s.calls {
		top, _, _ := strings.Cut(where, ".")
		top, _, _ = strings.Cut(top, "[")
		isRequired := slices.Contains([]string{"ready", "form", "after-restart", "client", "state", "stop"}, top) ||
			top == "status" && where != top // a run can do without the status command itself
		if isRequired && len(call.Command) > 0 {
			required[where+".command"] = call.Command
		}
	}
	return required
}
