package invariants_test

import (
	"fmt"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// Two nodes become leader of the same term.
func ExampleChecker() {
	checker := invariants.New(invariants.Options{})
	for _, line := range []string{
		`{"seq":1,"inc":1,"node":"n1","ev":"boot"}`,
		`{"seq":2,"inc":1,"node":"n1","ev":"leader","t":1}`,
		`{"seq":1,"inc":1,"node":"n2","ev":"boot"}`,
		`{"seq":2,"inc":1,"node":"n2","ev":"leader","t":1}`,
	} {
		event, err := invariants.Decode([]byte(line))
		if err != nil {
			fmt.Println(err)
			return
		}
		checker.Add(event)
	}
	for _, v := range checker.Finish().Violations {
		fmt.Printf("%s: %s\n", v.Invariant, v.Explanation)
	}
	// Output: I1: n2 and n1 both became leader of term 1.
}
