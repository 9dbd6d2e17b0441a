package locks

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// requests makes a history of clients that acquire and release at random, and are answered at random.
func requests(random *rand.Rand) []histories.Event {
	const clients, steps = 4, 14
	var events []histories.Event
	process, next := [clients]int{0, 1, 2, 3}, clients
	var open [clients]string // what was asked for
	var holds [clients]bool
	for range steps {
		c := random.IntN(clients)
		e := histories.Event{Index: len(events), Process: process[c], F: open[c]}
		switch asked := open[c] != ""; {
		case !asked && holds[c]:
			e.F = Release
		case !asked:
			e.F = Acquire
		case random.IntN(5) == 0:
			e.Type = histories.Info
		case random.IntN(4) == 0:
			e.Type, e.Refused = histories.Fail, random.IntN(2) == 0
		default:
			e.Type = histories.OK
		}
		open[c] = e.F
		if e.Type != histories.Invoke {
			open[c] = ""
		}
		switch e.Type {
		case histories.OK:
			holds[c] = e.F == Acquire
		case histories.Info:
			process[c], holds[c] = next, false
			next++
		}
		events = append(events, e)
	}
	return events
}

func TestAMutexIsJudgedAsPorcupineWould(t *testing.T) {
	testenv.Slow(t)
	verdicts := make(map[checkers.Verdict]int)
	for seed := range uint64(5000) {
		run := &checkers.Run{History: requests(rand.New(rand.NewPCG(seed, 1)))}
		got := MutexCheckers(checkers.Limits{})[0].Check(t.Context(), run)
		want := (&linearizability.Checker{Model: linearizability.Mutex.Model()}).Check(t.Context(), run)
		if got.Verdict != want.Verdict {
			t.Fatalf("seed %d: %s (%s), by Porcupine %s (%s)\n%+v", seed, got.Verdict, got.Summary, want.Verdict, want.Summary, run.History)
		}
		verdicts[got.Verdict]++
		proved := got.Verdict
		orderer := MutexCheckers(checkers.Limits{})[0].(checkers.Orderer)
		if err := orderer.Orders(t.Context(), run, func(o checkers.Order) error { proved = o.Verdict; return nil }); err != nil || got.Verdict != checkers.Unknown && proved != got.Verdict {
			t.Fatalf("seed %d: %s, and by its order %s (%v)\n%+v", seed, got.Verdict, proved, err, run.History)
		}
	}
	if verdicts[checkers.Valid] < 500 || verdicts[checkers.Invalid] < 500 {
		t.Errorf("%v: the mix proves little", verdicts)
	}
}

func TestARefusedRequestIsNoSecondHolder(t *testing.T) {
	run := &checkers.Run{History: []histories.Event{
		{Process: 1, F: Acquire}, {Index: 1, Process: 1, F: Acquire, Type: histories.OK},
		{Index: 2, Process: 2, F: Acquire}, {Index: 3, Process: 2, F: Acquire, Type: histories.Fail, Refused: true},
		{Index: 4, Process: 1, F: Release}, {Index: 5, Process: 1, F: Release, Type: histories.OK},
	}}
	if r := MutexCheckers(checkers.Limits{})[0].Check(t.Context(), run); r.Verdict != checkers.Valid {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}

func TestAnOrderProvesALongHistoryOfAMutex(t *testing.T) {
	testenv.Slow(t)
	const clients, length = 20, 200_000
	random := rand.New(rand.NewPCG(7, 1))
	run := &checkers.Run{}
	add := func(process int, f string, kind histories.Type) {
		run.History = append(run.History, histories.Event{Index: len(run.History), Process: process, F: f, Type: kind})
	}
	var process [clients]int // 0: asks for nothing
	processes, holder, last := 0, -1, 0
	for len(run.History) < length {
		c := random.IntN(clients)
		switch {
		case process[c] == 0:
			processes++
			process[c] = processes
			add(process[c], Acquire, histories.Invoke)
		case holder < 0: // the one before has freed it, and perhaps does not know yet
			holder = c
			add(process[c], Acquire, histories.OK)
			if last > 0 {
				add(last, Release, []histories.Type{histories.OK, histories.Info}[random.IntN(2)])
			}
		case holder == c:
			add(process[c], Release, histories.Invoke)
			last, process[c], holder = process[c], 0, -1
		case random.IntN(1000) == 0: // it gives up, and does not know that it got nothing
			add(process[c], Acquire, histories.Info)
			process[c] = 0
		}
	}
	if err := histories.Validate(run.History); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	limits := checkers.Limits{Timeout: time.Minute, Memory: 1 << 20} // too little for a search
	orderer := MutexCheckers(limits)[0].(checkers.Orderer)
	err := orderer.Orders(t.Context(), run, func(o checkers.Order) error {
		if o.Verdict != checkers.Valid || o.Method != "unique values" {
			t.Errorf("%s by %s", o.Verdict, o.Method)
		}
		t.Logf("%d operations in order after %s", len(o.Invoked), time.Since(began))
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
