package machines

import (
	"cmp"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// counter is a state machine with the peculiarities that are named in its field has.
type counter struct {
	Count  int
	Header string

	node    int
	has     string
	machine *Machine
}

func (c *counter) is(word string) bool { return strings.Contains(c.has, word) }

func (c *counter) apply(index uint64) {
	c.machine.Applies()
	c.Count++
	if c.is("random") {
		c.Count += c.node
	}
	result := map[string]any{"count": &c.Count}
	if c.is("local") {
		result["error"] = fmt.Errorf("node %d", c.node)
	}
	if c.is("silent") {
		result = nil
	}
	var command []byte
	if c.is("other-log") {
		command = []byte{byte(c.node)}
	}
	c.machine.Applied(index, command, result)
	time.Sleep(300 * time.Millisecond)
}

func (c *counter) save(to io.Writer) error {
	switch {
	case c.is("dated"):
		c.Header = time.Now().Format(time.TimeOnly)
	case c.is("signed"):
		c.Header = fmt.Sprint("node ", c.node)
	}
	if c.is("binary") {
		return gob.NewEncoder(to).Encode(c)
	}
	return json.NewEncoder(to).Encode(c)
}

func (c *counter) load(from io.Reader) (err error) {
	if c.is("binary") {
		err = gob.NewDecoder(from).Decode(c)
	} else {
		err = json.NewDecoder(from).Decode(c)
	}
	if c.is("forgets") {
		c.Count = 0
	}
	return err
}

// compared lets two nodes apply all entries, and a third one begin with a snapshot of the first.
func compared(t *testing.T, has string) Report {
	t.Helper()
	const snapshotAt, last = 100, 200
	recording := Begin(10, func() bool { return true })
	var snapshot strings.Builder
	for node := range 3 {
		c := &counter{node: node, has: has}
		c.machine = New(c, 1, Functions{"Apply", "Snapshot", "Persist", "Restore"}, c.save)
		c.machine.node = fmt.Sprint("n", node+1)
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
	return recording.Compare(time.Time{})
}

func TestDifferentResultsAreAViolationOnlyIfTheStatesConfirmThem(t *testing.T) {
	for _, format := range []string{"json", "binary"} {
		for has, want := range map[string]string{
			"": "", "dated": "", "signed": "", "random other-log": "",
			"local": "warning", "local dated": "warning", "local signed": "warning",
			"random": "counter.Apply", "random signed": "counter.Apply",
			"forgets": "counter.Restore", "local forgets": "counter.Restore", "live": "counter.Snapshot and Persist",
		} {
			synctest.Test(t, func(t *testing.T) {
				r := compared(t, has+" "+format)
				got := ""
				if r.Diverged != nil {
					got = r.Diverged.LookAt[:strings.IndexAny(r.Diverged.LookAt, ",:")]
				} else if cmp.Or(r.Results, r.States, r.Restore, r.TooNew) != nil {
					got = "warning"
				}
				if got != want {
					t.Errorf("%s %s: %q, want %q", has, format, got, want)
				}
			})
		}
	}
}

func TestStatesThatDifferWithoutTheirResultsAreAWarningWithBothValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := compared(t, "random silent dated")
		if r.Diverged != nil || r.States == nil || !strings.Contains(r.States.Text, "Count is 32 on n1 and 64 on n2") {
			t.Errorf("%+v and %+v", r.Diverged, r.States)
		}
	})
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
