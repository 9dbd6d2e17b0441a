package nats

import "github.com/capsize-raft/capsize/systems"

// limits has the default of max_payload, less some room for headers, and more than the 256 KiB of proposals that a
// leader puts into one append.
var limits = systems.Limits{ValueBytes: 1<<20 - 256, BatchBytes: 2 << 20}
