package reports

import (
	"fmt"
	"strings"
)

// NightAssertion is an assertion for Antithesis that some run of its system must reach.
type NightAssertion struct {
	System  string `json:"system" mask:"-"` // with its release, if the plans name one
	Type    string `json:"type"`            // "Always", "Sometimes", "Reachable"
	Message string `json:"message"`
	Place   string `json:"place,omitempty"` // in the source
	Reached bool   `json:"reached,omitempty"`
}

// maxUnreached is the number of assertions of a system that the reports name.
const maxUnreached = 20

// unreached returns a notice for each system with assertions that no run reached. During a nightly run, later runs may
// reach them.
func (n *Night) unreached() []notice {
	if n.Ended.IsZero() {
		return nil
	}
	var systems []string
	names := make(map[string][]string)
	for _, a := range n.Assertions {
		if a.Reached {
			continue
		}
		if names[a.System] == nil {
			systems = append(systems, a.System)
		}
		name := a.Type + " " + short(oneLine(a.Message), 100)
		if a.Place != "" {
			name += " (" + a.Place + ")"
		}
		names[a.System] = append(names[a.System], name)
	}
	var list []notice
	for _, system := range systems {
		all := names[system]
		text := fmt.Sprintf("No run of %s reached %s: %s", system, plural(len(all), "assertion"),
			strings.Join(all[:min(len(all), maxUnreached)], "; "))
		if more := len(all) - maxUnreached; more > 0 {
			text += fmt.Sprintf("; and %d more, in nightly.json", more)
		}
		list = append(list, notice{Text: text + "."})
	}
	return list
}
