package evidence

import "testing"

func TestAnEventOfFewFailedTestsIsNotDecisive(t *testing.T) {
	for failed, want := range map[int]bool{7: false, 8: true} {
		e := SharedEvent{Failed: Share{With: failed, Of: failed}, Passed: Share{Of: 100}}
		if e.IsDecisive() != want {
			t.Errorf("%s: decisive is %t", e.Counts(), !want)
		}
	}
}
