package conform

import (
	"github.com/capsize-raft/capsize/internal/systems/command"
)

// additions are the keys that a first system file may lack, beginning with the one that gains most.
var additions = []struct {
	key, gain string
	isMissing func(*command.Spec) bool
}{
	{
		"status", "faults can aim at the leader, and two leaders in a term are noticed (docs/administration.md)",
		func(s *command.Spec) bool { return s.Status == nil && s.LeaderLine+s.RoleLine == "" },
	},
	{
		"data", "the rules about restarts and power failures apply (docs/system-file.md)",
		func(s *command.Spec) bool { return s.Data == "" },
	},
	{
		"model", "each answer is checked against your own promises (docs/models.md)",
		func(s *command.Spec) bool { return s.Model == nil && len(s.Client.Changes) > 0 },
	},
	{
		"members", "nodes are added and removed (docs/administration.md)",
		func(s *command.Spec) bool { return s.Members == nil },
	},
	{
		"transfer", "the leadership is handed over (docs/administration.md)",
		func(s *command.Spec) bool { return s.Transfer == nil },
	},
}

// nextStep proposes the most useful key that a system file lacks. It reports false if the file has them all.
func nextStep(file *command.Spec) (Finding, bool) {
	for _, a := range additions {
		if a.isMissing(file) {
			return Finding{
				Guarantee: a.key, Meaning: "the file describes all that the system offers", Outcome: Next,
				Seen: "add the key " + a.key + " if you can, so that " + a.gain,
			}, true
		}
	}
	return Finding{}, false
}
