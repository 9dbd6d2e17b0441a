package harness

import "testing"

func TestWhichSystemsReportTheAppliedTerm(t *testing.T) {
	status := func(path, more string) string {
		return systemFile + `status: {method: GET, path: "` + path + `", term: term, leader: "{{.Answer.leads}}"` + more + "}\n"
	}
	for name, c := range map[string]struct {
		plan *Plan
		want bool
	}{
		"a file without a status":             {describedPlan(t, systemFile), false},
		"a file":                              {describedPlan(t, status("/status", "")), false},
		"a file that says so":                 {describedPlan(t, status("/status", ", applied-term: true")), true},
		"a file for etcd, older than the key": {describedPlan(t, status("/v3/maintenance/status", "")), true},
		"etcd":                                {&Plan{System: "etcd"}, true},
		"a library":                           {&Plan{System: "hashicorp-raft"}, false},
	} {
		if got := mustResolve(t, *c.plan).system.promises.AppliedTerms; got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
