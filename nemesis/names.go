package nemesis

import (
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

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

// ParseSchedule reads a schedule from YAML: see [schedule.Parse].
func ParseSchedule(data []byte) (Schedule, error) { return schedule.Parse(data) }
