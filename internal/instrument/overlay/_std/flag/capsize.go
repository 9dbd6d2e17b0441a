package flag

import (
	"os"
	"runtime"
)

// capsizeUsage is commandLineUsage, which the initializer of Usage may not refer to.
var capsizeUsage func()

func init() { capsizeUsage = commandLineUsage }

// CapsizeCommandLine returns the process's own CommandLine.
func CapsizeCommandLine() **FlagSet {
	return runtime.CapsizeStandardVar(&CommandLine, 1, func(own **FlagSet) {
		*own = NewFlagSet((*os.CapsizeArgs())[0], ExitOnError)
		(*own).Usage = capsizeUsage
	})
}

// CapsizeUsage returns the process's own Usage.
func CapsizeUsage() *func() {
	return runtime.CapsizeStandardVar(&Usage, 2, func(own *func()) { *own = Usage })
}
