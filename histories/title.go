package histories

import "strings"

// FaultTitle returns the name of a fault for people. The fault "term" is "SIGTERM", since texts also have Raft's terms.
func FaultTitle(name string) string {
	if name == "term" {
		return "SIGTERM"
	}
	return name
}

// MissedText returns the description of a fault in the phase [Missed], from the Error of its event. Some errors
// begin with the same words.
func MissedText(reason string) string {
	const prefix = "did not take effect: "
	return prefix + strings.TrimPrefix(reason, prefix)
}
