package rundir

import "time"

// Condition is a setting of the system or a link delay, without which shrinking has tried a failed test.
type Condition struct {
	Name   string `json:"name"`   // NAME=VALUE of a setting, or as [LinkDelayCondition] returns it
	Needed bool   `json:"needed"` // the failure did not occur without it
	Runs   int    `json:"runs"`   // without it
}

// LinkDelayCondition returns the name of the condition that the links have a delay.
func LinkDelayCondition(delay time.Duration) string { return "a link delay of " + delay.String() }

// LibrarySnapshotsCondition is the name of the condition that the plan has --library-snapshots.
const LibrarySnapshotsCondition = "more frequent snapshots (--library-snapshots)"

// PreloadCondition is the name of the condition that the plan has --preload.
const PreloadCondition = "a large state (--preload)"
