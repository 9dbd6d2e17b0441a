package operations_test

import (
	"fmt"

	"github.com/capsize-raft/capsize/internal/checkers/operations"
)

// A session writes version 5 of a key and then reads version 4.
func ExampleChecker() {
	checker := operations.New(operations.Options{})
	checker.Add(operations.Op{Session: 1, Key: "x", Write: true, Version: 5})
	checker.Add(operations.Op{Session: 1, Key: "x", Version: 4})
	for _, v := range checker.Result().Violations {
		fmt.Printf("%s: %s\n", v.Guarantee, v.Text)
	}
	// Output: read-your-writes: session 1 wrote version 5 of x, and then read version 4 of x
}
