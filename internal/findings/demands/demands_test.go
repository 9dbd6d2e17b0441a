package demands

import (
	"slices"
	"testing"
)

func TestEveryDemandIsCompleteAndHasAKeyOfItsOwn(t *testing.T) {
	for _, d := range All() {
		if d.Key == "" || d.Unmet == "" || d.Checker == "" || d.Class != Safety && d.Class != Liveness {
			t.Errorf("%+v needs a key, a checker, a class, and words for its failure", d)
		}
		if found, _ := ByKey(d.Key); found != d {
			t.Errorf("the key %q is declared twice, but must identify one demand", d.Key)
		}
		if !slices.Contains(Checkers(), d.Checker) {
			t.Errorf("the list of checkers lacks %q", d.Checker)
		}
	}
}
