package rand

import "runtime"

// capsizeGenerator needs no lock: two goroutines that interrupt each other at worst draw the same number.
func capsizeGenerator() *Rand {
	return *runtime.CapsizeStandardVar(&globalRand, 12, func(own **Rand) {
		*own = New(NewPCG(runtime.CapsizeCurrent().Seed(), 0))
	})
}
