package calls

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// functions are the frames of the stacks in these tests. The first one belongs to a library.
var functions = []string{"", "main.handle", "main.get", "main.(*kv).Apply", "main.put", "main.tick"}

func resolve(stack []uintptr) (frames []Frame) {
	for _, number := range stack {
		frames = append(frames, Frame{Function: functions[number]})
	}
	return frames
}

// describe returns the moment of one suspect on n1 between the times 10 and 20.
func describe(s Suspect, resolve Resolver, calls ...Call) string {
	s.Node, s.From, s.To = "n1", 10, 20
	for i := range calls {
		calls[i].At += 10 + time.Duration(i)
		if calls[i].Node == "" {
			calls[i].Node = "n1"
		}
	}
	var words []string
	for _, m := range (&Watch{Suspects: []Suspect{s}}).Moments(calls, resolve) {
		words = append(words, fmt.Sprint(int(m.At)), m.File, m.Call)
		for _, f := range m.Frames {
			words = append(words, f.Function)
		}
	}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}

func request(connection string, thread int) Call {
	return Call{Action: Received, Object: connection, HasKey: true, Thread: thread}
}

func answer(connection string) Call { return Call{Action: Sent, Object: connection, Name: "sendto"} }

func ran(thread, parent int, stack ...uintptr) Call {
	return Call{Thread: thread, Parent: parent, Stack: stack}
}

func TestAnAnswerHasOnlyTheCodeOfItsOwnRequest(t *testing.T) {
	late := answer("a")
	late.At = 20
	elsewhere := answer("a")
	elsewhere.Node = "n2"
	for name, c := range map[string]struct {
		calls []Call
		want  string
	}{
		"one goroutine": {
			[]Call{request("a", 1), ran(1, 0, 2, 1, 0), ran(7, 0, 5, 0), answer("a"), ran(1, 0, 4, 0)},
			"13 main.get main.handle",
		},
		"a goroutine for the request": {[]Call{request("a", 1), ran(2, 1, 1, 0), answer("a")}, "12 main.handle"},
		"another request inside": {
			[]Call{request("a", 1), request("b", 2), ran(2, 0, 4, 0), answer("b"), ran(1, 0, 1, 0), answer("a")},
			"15 main.handle",
		},
		"two requests that both fit": {
			[]Call{request("a", 1), request("b", 2), ran(1, 0, 1, 0), ran(2, 0, 4, 0), answer("a"), answer("b")}, "",
		},
		"no request with the key":   {[]Call{{Action: Received, Object: "a", Thread: 1}, ran(1, 0, 1, 0), answer("a")}, ""},
		"an answer after the end":   {[]Call{request("a", 1), ran(1, 0, 1, 0), late}, ""},
		"an answer of another node": {[]Call{request("a", 1), ran(1, 0, 1, 0), elsewhere}, ""},
	} {
		if got := describe(Suspect{Kind: WrongAnswer}, resolve, c.calls...); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	if got := describe(Suspect{Kind: Acknowledgement}, nil, request("a", 1), answer("a")); got != "11 sendto" {
		t.Errorf("under the supervisor: got %q", got)
	}
}

func TestAnUnsyncedWriteIsTheLastOneToAFileThatHasLostData(t *testing.T) {
	wrote := func(path string, hasKey bool) Call { return Call{Action: Wrote, Object: path, HasKey: hasKey} }
	calls := func() []Call {
		return []Call{wrote("/d/log", true), wrote("/d/log", false), wrote("/d/meta", false), wrote("/d/catalog", true)}
	}
	for lost, want := range map[string]string{"log meta": "11 log", "meta": "12 meta", "snapshot": ""} {
		if got := describe(Suspect{Kind: UnsyncedWrite, Files: strings.Fields(lost)}, nil, calls()...); got != want {
			t.Errorf("%s: got %q, want %q", lost, got, want)
		}
	}
}

func TestAMethodCountsOnlyIfALibraryHasCalledIt(t *testing.T) {
	s := Suspect{Kind: MachineCall, Method: "Apply"}
	got := describe(s, resolve, ran(0, 0, 2, 3, 0), ran(0, 0, 4, 3, 0, 5), ran(0, 0, 3, 1, 0))
	if want := "11 main.put main.(*kv).Apply"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAKeyIsNoPartOfALongerNumber(t *testing.T) {
	w := Watch{Suspects: []Suspect{{}, {Key: "k1"}}}
	for data, want := range map[string]bool{"GET /k1 ": true, "k1": true, "k10 k1?": true, "GET /k10": false, "": false} {
		if w.HasKey([]byte(data)) != want {
			t.Errorf("%q has the key: want %t", data, want)
		}
	}
}
