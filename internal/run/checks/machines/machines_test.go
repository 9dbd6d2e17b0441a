package machines

import (
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// counter is a state machine with the peculiarities that are named in its field has.
type counter struct {
	Count         int
	Header        string
	Index         uint64
	Reads         int
	Stamp         int64
	First, Second string
	Order         []string

	node    int
	random  *rand.Rand
	has     string
	machine *Machine
}

func (c *counter) is(word string) bool { return strings.Contains(c.has, word) }

func (c *counter) apply(index uint64) {
	var command []byte
	if c.is("other-log") {
		command = []byte{byte(c.node)}
	}
	c.machine.WillApply(index, command)
	if c.is("disk") && index <= c.Index {
		c.machine.Applied(nil)
		return
	}
	c.Index = index
	c.Count++
	if c.is("random") {
		c.Count += c.node
	}
	result := map[string]any{"count": &c.Count}
	if c.is("local") {
		result["error"] = fmt.Errorf("node %d", c.node)
	}
	if c.is("reads") {
		c.Reads = c.random.IntN(4)
		result["batch"] = c.random.IntN(4)
	}
	if c.is("dated") {
		result["at"] = time.Now().Format(time.TimeOnly)
	}
	if c.is("signed") {
		result["header"] = c.signature()
	}
	if c.is("clock") {
		c.Stamp = time.Now().UnixNano()
		result["text"] = fmt.Sprint("created at ", c.Stamp)
	}
	if both := c.shuffled(); c.is("swap") {
		c.First = both[0]
		c.Second = both[1]
		result["first"] = c.First
	} else if c.is("order") {
		c.Order = both
		result["order"] = both
	}
	if c.is("silent") {
		result = nil
	}
	c.machine.Applied(result)
	time.Sleep(300 * time.Millisecond)
}

func (c *counter) signature() string { return fmt.Sprint("node-0000000", c.node) }

func (c *counter) shuffled() []string {
	return [][]string{{"red", "blue"}, {"blue", "red"}}[c.random.IntN(2)]
}

// unknownFormat precedes a snapshot, so that the comparison cannot decode it.
const unknownFormat = "\x00\x00"

func (c *counter) save(to io.Writer) error {
	switch {
	case c.is("dated"):
		c.Header = time.Now().Format(time.TimeOnly)
	case c.is("signed"):
		c.Header = c.signature()
	case c.is("from-map"):
		c.Order = c.shuffled()
	case c.is("empty"):
		c = &counter{has: c.has}
	}
	if c.is("unknown") {
		_, _ = io.WriteString(to, unknownFormat)
	}
	if c.is("json") {
		return json.NewEncoder(to).Encode(c)
	}
	return gob.NewEncoder(to).Encode(c)
}

func (c *counter) load(from io.Reader) (err error) {
	if c.is("unknown") {
		_, _ = from.Read([]byte(unknownFormat))
	}
	if c.is("json") {
		err = json.NewDecoder(from).Decode(c)
	} else {
		err = gob.NewDecoder(from).Decode(c)
	}
	if c.is("forgets") {
		c.Count = 0
	}
	return err
}

func (c *counter) start(r *Recording) {
	functions := Functions{"Apply", "Snapshot", "Persist", "Restore"}
	c.machine = r.start(&Machine{node: fmt.Sprint("n", c.node+1), group: 1, functions: functions, save: c.save})
}

// compared lets two nodes apply all entries, and a third one begin with a snapshot of the first. The second one may
// restart and keep its state.
func compared(t *testing.T, has string, localFields ...string) []Observation {
	t.Helper()
	const snapshotAt, last = 100, 500
	recording := Begin(10, func() bool { return true }, Decoder{})
	var snapshot strings.Builder
	for node := range 3 {
		c := &counter{node: node, has: has, random: rand.New(rand.NewPCG(1, uint64(node)))}
		c.start(recording)
		if node == 1 && c.is("restarts") {
			for index := range uint64(snapshotAt) {
				c.apply(index + 1)
			}
			c.start(recording)
		}
		index := uint64(1)
		var err error
		if node == 2 {
			index = snapshotAt + 1
			err = c.machine.Restore(strings.NewReader(snapshot.String()), c.load)
		}
		for ; index <= last; index++ {
			if node > 0 || index != snapshotAt+1 {
				c.apply(index)
				continue
			}
			taken, saved := c.machine.Snapshot(), new(*c)
			if c.is("live") {
				saved = c
			}
			c.apply(index)
			err = taken.Persist(func(copied io.Writer) error { return saved.save(io.MultiWriter(&snapshot, copied)) })
			taken.Release()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return recording.Compare(time.Time{}, localFields, func() {})
}

// judged returns "valid", "warning", or what to look at for a violation. It also returns all that was observed.
func judged(t *testing.T, has string, localFields ...string) (verdict, text string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var run checkers.Run
		lookAt := make(map[string]string)
		for _, o := range compared(t, has, localFields...) {
			run.History = append(run.History, histories.Event{
				Process: histories.Observer, F: evidence.MachinesEvent, Key: o.Key, Error: o.Text,
			})
			lookAt[o.Text] = o.LookAt
			text += o.Text + "\n"
		}
		verdict = "valid"
		if result := (Checker{}).Check(t.Context(), &run); result.Verdict == checkers.Invalid {
			verdict = lookAt[result.Summary]
		} else if len(Warnings(run.History)) > 0 {
			verdict = "warning"
		}
	})
	return verdict, text
}

func TestOnlyAValueThatDiffersInAResultAndInTheStateIsAViolation(t *testing.T) {
	const apply = "Apply, which must depend"
	for _, format := range []string{"json", "gob", "unknown"} {
		for has, want := range map[string]string{
			"": "valid", "disk restarts": "valid",
			"local": "warning", "dated": "warning", "signed": "warning", "local reads": "warning",
			"order from-map": "warning", "disk live": "warning", "random silent": "warning",
			"random": apply, "random signed": apply, "clock": apply, "clock reads": apply, "swap": apply, "order": apply,
			"restarts": "Apply, which gets old entries", "other-log": "the log store",
			"forgets": "Restore", "local forgets": "Restore", "live": "Snapshot and Persist",
		} {
			if got, text := judged(t, has+" "+format); !strings.HasPrefix(got, want) {
				t.Errorf("%s %s: %q, want %q:\n%s", has, format, got, want, text)
			}
		}
	}
}

func TestEveryOtherDifferenceShowsItsFieldsOrItsBytes(t *testing.T) {
	for has, want := range map[string]string{
		"random silent dated json":    "Count is 16 on n1 and 32 on n2",
		"clock silent signed gob":     "other differences: Stamp",
		"random silent unknown":       "the bytes from offset",
		"random silent dated unknown": "could not be fully compared",
		"empty json":                  "every snapshot had the same",
		"local json":                  "had data in Order",
	} {
		if got, text := judged(t, has); got != "warning" || !strings.Contains(text, want) {
			t.Errorf("%s: %s, want a warning and %q:\n%s", has, got, want, text)
		}
	}
}

func TestAnotherOrderAfterARestoreIsAWarningOnlyIfSnapshotsKeepTheirOrder(t *testing.T) {
	for _, varies := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			// Most snapshots of a small map have the same order.
			snapshots := 0
			save := func(to io.Writer) error {
				snapshots++
				order := "blue red"
				if varies && snapshots%8 == 0 {
					order = "red blue"
				}
				_, err := io.WriteString(to, unknownFormat+order)
				return err
			}
			load := func(from io.Reader) error {
				_, err := io.ReadAll(from)
				return err
			}
			recording := Begin(10, func() bool { return true }, Decoder{})
			machine := recording.start(&Machine{node: "n1", group: 1, save: save})
			if err := machine.Restore(strings.NewReader(unknownFormat+"red blue"), load); err != nil {
				t.Fatal(err)
			}
			for index := range uint64(sampleEvery) {
				machine.WillApply(index+1, nil)
				machine.Applied(nil)
			}
			observed := observations{all: recording.Compare(time.Time{}, nil, func() {})}
			if warns := observed.find(evidence.RestoreDiffers) != nil; warns == varies {
				t.Errorf("the order varies: %t, but the observations are %+v", varies, observed.all)
			}
		})
	}
}

func TestALocalFieldIsIgnoredAndHidesNoOther(t *testing.T) {
	if got, text := judged(t, "random gob", "COUNT"); got != "valid" {
		t.Errorf("%s:\n%s", got, text)
	}
	if got, text := judged(t, "random clock gob", "count"); !strings.HasPrefix(got, "Apply") {
		t.Errorf("%s:\n%s", got, text)
	}
}

func TestAResultIsRenderedWithoutAddressesAndWithinItsLimits(t *testing.T) {
	type ring struct{ next *ring }
	cycle := new(ring)
	cycle.next = cycle
	got := string(render([]any{new(7), errors.New("a\n"), []byte(`{"b":1}`), map[int]bool{2: true, 1: false}, t.Log}))
	if want := `[7,{"s":"a\n"},{"b":1},{"1":false,"2":true},null]`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	for _, large := range []any{cycle, make([]int, 1<<20), strings.Repeat("\xff", 1<<20)} {
		if text := render(large); len(text) > 4*maxTextBytes || !json.Valid(text) {
			t.Errorf("%.100s has %d bytes", text, len(text))
		}
	}
}

func TestOnlyAWarningIsSetAsideAsAGuess(t *testing.T) {
	warning := Observation{Key: evidence.StatesDiffer, Fields: []string{"Hits", "Stamp"}}
	if got := warning.Guesses(); len(got) != 2 || got[1].Ground.Suffices() || !strings.Contains(got[1].Subject, "Stamp") {
		t.Errorf("a warning has the guesses %+v", got)
	}
	if got := (Observation{Key: evidence.SnapshotsConstant}).Guesses(); len(got) != 1 {
		t.Errorf("a warning without a field has the guesses %+v", got)
	}
	if got := (Observation{Key: evidence.MachinesCompared}).Guesses(); len(got) > 0 {
		t.Errorf("a complete comparison has the guesses %+v", got)
	}
}

func TestAnIntegerEqualsTheFloatThatJSONMakesOfIt(t *testing.T) {
	if a, b := string(render(uint64(178))), string(render(178.0)); a != b || a == string(render(178.5)) {
		t.Errorf("178 is rendered as %s, and 178.0 as %s", a, b)
	}
}
