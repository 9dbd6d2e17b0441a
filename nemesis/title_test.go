package nemesis

import "testing"

func TestTheProgressNamesTheGroupOfARole(t *testing.T) {
	for want, p := range map[string]Planned{
		"kill n3 (leader of group 7)": {Fault: "kill", Detail: "n3", Target: "leader", Group: "7"},
		"kill n3 (leader)":            {Fault: "kill", Detail: "n3", Target: "leader"},
		"kill n3 (one)":               {Fault: "kill", Detail: "n3", Target: "one", Group: "7"},
	} {
		if got := titleOf(p); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
