package hooks

import "testing"

func TestOnlyFunctionsOutsideOfAllModulesAreStandard(t *testing.T) {
	for function, want := range map[string]bool{
		"net/http.(*Server).Serve": true,
		"time.goFunc":              true,
		"labs.Run":                 true,
		"main.serve.func1":         false,
		"lab.Make":                 false,
		"lab/raft.Make":            false,
		"6.5840/raft1.Make":        false,
		"github.com/hashicorp/raft.(*Raft).goFunc": false,
	} {
		if got := isStandard(function, []string{"lab"}); got != want {
			t.Errorf("isStandard(%q) = %t", function, got)
		}
	}
}
