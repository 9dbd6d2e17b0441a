package registers_test

import (
	"fmt"

	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
)

// A stream detects a stale read when the read ends.
func ExampleStream() {
	stream := registers.NewStream()
	for _, value := range []int64{1, 2} {
		stream.Done(stream.Write(value))
	}
	if alarm := stream.Found(stream.Read(), 1); alarm != nil {
		fmt.Println("no linearization:", alarm.Reason)
	}
	// Output: no linearization: overlap
}
