package histories

// InitialProcess performs the writes of [Beginning]. It is below the numbers that readers of histories choose, and
// above those of clients.
const InitialProcess = 1<<30 - 1

// Beginning returns a function that passes events on to yield, with a write of value in front of the first operation on
// each register: so a history of registers that were not empty becomes one of empty registers. It numbers the events. A
// register is a key of the operations read, write and cas, or of the micro-operations r and w.
func Beginning(value int64, yield func(*Event) error) func(*Event) error {
	begun := make(map[string]bool)
	count := 0
	next := func(e *Event) error {
		e.Index = count
		count++
		return yield(e)
	}
	write := func(at *Event, f, key string, v Value) error {
		for _, kind := range []Type{Invoke, OK} {
			if err := next(&Event{Time: at.Time, Process: InitialProcess, Type: kind, F: f, Key: key, Value: v}); err != nil {
				return err
			}
		}
		return nil
	}
	return func(e *Event) error {
		if e.Type == Invoke && e.Process >= 0 && e.Process != InitialProcess { // the last of several beginnings counts
			micros, several := e.Value.Micros()
			switch {
			case several && e.F == "txn":
				var empty []Micro
				for _, m := range micros {
					if m.F != "append" && !begun[m.Key] {
						begun[m.Key] = true
						empty = append(empty, Micro{F: "w", Key: m.Key, Value: Int(value)})
					}
				}
				if len(empty) > 0 {
					if err := write(e, e.F, "", Micros(empty...)); err != nil {
						return err
					}
				}
			case (e.F == "read" || e.F == "write" || e.F == "cas") && !begun[e.Key]:
				begun[e.Key] = true
				if err := write(e, "write", e.Key, Int(value)); err != nil {
					return err
				}
			}
		}
		return next(e)
	}
}

// IsInitial reports whether the operation is a write that [Beginning] added, which no client has performed.
func (o Operation) IsInitial() bool { return o.Process == InitialProcess }

// Recorded returns the position that each event had before [Beginning] added writes; -1 for an event of such a write.
func Recorded(events []Event) []int {
	positions := make([]int, len(events))
	added := 0
	for i := range events {
		if positions[i] = i - added; events[i].Process == InitialProcess {
			positions[i] = -1
			added++
		}
	}
	return positions
}

// Emptied makes the registers of transactions empty at the beginning, where [Beginning] added a write: reads of the
// initial value become reads of nothing. Only the order of real time puts an added write first, but a register that was
// never written is the oldest version in every model. A register keeps the write if a client wrote the same value, or
// read nothing.
func Emptied(events []Event) []Event {
	initial := make(map[string]Value)
	for i := range events {
		if micros, is := events[i].Value.Micros(); is && events[i].Process == InitialProcess {
			for _, m := range micros {
				initial[m.Key] = m.Value
			}
		}
	}
	if len(initial) == 0 {
		return events
	}
	for i := range events {
		micros, is := events[i].Value.Micros()
		if !is || events[i].Process == InitialProcess {
			continue
		}
		for _, m := range micros {
			value, known := initial[m.Key]
			if known && (m.F == "w" && m.Value.Equal(value) || m.F == "r" && m.Value.IsNil() && events[i].Type == OK) {
				delete(initial, m.Key)
			}
		}
	}
	all := make([]Event, 0, len(events))
	for _, e := range events {
		if micros, is := e.Value.Micros(); is {
			var kept []Micro
			for _, m := range micros {
				if value, known := initial[m.Key]; known && e.Process == InitialProcess {
					continue
				} else if known && m.F == "r" && m.Value.Equal(value) {
					m.Value = Nil
				}
				kept = append(kept, m)
			}
			if e.Value = Micros(kept...); len(kept) == 0 && e.Process == InitialProcess {
				continue
			}
		}
		e.Index = len(all)
		all = append(all, e)
	}
	return all
}

// InitialLearners returns the nodes that had not become voters when the clients began.
func InitialLearners(events []Event) (nodes []string) {
	for i := 0; i < len(events) && events[i].Process < 0; i++ {
		if e := &events[i]; e.F == Learner {
			nodes = append(nodes, e.Node)
		}
	}
	return nodes
}
