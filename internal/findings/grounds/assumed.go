package grounds

// FirstAssumedProcess is the lowest process number for the operations that Capsize assumes in place of the missing
// beginning of a history. The readers of history files assign numbers far below or above it, so a checker can tell
// assumed operations from recorded ones.
const FirstAssumedProcess = 3 << 28

// IsAssumed reports whether the operations of a process stand for the missing beginning of a history.
func IsAssumed(process int) bool {
	return FirstAssumedProcess <= process && process < FirstAssumedProcess+1<<27
}
