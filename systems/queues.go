package systems

// Queues are what the queues of a system cannot do. The zero value has no restriction.
type Queues struct {
	// Drained is true if a queue cannot be read, so that clients dequeue until it is empty.
	Drained bool
	// Keys is the number of queues that clients use for a whole run. 0: they keep replacing queues by new ones.
	Keys int
}
