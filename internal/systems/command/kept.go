package command

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// This file has the values that steps keep from their answers, and decides which templates may use them.

// kept is the part of a template's data that has these values. It is nil while a template is only tried.
type kept struct {
	values map[string]string
	// optional makes a missing value empty instead of an error, because nodes and client programs start before form.
	optional bool
}

// Kept returns the value that an earlier step has kept under a name.
func (k *kept) Kept(name string) (string, error) {
	if k == nil {
		return "1", nil
	}
	value, found := k.values[name]
	if !found && !k.optional {
		return "", &notKept{name}
	}
	return value, nil
}

// keptValues lets a caller find the values in the data of any template.
func (k *kept) keptValues() *kept { return k }

// keptBytes returns the number of bytes of all values.
func (k *kept) keptBytes() (bytes int) {
	if k == nil {
		return 0
	}
	for _, value := range k.values {
		bytes += len(value)
	}
	return bytes
}

// notKept is the error of a template that uses a value which no step has kept for its node.
type notKept struct{ name string }

func (e *notKept) Error() string { return fmt.Sprintf("no step has kept %q for this node yet", e.name) }

// withKept returns a copy of the data of a template that has these values.
func withKept(view any, values *kept) any {
	switch v := view.(type) {
	case *nodeView:
		copied := *v
		copied.kept = values
		return &copied
	case groupView:
		v.nodeView = withKept(v.nodeView, values).(*nodeView)
		return v
	case actionView:
		v.nodeView = withKept(v.nodeView, values).(*nodeView)
		return v
	case ownView:
		v.nodeView = withKept(v.nodeView, values).(*nodeView)
		return v
	case operation:
		v.kept = values
		return v
	case watchView:
		v.kept = values
		return v
	}
	panic(fmt.Sprintf("the template data %T cannot have kept values", view))
}

// maxKeptSecrets bounds the secrets of a run, because each line of each log is searched for all of them.
const maxKeptSecrets = 256

// keptStore has the values that outlast their sequence. It is safe for concurrent use, and nil is empty.
type keptStore struct {
	mu      sync.Mutex                   // is never held while time passes
	byNode  map[string]map[string]string // the key everyNode has those of the whole cluster
	secrets []string                     // the oldest first
}

const everyNode = ""

func newKeptStore() *keptStore {
	return &keptStore{byNode: make(map[string]map[string]string)}
}

// of returns a copy of the values for the whole cluster, or for a node, whose own ones replace them.
func (k *keptStore) of(node string) map[string]string {
	values := make(map[string]string)
	if k == nil {
		return values
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.Copy(values, k.byNode[everyNode])
	maps.Copy(values, k.byNode[node])
	return values
}

// set keeps values for a node, or for everyNode.
func (k *keptStore) set(node string, values map[string]string) {
	if len(values) == 0 {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.byNode[node] == nil {
		k.byNode[node] = make(map[string]string)
	}
	for name, value := range values {
		k.byNode[node][name] = value
		if node == everyNode { // it is newer than those of single nodes
			for other, own := range k.byNode {
				if other != everyNode {
					delete(own, name)
				}
			}
		}
	}
}

// hide makes a value a secret until the run ends.
func (k *keptStore) hide(value string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if value == "" || slices.Contains(k.secrets, value) {
		return nil
	}
	if len(k.secrets) == maxKeptSecrets {
		return fmt.Errorf("a run can hide %d secrets: keep this one once, in form or after-restart", maxKeptSecrets)
	}
	k.secrets = append(k.secrets, value)
	secrets.AddKept(value)
	return nil
}

// maxSentSecretBytes bounds the kept secrets in the request that starts a node, of which an agent accepts 1 MiB.
const maxSentSecretBytes = 128 << 10

// latestSecrets returns the secrets that an agent keeps out of a node's log. The others are removed when the log is
// collected.
func (k *keptStore) latestSecrets() (latest []string) {
	if k == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	size := 0
	for _, value := range slices.Backward(k.secrets) {
		size += len(value)
		if size > maxSentSecretBytes {
			break
		}
		latest = append(latest, value)
	}
	return latest
}

// keptName matches the use of a kept value in a template.
var keptName = lazy.Compile("\\.Kept [\"`]([^\"`]*)")

// keptNames returns the names of the kept values that a template uses, in any of its branches.
func (t textTemplate) keptNames() (names []string) {
	if t.parsed == nil || t.parsed.Tree == nil {
		return nil
	}
	for _, found := range keptName.FindAllStringSubmatch(t.parsed.Root.String(), -1) {
		names = append(names, found[1])
	}
	return names
}

// keptNamesIn returns the names of the kept values that templates use.
func keptNamesIn(templates []textTemplate) (names []string) {
	for _, t := range templates {
		names = append(names, t.keptNames()...)
	}
	return names
}

// checkKept returns an error if a template uses another kept value than the visible ones.
func checkKept(visible []string, templates ...textTemplate) error {
	for _, t := range templates {
		for _, name := range t.keptNames() {
			if slices.Contains(visible, name) {
				continue
			}
			advice := "add keep to a step of form, or to one under before"
			if len(visible) > 0 {
				advice = mistakes.ThereAre(slices.Compact(slices.Sorted(slices.Values(visible))))
			}
			return fmt.Errorf("%s: no earlier step keeps %q; %s", t.parsed.Name(), name, advice)
		}
	}
	return nil
}

// keptByForm returns the names of the values that are there for the whole run.
func (s *Spec) keptByForm() (names []string) {
	for _, step := range s.Form {
		names = slices.AppendSeq(names, maps.Keys(step.Keep))
	}
	return names
}

// checkKeptNames rejects a template that uses a value which is not kept before it.
func (s *Spec) checkKeptNames() error {
	formed := s.keptByForm()
	visible := s.visibleInOrder(formed)
	calls := s.sequences()
	for _, where := range slices.Sorted(maps.Keys(calls)) {
		names, isSpecial := visible[where]
		if !isSpecial {
			names = formed
		}
		for _, step := range calls[where].Before {
			if err := checkKept(names, step.templates()...); err != nil {
				return err
			}
			names = step.addNamesTo(names)
		}
		if err := checkKept(names, calls[where].templates()...); err != nil {
			return err
		}
	}
	for _, h := range s.Client.headers {
		if err := checkKept(formed, h.value); err != nil {
			return err
		}
	}
	return checkKept(formed, slices.Concat(s.start, s.env, s.Client.program)...)
}

// visibleInOrder returns the visible names by the keys of those calls that have other ones than all of form.
func (s *Spec) visibleInOrder(formed []string) map[string][]string {
	visible := map[string][]string{"ready": nil} // it precedes form
	var names []string
	for i := range s.Form {
		visible[fmt.Sprintf("form[%d]", i)] = names
		names = s.Form[i].call.addNamesTo(names)
	}
	for i, step := range s.AfterRestart {
		visible[fmt.Sprintf("after-restart[%d]", i)] = names
		names = step.addNamesTo(names)
	}
	for _, r := range s.ModelRequests() {
		visible[keyOfOwn(r)] = slices.Concat(formed, r.Needs)
	}
	for _, f := range []string{declared.Release, declared.Renew} {
		visible["client.operations."+declared.PlainLock+"."+f] = slices.Concat(formed, s.keptByAcquire())
	}
	for name, fault := range s.Faults {
		visible["faults."+name+".heal"] = fault.Inject.addNamesTo(formed)
	}
	return visible
}

// usesKept reports whether the text of a template may use a kept value.
func usesKept(text string) bool {
	return strings.Contains(text, "{{") && strings.Contains(text, ".Kept")
}
