package expvar

import "runtime"

func capsizeVars() *Map { return runtime.CapsizeVar(&vars, 5) }
