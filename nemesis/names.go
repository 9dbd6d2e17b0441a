package nemesis

import "github.com/capsize-raft/capsize/nemesis/schedule"

// These types of package schedule occur in the methods of a [Fault] and in a schedule.
type (
	Schedule = schedule.Schedule
	Step     = schedule.Step

	About   = schedule.About
	Param   = schedule.Param
	Params  = schedule.Params
	Scene   = schedule.Scene
	View    = schedule.View
	Planned = schedule.Planned
)

// The types of parameters: see [schedule.Kind].
const (
	Choice   = schedule.Choice
	Duration = schedule.Duration
	Number   = schedule.Number
	Count    = schedule.Count
	Size     = schedule.Size
	Text     = schedule.Text
)

// The roles that a target can name: see [schedule.Roles].
const (
	One      = schedule.One
	Leader   = schedule.Leader
	Follower = schedule.Follower
	Spare    = schedule.Spare
	Minority = schedule.Minority
	Majority = schedule.Majority
	All      = schedule.All
	Removed  = schedule.Removed
	Learner  = schedule.Learner
	Origin   = schedule.Origin
)

// ParseSchedule reads a schedule from YAML: see [schedule.Parse].
func ParseSchedule(data []byte) (Schedule, error) { return schedule.Parse(data) }
