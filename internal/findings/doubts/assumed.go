package doubts

// FirstAssumedProcess is the first of the processes whose operations stand for the missing beginning of a history.
// Readers of histories choose numbers far below and above it, so a checker can tell those operations from the file's.
const FirstAssumedProcess = 3 << 28

// IsAssumed reports whether the operations of a process stand for the missing beginning of a history.
func IsAssumed(process int) bool {
	return FirstAssumedProcess <= process && process < FirstAssumedProcess+1<<27
}
