package histories

import "slices"

// updates are the operations that change a system.
var updates = []string{
	"write", "cas", "put", "delete", "add", "add-and-get", "append", "w", "transfer", "enqueue", "send",
	"broadcast", "acquire", "change",
}

// IsUpdate reports whether an operation of a built-in workload changes the system. A transaction does only if one of
// its steps does.
func IsUpdate(f string, argument Value) bool {
	steps, _ := argument.Micros()
	return slices.Contains(updates, f) ||
		slices.ContainsFunc(steps, func(step Micro) bool { return slices.Contains(updates, step.F) })
}
