package time

import "runtime"

// capsizeCall calls the function of AfterFunc, if and when its process runs.
func capsizeCall(f func()) {
	runtime.CapsizeStep()
	f()
}
