package runtime

// Libraries link to the runtime's functions that read the real clock. In the copy of a simulated program they link to
// these, which read the clocks of the process.

import _ "unsafe" // for go:linkname

//go:linkname capsizeNow
func capsizeNow() (sec int64, nsec int32, mono int64) { return time_runtimeNow() }

//go:linkname capsizeNanotime
func capsizeNanotime() int64 {
	_, _, mono := time_runtimeNow()
	return mono
}

//go:linkname capsizeWalltime
func capsizeWalltime() (sec int64, nsec int32) {
	sec, nsec, _ = time_runtimeNow()
	return sec, nsec
}
