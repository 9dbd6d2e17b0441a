package harness

import (
	"os"
	"strings"
	"testing"
)

func TestOnlyItsSettingsGiveAMaelstromProgramAbilities(t *testing.T) {
	for settings, want := range map[string]struct{ isValid, isDurable, hasStatus bool }{
		"":                           {true, false, false},
		"durable=true":               {true, true, false},
		"durable=false status=true":  {true, false, true},
		"durable=true durable=false": {true, false, false},
		"durable=yes":                {},
		"snapshots=true":             {},
	} {
		plan := DefaultPlan()
		plan.System = "maelstrom"
		plan.NodeBinary = os.Args[0]
		plan.Settings = strings.Fields(settings)
		if err := Validate(&plan); (err == nil) != want.isValid {
			t.Fatalf("%s: %v", settings, err)
		}
		if !want.isValid {
			continue
		}
		resolved, _ := resolve(plan)
		if resolved.claimsDurability() != want.isDurable || declares(&plan, hasStatus) != want.hasStatus {
			t.Errorf("%s: durable %t, status %t", settings, resolved.claimsDurability(), declares(&plan, hasStatus))
		}
		if space, err := Space(&plan); err != nil || len(space.Settings) > 0 {
			t.Errorf("%s: a search draws %v: %v", settings, space.Settings, err)
		}
	}
}
