package command

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// omissions decides whether a client program's answers without a value are a mistake. Many encoders omit a field that
// is null, so a missing value counts as null unless the other answers contradict that. It is safe for concurrent use.
type omissions struct {
	mu          sync.Mutex
	byOperation *map[operationName]valueForms // a pointer keeps [System] comparable
}

type operationName struct{ workload, f string }

// valueForms says in which forms the answers to one kind of operation have had their value.
type valueForms struct {
	omitted     string // an excerpt of the first answer without one
	null, other bool

	// These count the answers in the workload lock.
	failed, succeeded int
}

// note records the answer to an operation that has succeeded. It ignores operations that return nothing, and those for
// which resultOf rejects a missing value anyway.
func (o *omissions) note(r request, a answer, line []byte) {
	returns, known := resultKind(r)
	if !known || returns != number && returns != entries {
		return
	}
	o.update(r, func(forms *valueForms) {
		switch {
		case string(a.Value) == "null":
			forms.null = true
		case a.Value != nil:
			forms.other = true
		case forms.omitted == "":
			forms.omitted = excerpt(line)
		}
	})
}

func (o *omissions) update(r request, change func(*valueForms)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byOperation == nil {
		o.byOperation = &map[operationName]valueForms{}
	}
	name := operationName{r.Workload, r.F}
	forms := (*o.byOperation)[name]
	change(&forms)
	(*o.byOperation)[name] = forms
}

// noteOnLock counts an answer in the workload lock, whose operations many lock services do not have.
func (o *omissions) noteOnLock(r request, a answer) {
	if r.Workload != lockWorkload || r.F == "read" && r.Key == keyscan.ReadyKey {
		return
	}
	o.update(r, func(forms *valueForms) {
		switch a.Type {
		case meansFail:
			forms.failed++
		case meansOK:
			forms.succeeded++
		}
	})
}

// hasOnlyFailed reports whether the program seems to lack an operation of the workload lock.
func (o *omissions) hasOnlyFailed(r request) (only bool) {
	const minFailures = 20
	o.update(r, func(forms *valueForms) { only = forms.failed >= minFailures && forms.succeeded == 0 })
	return only
}

func lockNeeds(f string) string {
	return "client.program fails every " + f + ", which the workload lock needs; choose the workload plain-lock for a " +
		"service with only acquire and release"
}

// mistake returns an error if the program has omitted a value although it writes null elsewhere, or if it has never
// returned one. The checkers would take such a read for a lost write. A lock without reads is a mistake too.
func (o *omissions) mistake() error {
	if o.hasOnlyFailed(request{Workload: lockWorkload, F: "read"}) {
		return errors.New(lockNeeds("read"))
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	var found []string
	for name, forms := range *o.byOperation {
		mayStayEmpty := name.f == "assign" // until a consumer has committed an offset
		neverReturned := !forms.other && !mayStayEmpty
		if forms.omitted != "" && (forms.null || neverReturned) {
			found = append(found, forms.omitted)
		}
	}
	if len(found) == 0 {
		return nil
	}
	return fmt.Errorf("client.program answers without the field \"value\", which must have the result or null: %s",
		slices.Min(found))
}
