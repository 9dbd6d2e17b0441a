package checkers

import "github.com/capsize-raft/capsize/checkers/internal/statistics"

// Availability measures outages, and the recovery time after each fault. It is never invalid, since a cluster without a
// majority may refuse to serve. It is unknown where no operation succeeded.
type Availability = statistics.Availability

// Clocks reports the offsets of the nodes' wall clocks. It is never invalid, since a correct system tolerates any
// offset.
type Clocks = statistics.Clocks

// Messages counts the messages of the nodes, as Maelstrom does. It is always valid.
type Messages = statistics.Messages

// Stats counts the clients' operations. A run with too few successful ones is unknown. If there is a minimum, so is
// a run in which the system answers only reads, from the start or since the last fault.
type Stats = statistics.Stats
