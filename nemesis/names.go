package nemesis

import (
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// The names of other packages that a program needs to run a schedule, or to register a fault of its own.
type (
	Schedule      = schedule.Schedule
	Step          = schedule.Step
	RandomSteps   = schedule.RandomSteps
	Demand        = schedule.Demand
	ScheduleError = schedule.Error

	About        = schedule.About
	Param        = schedule.Param
	Params       = schedule.Params
	StepTemplate = schedule.StepTemplate
	Assumption   = schedule.Assumption
	Scene        = schedule.Scene
	View         = schedule.View
	Planned      = schedule.Planned

	Controller = control.Controller
	Members    = membership.System
)

// Card is the former name of [StepTemplate].
//
// Deprecated: use [StepTemplate].
type Card = StepTemplate

// Beyond is the former name of [Assumption].
//
// Deprecated: use [Assumption].
type Beyond = Assumption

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

// LoadSchedule reads a schedule from a YAML file: see [schedule.Load].
func LoadSchedule(path string) (Schedule, error) { return schedule.Load(path) }

// ParseSchedule reads a schedule from YAML: see [schedule.Parse].
func ParseSchedule(data []byte) (Schedule, error) { return schedule.Parse(data) }

// ErrEnded: the process had already exited: see [control.ErrEnded].
var ErrEnded = control.ErrEnded
