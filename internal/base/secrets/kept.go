package secrets

import (
	"maps"
	"slices"
)

// keptValues are the values that systems have given out. They last as long as their run, because a search has many
// thousands of runs, and every line of a log is searched for every value.
type keptValues struct {
	areExpected bool
	runs        int            // how many have begun, which also numbers them
	active      []int          // ascending
	lastRun     map[string]int // by value: the last run that it may belong to
}

// ExpectKept makes [InUse] true before a system gives out its first value.
func ExpectKept() {
	resolved.Lock()
	defer resolved.Unlock()
	resolved.kept.areExpected = true
}

// BeginRun keeps the values of [AddKept] hidden until end is called. Runs may overlap.
func BeginRun() (end func()) {
	resolved.Lock()
	defer resolved.Unlock()
	kept := &resolved.kept
	kept.runs++
	run := kept.runs
	kept.active = append(kept.active, run)
	return func() {
		resolved.Lock()
		kept.active = slices.DeleteFunc(kept.active, func(other int) bool { return other == run })
		resolved.Unlock()
		ForgetKept()
	}
}

// AddKept hides a value that a system has given out, such as a token.
func AddKept(value string) {
	resolved.Lock()
	defer resolved.Unlock()
	kept := &resolved.kept
	if kept.lastRun == nil {
		kept.lastRun = make(map[string]int)
	}
	kept.areExpected = true
	kept.lastRun[value] = kept.runs
	resolved.hidden.Add(value)
}

// HasKept reports whether a value of [AddKept] is hidden.
func HasKept() bool {
	resolved.RLock()
	defer resolved.RUnlock()
	return len(resolved.kept.lastRun) > 0
}

// ForgetKept no longer hides those values of [AddKept] that cannot belong to an active run.
func ForgetKept() {
	resolved.Lock()
	defer resolved.Unlock()
	kept := &resolved.kept
	before := len(kept.lastRun)
	maps.DeleteFunc(kept.lastRun, func(_ string, last int) bool { return len(kept.active) == 0 || last < kept.active[0] })
	if len(kept.lastRun) == before {
		return
	}
	resolved.hidden = Values{readers: resolved.hidden.readers}
	values := slices.AppendSeq(slices.Collect(maps.Values(resolved.values)), maps.Keys(kept.lastRun))
	for _, s := range resolved.unnamed {
		values = append(values, s.Value)
	}
	slices.Sort(values)
	for _, value := range values {
		resolved.hidden.Add(value)
	}
}
