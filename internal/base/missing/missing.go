// Package missing numbers the processes whose operations stand for the missing beginning of a history, so that a
// checker can tell them from the operations of the file.
package missing

// FirstProcess performs the first such operation. Readers of histories choose numbers far below and above it.
const FirstProcess = 3 << 28

// IsAssumed reports whether a process performs such an operation.
func IsAssumed(process int) bool { return FirstProcess <= process && process < FirstProcess+1<<27 }
