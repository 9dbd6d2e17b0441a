package faultspec

// VirtualNode is the only node in the survey of a cluster in virtual time, whose nodes all have the same abilities.
const VirtualNode = "virtual time"

// The abilities in which clusters in virtual time differ. Each such cluster can cut links, and pause, kill and start
// processes.
const (
	CutResets     = "partitions.reset" // reset the connections of a cut link
	Holds         = "hold"             // hold messages and requests
	WallClock     = "clock.wall"       // set the wall clock, and change its rate
	TimeoutClock  = "clock.timeouts"   // change the rate of the clock for timeouts
	KillPoints    = "disk.kill"        // end a process within a write or an fsync
	Goroutines    = "goroutines"       // delay one kind of goroutine
	BitFlips      = "files.flip"       // change one bit of a file
	Stops         = "stop"             // ask a process to exit
	DataDirectory = "data directory"   // know where a node keeps its data
)

// PacketShapes are the abilities of a simulated network that applies a [Shape], except for garbling.
var PacketShapes = []string{PacketDelay, PacketLoss, PacketDuplicate, PacketReorder, PacketCorrupt, PacketRate}

// Simulated returns the abilities of a cluster in virtual time that has these.
func Simulated(names ...string) []Ability {
	abilities := make([]Ability, len(names))
	for i, name := range names {
		abilities[i] = Ability{Name: name, How: "simulation"}
	}
	return abilities
}
