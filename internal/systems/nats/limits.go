package nats

import "github.com/capsize-raft/capsize/systems"

// limits has the default of max_payload, less some room for headers. NATS documents no size of a batch, so that is
// twice the largest message.
var limits = systems.Limits{ValueBytes: 1<<20 - 256, BatchBytes: 2 << 20}
