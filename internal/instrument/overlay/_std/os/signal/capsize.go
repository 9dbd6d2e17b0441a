package signal

import (
	"os"
	"runtime"
)

// capsizeSignals are the signal handlers of a simulated program's process.
type capsizeSignals interface {
	NotifySignals(c chan<- os.Signal, signals []os.Signal)
	StopSignals(c chan<- os.Signal)
	IgnoreSignals(signals []os.Signal)
	ResetSignals(signals []os.Signal)
	IgnoresSignal(signal os.Signal) bool
}

// capsizeProcess returns nil outside a simulated program.
func capsizeProcess() capsizeSignals {
	p, _ := runtime.CapsizeValue().(capsizeSignals)
	return p
}
