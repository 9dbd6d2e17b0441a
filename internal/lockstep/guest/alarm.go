package guest

import "time"

// Alarm calls a function at a time that must not affect a simulation before it has come.
//
// Go's runtime decides by all of its timers when to wake which thread, so under a supervisor even a distant timer
// changes the order of the threads. There the supervisor keeps the time of an alarm, and anywhere else it is an
// ordinary timer.
type Alarm struct {
	timer *time.Timer
	file  *timerFile
}

// NewAlarm returns an alarm that calls f in another goroutine, once for each time that was set. The caller must close
// it.
func NewAlarm(f func()) *Alarm {
	if IsSupervised() {
		if file, err := newTimerFile(f); err == nil { // otherwise only the order of the threads may differ
			return &Alarm{file: file}
		}
	}
	timer := time.AfterFunc(time.Hour, f)
	timer.Stop()
	return &Alarm{timer: timer}
}

// Set replaces the time of the alarm.
func (a *Alarm) Set(after time.Duration) {
	if a.file != nil {
		a.file.set(after)
		return
	}
	a.timer.Reset(after)
}

// Close ends the alarm. A call of its function may still be under way.
func (a *Alarm) Close() {
	if a.file != nil {
		a.file.close()
		return
	}
	a.timer.Stop()
}
