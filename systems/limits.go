package systems

// Limits are what a system documents as the most that it accepts. The probe "limits" demands that a request at a limit
// works, and that one above it takes effect completely or not at all. A field that is 0 is not probed.
type Limits struct {
	KeyBytes   int // of a key
	ValueBytes int // of a value; the clients must support large values
	Operations int // the writes of a transaction, and also its conditions
	RangeItems int // that one request reads or deletes
	// BatchBytes is the size of the largest unit in which the system sends, stores or applies several writes. It needs
	// ValueBytes.
	BatchBytes int
	// Sessions is the number of the most recently used sessions whose retries are recognized. It needs
	// [ClientCapabilities].Rewind.
	Sessions int
}

// Queues are what the queues of a system cannot do. The zero value has no restriction.
type Queues struct {
	// Drained is true if a queue cannot be read, so that clients dequeue until it is empty.
	Drained bool
	// Keys is the number of queues that clients use for a whole run. 0: they keep replacing queues by new ones.
	Keys int
}
