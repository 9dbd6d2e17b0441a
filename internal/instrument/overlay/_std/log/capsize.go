package log

import (
	"os"
	"runtime"
)

func capsizeStd() *Logger {
	return *runtime.CapsizeStandardVar(&std, 3, func(own **Logger) { *own = New(os.Stderr, "", LstdFlags) })
}
