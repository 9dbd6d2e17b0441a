package porcupinejson

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
)

// The robustness tests of etcd store each watch with all its responses. Each response becomes an operation, which asks
// for the changes after those of the response before.

// etcdWatch is the function of these operations, and their key, which keeps them apart from the requests to the store.
const etcdWatch = "etcd-watch"

// readWatches reads the files of watches, after the operations. Each watch gets a process of its own. An empty file
// is an error, because the tests never write one.
func (f *file) readWatches(files map[string]io.Reader) (notes []string, err error) {
	process := int64(0)
	requestLists := len(f.lists)
	for i := range f.count {
		process = max(process, int64(f.at(i).process))
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		source := edn.NewJSONReader(files[name])
		_, err := source.Enter()
		first := process + 1
		for err == nil {
			process++
			err = f.readWatch(source, process)
		}
		if !errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("read the watches in %s: %w", name, err)
		}
		if process <= first {
			return nil, fmt.Errorf("%s is empty, so the watches of that client cannot be checked: copy the file again, or "+
				"remove it", name)
		}
	}
	if !f.reportsCreation && dropCreation(f.lists[requestLists:]) {
		notes = append(notes, "no event has IsCreate, as in reports of older releases, so it is not checked")
	}
	return notes, nil
}

// dropCreation removes from responses whether their events create a key, and reports whether they have any event. A
// missing IsCreate means false only if the tests know that field.
func dropCreation(responses []histories.Value) (hasEvents bool) {
	for i, response := range responses {
		all, _ := response.Micros()
		kept := lists.Filter(all, func(m histories.Micro) bool { return m.F != "creates" })
		responses[i] = histories.Micros(kept...)
		hasEvents = hasEvents || len(kept) < len(all)
	}
	return hasEvents
}

func (f *file) readWatch(source *edn.Reader, process int64) error {
	watch, err := source.Next()
	if err != nil {
		return err
	}
	if err := checkKinds(&watch); err != nil {
		return fmt.Errorf("line %d: %w", source.Line(), err)
	}
	asked := get(watch, "Request")
	if asked.Kind != edn.Map {
		return fmt.Errorf("line %d: want an object with Request and Responses", source.Line())
	}
	f.inputs.noteUnknown(&watch, f.given.Input)
	keys := histories.Micro{F: "key", Key: get(asked, "Key").Text}
	if get(asked, "WithPrefix").Int == 1 {
		keys.F = "prefix"
	}
	after := get(asked, "Revision").Int - 1 // negative: the watch begins at the revision that the node has
	answered := false
	for _, r := range get(watch, "Responses").Items {
		changes, upTo, err := f.changesOf(r, get(asked, "WithPrevKV").Int == 1)
		switch {
		case err != nil:
			return fmt.Errorf("line %d: %w", source.Line(), err)
		case upTo == 0: // the creation of the watch, or an error
			continue
		case len(changes) == 0 && !answered && upTo < after: // the node has not reached the start yet
			continue
		case after < 0 && len(changes) == 0:
			after = upTo
		case after < 0:
			after = changes[0].Revision - 1
		}
		keys.Revision = after
		f.addWatch(process, get(r, "Time").Int, keys, changes, upTo)
		after = max(after, upTo)
		answered = true
	}
	return nil
}

// watchKinds has the types of the fields that would be taken for missing if they had another one.
var watchKinds = map[string]edn.Kind{
	"Responses": edn.Vector, "Events": edn.Vector, "Revision": edn.Int, "Time": edn.Int, "Key": edn.String,
	"WithPrefix": edn.Bool, "IsProgressNotify": edn.Bool, "WithPrevKV": edn.Bool, "IsCreate": edn.Bool,
	"PrevValue": edn.Map,
}

func checkKinds(v *edn.Value) error {
	for i := range v.Items {
		item := &v.Items[i]
		if v.Kind == edn.Map && i%2 == 1 && item.Kind != edn.Nil {
			name := v.Items[i-1].Text
			if want, known := watchKinds[name]; known && item.Kind != want {
				return fmt.Errorf("%s is %.100s, which has another type than etcd's tests write", name, item)
			}
		}
		if err := checkKinds(item); err != nil {
			return err
		}
	}
	return nil
}

// changesOf returns the changes in a response, and the revision up to which all have been sent. Only a notification of
// progress promises that for the revision of the response itself.
func (f *file) changesOf(response edn.Value, withPrevious bool) (changes []histories.Micro, upTo int64, err error) {
	if get(response, "IsProgressNotify").Int == 1 {
		upTo = get(response, "Revision").Int
	}
	for _, event := range get(response, "Events").Items {
		change := histories.Micro{Key: get(event, "Key").Text, Revision: get(event, "Revision").Int}
		switch get(event, "Type").Text {
		case "put-operation":
			change.F = "put"
			change.Value = histories.Int(valueOf(event))
		case "delete-operation":
			change.F = "delete"
		}
		if change.F == "" || change.Revision < 1 {
			return nil, 0, fmt.Errorf("the event %.200s: want a Revision, and the Type put-operation or delete-operation", event)
		}
		creates, reported := event.Get("IsCreate")
		f.reportsCreation = f.reportsCreation || reported
		changes = append(changes, change,
			histories.Micro{F: "creates", Key: change.Key, Value: histories.Int(creates.Int), Revision: change.Revision})
		if previous := get(event, "PrevValue"); withPrevious && previous.Kind == edn.Map {
			changes = append(changes,
				histories.Micro{F: "previous", Key: change.Key, Value: entryOf(previous), Revision: change.Revision})
		}
		upTo = max(upTo, change.Revision)
	}
	return changes, upTo, nil
}

func (f *file) addWatch(process, time int64, keys histories.Micro, changes []histories.Micro, upTo int64) {
	if time == 0 { // it may have come after every request
		time = math.MaxInt64
	}
	op := f.add(process)
	op.call, op.end = time, time
	op.returned = true
	op.revision = upTo
	f.keepList(op, argument, histories.Micros(keys))
	f.keepList(op, result, histories.Micros(changes...))
	op.request = f.requests.number(request{name: etcdWatch, own: true})
	op.answer = f.responses.number(response{own: true, outcome: histories.OK})
	op.key = f.keys.number(etcdWatch)
}
