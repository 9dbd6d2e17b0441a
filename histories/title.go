package histories

import "strings"

// FaultTitle returns the name of a fault for people. The fault "term" is "SIGTERM", since texts also have Raft's terms.
func FaultTitle(name string) string {
	if name == "term" {
		return "SIGTERM"
	}
	return name
}

// StepTitle is like [FaultTitle], for a step that was chosen for an entry of --nemesis. An entry such as clock-pause
// names one use of its fault, so it becomes the title.
func StepTitle(name, entry string) string {
	if isOneName(entry) && strings.HasPrefix(entry, name+"-") {
		return entry
	}
	return FaultTitle(name)
}

// Title returns the name of the step's fault for people. See [StepTitle].
func (f *Fault) Title() string { return StepTitle(f.Name, f.Drawn) }

// EntryBeside returns the entry of --nemesis that a text must mention beside the title of a step, so that the user
// recognizes what they have asked for. It returns "" if the title is enough.
func EntryBeside(name, entry string) string {
	if !isOneName(entry) || entry == name || entry == StepTitle(name, entry) {
		return ""
	}
	return entry
}

// isOneName reports whether a value of [Fault].Drawn is the name of one fault, group or scenario. The step of a swarm
// has a list instead.
func isOneName(entry string) bool {
	return entry != "" && entry != "all" && !strings.Contains(entry, ",")
}

// MissedText returns the description of a fault in the phase [Missed], from the Error of its event. Some errors
// begin with the same words.
func MissedText(reason string) string {
	const prefix = "did not take effect: "
	return prefix + strings.TrimPrefix(reason, prefix)
}
