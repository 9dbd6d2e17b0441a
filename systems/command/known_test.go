package command

import (
	"fmt"
	"strings"
	"testing"
)

func TestAnEmptyKnownEntryGetsAWarning(t *testing.T) {
	for list, warns := range map[string]bool{"[{kind: g0}, ~]": true, "[{kind: g0}]": false, "": false} {
		spec, err := Parse("mine.yaml", []byte(Starter("mine.yaml")+"known: "+list+"\n"), ".")
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(spec.Warnings()); strings.Contains(got, "known[1]: the entry is empty") != warns {
			t.Errorf("%s: %s", list, got)
		}
	}
}
