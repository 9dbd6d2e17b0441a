package faultspec

import "github.com/capsize-raft/capsize/internal/base/lists"

// VirtualNode stands for all nodes in the survey of a simulated cluster, because they all have the same abilities.
const VirtualNode = "virtual time"

// Only some simulated clusters have the following abilities. All of them can cut links, and pause, kill and start
// processes.
const (
	// CutResets is the ability to reset the connections of a link that is cut.
	CutResets = "partitions.reset"
	// Holds is the ability to hold back messages and requests.
	Holds = "hold"
	// WallClock is the ability to set the wall clock and to change its rate.
	WallClock = "clock.wall"
	// TimeoutClock is the ability to change the rate of the clock that measures timeouts.
	TimeoutClock = "clock.timeouts"
	// KillPoints is the ability to kill a process in the middle of a write or an fsync.
	KillPoints = "disk.kill"
	// Goroutines is the ability to delay one kind of goroutine.
	Goroutines = "goroutines"
	// BitFlips is the ability to flip one bit of a file.
	BitFlips = "files.flip"
	// Stops is the ability to ask a process to exit.
	Stops = "stop"
	// DataDirectory means that the cluster knows where a node keeps its data.
	DataDirectory = "data directory"
)

// PacketShapes are the abilities of a simulated network that applies a [Shape], except for garbling.
var PacketShapes = []string{PacketDelay, PacketLoss, PacketDuplicate, PacketReorder, PacketCorrupt, PacketRate}

// Simulated returns an available [Ability] for each name, with "simulation" as its mechanism.
func Simulated(names ...string) []Ability {
	return lists.Map(names, func(name string) Ability { return Ability{Name: name, How: "simulation"} })
}

// IsAnyOther reports whether an ability has no name. It then says why a node lacks all those that it does not list.
func (a Ability) IsAnyOther() bool { return a.Name == "" }
