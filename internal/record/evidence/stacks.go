package evidence

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// MachineCall is a call of an application's state machine that has not returned.
type MachineCall struct{ Text, LookAt string }

var (
	// goFrame matches a function in a stack of Go, and its position.
	goFrame = lazy.Compile(`(?m)^(\S+)\(.*\)\n\s+(\S+:\d+)`)
	// machineMethod matches the methods of the interfaces of hashicorp/raft and dragonboat.
	machineMethod = lazy.Compile(`(\w+)(?:\[\.\.\.\])?\)?\.(Apply|ApplyBatch|Snapshot|Persist|Restore|` +
		`Update|PrepareSnapshot|SaveSnapshot|RecoverFromSnapshot)$`)
	libraryFunction = lazy.Compile(`hashicorp/raft\.|lni/dragonboat/v\d/internal/rsm\.`)
	blockedHeader   = lazy.Compile(`^goroutine .*\[(sync\.(?:RW)?Mutex|chan send|chan receive).*node ([^ \]]+)`)
)

// MachineFunction returns the method of an application that a Raft library has called in a stack, as in
// "store.Apply (store.go:17)"; "" if there is none.
func MachineFunction(stack string) string {
	frames := goFrame.FindAllStringSubmatch(stack, -1)
	caller := slices.IndexFunc(frames, func(frame []string) bool { return libraryFunction.MatchString(frame[1]) })
	if caller < 1 {
		return ""
	}
	method := machineMethod.FindStringSubmatch(frames[caller-1][1])
	if method == nil {
		return ""
	}
	return fmt.Sprintf("%s.%s (%s)", method[1], method[2], path.Base(frames[caller-1][2]))
}

// BlockedMachine returns the first such call that waits for a lock or a channel, in the stacks of a simulation.
func BlockedMachine(stacks string) (MachineCall, bool) {
	for stack := range strings.SplitSeq(stacks, "\n\n") {
		header := blockedHeader.FindStringSubmatch(stack)
		if header == nil {
			continue
		}
		awaited := "lock"
		if strings.HasPrefix(header[1], "chan") {
			awaited = "channel"
		}
		if function := MachineFunction(stack); function != "" {
			return MachineCall{
				Text:   fmt.Sprintf("%s waits for a %s on %s, and has not returned to the library", function, awaited, header[2]),
				LookAt: fmt.Sprintf("the %s in %s, whose stack is in goroutines.txt", awaited, function),
			}, true
		}
	}
	return MachineCall{}, false
}
