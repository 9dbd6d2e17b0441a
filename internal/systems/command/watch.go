package command

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// Watch is the request for the changes of all keys with the prefix `.Key`. The answer may be a stream of JSON values or
// server-sent events, each of up to 1 MiB. In a message that means `ok`, Value selects the changes, and Revision
// selects the revision up to which all changes were sent. In a message that means `compacted`, Revision selects where a
// new watch can begin.
type Watch struct {
	Request `yaml:",inline"`
	// Change says how each change is read.
	Change Change `yaml:"change"`

	usesFrom bool // the request names the first revision that it wants, instead of the one before
}

// Change is one change in a message of a watch. The paths of the selectors are relative to one change.
type Change struct {
	// Key selects the key.
	Key string `yaml:"key"`
	// Value selects the new value.
	Value string `yaml:"value"`
	// Revision selects the revision of the change.
	Revision string `yaml:"revision"`
	// Deleted is a template that tests `.Change`, and gives `true` for a deletion.
	Deleted string `yaml:"deleted,omitempty"`

	key, value, revision selector
	deleted              *condition
}

// watchView is the data of the templates of a watch. Its .Key is the prefix.
type watchView struct {
	operation
	End   string // the first key after those with the prefix
	After int64  // the revision after which changes are wanted
	From  int64  // the first revision that is wanted
}

// watchOf returns the data for the templates of a watch. The prefix ends with a slash, which a zero follows in ASCII.
func watchOf(prefix string, after int64) watchView {
	end := strings.TrimSuffix(prefix, "/") + "0"
	return watchView{Key: prefix, End: end, After: after, From: after + 1}
}

// parseWatchTemplate is [parseRequestTemplate] for a watch.
func parseWatchTemplate(where, s string) (textTemplate, error) {
	t, err := parseTemplate(where, s)
	if err != nil {
		return textTemplate{}, err
	}
	return t, t.try(watchOf("k/", 1))
}

// changeView is the data of [Change].Deleted.
type changeView struct {
	operation
	Change any
	Event  string
}

// compileWatch validates the watch. Its checker compares the changes with the revisions that the writes returned.
func (s *Spec) compileWatch() error {
	w := s.Client.Watch
	if w == nil {
		return nil
	}
	const where = "client.watch"
	if err := w.compile(where, parseWatchTemplate, changes); err != nil {
		return err
	}
	if err := w.checkRules(where); err != nil {
		return err
	}
	w.usesFrom = w.mentions(".From")
	switch {
	case w.usesFrom == w.mentions(".After"):
		return errors.New(where + ": want either {{.After}} or {{.From}} in the request, because a watch begins at a " +
			"revision")
	case !s.HasRevisions():
		return errors.New(where + ": want a revision in the answers to put, with which the changes are compared")
	case s.Client.Delete != nil && w.Change.Deleted == "":
		return errors.New(where + ".change.deleted: want a template that gives true for a change that deletes its key")
	}
	return w.Change.compile(where + ".change")
}

// mentions reports whether a template of the request has a name.
func (w *Watch) mentions(name string) (found bool) {
	request := w.Request
	request.Answers = nil
	secrets.Rewrite(request, func(text string) string { // it visits every string
		found = found || strings.Contains(text, "{{") && strings.Contains(text, name)
		return text
	})
	return found
}

func (w *Watch) checkRules(where string) error {
	for i, a := range w.Answers {
		switch {
		case a.Means == meansNotFound || a.Means == meansRefused:
			return fmt.Errorf("%s.answers[%d].means: %q: want ok, compacted, not-leader, fail or unknown", where, i, a.Means)
		case a.Means == meansCompacted && a.Revision == "":
			return fmt.Errorf("%s.answers[%d].revision: want the path of the revision from which a watch can begin", where, i)
		}
	}
	if !slices.ContainsFunc(w.Answers, func(a Answer) bool { return a.Means == meansOK && a.Value != "" }) {
		return fmt.Errorf("%s.answers: want a rule with means: ok whose value selects the changes", where)
	}
	return nil
}

func (c *Change) compile(where string) (err error) {
	if c.Key == "" || c.Value == "" || c.Revision == "" {
		return fmt.Errorf("%s: want the paths of key, value and revision in a change", where)
	}
	if c.key, err = parseSelector(where+".key", c.Key); err != nil {
		return err
	}
	if c.value, err = parseSelector(where+".value", c.Value); err != nil {
		return err
	}
	if c.revision, err = parseSelector(where+".revision", c.Revision); err != nil {
		return err
	}
	c.deleted, err = parseCondition(where+".deleted", c.Deleted)
	return err
}

// update is what a message of a watch means. One without changes and without a revision says nothing.
type update struct {
	changes  []histories.Micro
	revision int64 // all changes up to it have been sent
	err      error // ends the watch
}

// interpret applies the rules of the watch o to a message.
func (c *client) interpret(response *http.Response, m message, o operation) update {
	w := c.spec.Client.Watch
	answer := httpAnswer{data: m.data, decoded: m.fields, header: response.Header, to: o, event: m.event}
	if m.id != "" {
		answer.header = http.Header{"Id": {m.id}}
	}
	at := slices.IndexFunc(w.Answers, func(a Answer) bool { return a.matches(response.StatusCode, &answer) })
	if at < 0 || w.Answers[at].Means != meansOK && w.Answers[at].Means != meansCompacted {
		_, err := c.applyRules(&w.Request, response, answer)
		return update{err: err}
	}
	if m.fields == nil {
		answer.element = decode(m.data)
	}
	u, err := w.read(&w.Answers[at], answer)
	if err != nil {
		return update{err: fmt.Errorf("%w: %s", err, excerpt(m.data))}
	}
	return u
}

// read returns the update of a message that means ok or compacted.
func (w *Watch) read(rule *Answer, answer httpAnswer) (u update, err error) {
	if rule.Revision != "" {
		if u.revision, err = rule.revision.integer(answer); err != nil {
			return u, fmt.Errorf("revision at %s: %w", rule.Revision, err)
		}
	}
	if rule.Means == meansCompacted && w.usesFrom {
		return update{err: compacted(u.revision - 1)}, nil
	}
	if rule.Means == meansCompacted {
		return update{err: compacted(u.revision)}, nil
	}
	if rule.Value == "" {
		return u, nil
	}
	found, err := rule.value.locate(answer)
	if err != nil {
		return u, fmt.Errorf("changes at %s: %w", rule.Value, err)
	}
	elements, isArray := found.([]any)
	if !isArray && found != nil {
		elements = []any{found}
	}
	for _, answer.element = range elements {
		change, err := w.Change.read(answer)
		if err != nil {
			return u, err
		}
		u.changes = append(u.changes, change)
	}
	u.revision = cmp.Or(u.revision, lastRevision(u.changes))
	return u, nil
}

// read returns the change that is the element of an answer.
func (c *Change) read(answer httpAnswer) (histories.Micro, error) {
	key, err := c.key.find(answer)
	if err != nil {
		return histories.Micro{}, fmt.Errorf("key of a change at %s: %w", c.Key, err)
	}
	revision, err := c.revision.integer(answer)
	if err != nil {
		return histories.Micro{}, fmt.Errorf("revision of a change at %s: %w", c.Revision, err)
	}
	// The template fails for a change without the field that marks a deletion.
	deleted, _ := c.deleted.holds(changeView{answer.to, answer.element, answer.event}, answer.element)
	if deleted {
		return changeOf(answer.to.Key, key, histories.Nil, revision)
	}
	value, err := c.value.value(answer, number)
	if _, within := itemOf(answer.to.Key, key); !within { // its value can be anything
		return changeOf(answer.to.Key, key, value, revision)
	}
	if err == nil && value.IsNil() {
		err = errAbsent
	}
	if err != nil {
		return histories.Micro{}, fmt.Errorf("value of a change at %s: %w, and change.deleted is not true", c.Value, err)
	}
	return changeOf(answer.to.Key, key, value, revision)
}

// itemOf returns the item that a key has below a prefix, and whether it has one. A node may put the name of a directory
// or a bucket before the key, or leave out the prefix.
func itemOf(prefix, key string) (item string, within bool) {
	_, item, hasPrefix := strings.Cut(key, prefix)
	if !hasPrefix {
		item = key
	}
	return item, item != "" && strings.Trim(item, "0123456789") == ""
}

// changeOf returns the change of a key that a watch of a prefix has reported. The value of a deletion is nil. A key
// outside of the prefix stays as it is, so that the checker reports it.
func changeOf(prefix, key string, value histories.Value, revision int64) (histories.Micro, error) {
	// A correct store may report the directory itself, or send a change without a key as a sign of life.
	if key == "" || strings.HasSuffix(strings.TrimSuffix(key, "/")+"/", prefix) {
		return histories.Micro{}, fmt.Errorf("the watch of %s has a change of the key %q, which no client writes there",
			prefix, excerpt([]byte(key)))
	}
	item, within := itemOf(prefix, key)
	if !within {
		item = excerpt([]byte(key))
	}
	if value.IsNil() {
		return histories.Micro{F: "delete", Key: item, Revision: revision}, nil
	}
	return histories.Micro{F: "put", Key: item, Value: value, Revision: revision}, nil
}

// lastRevision returns the revision of the last change; 0 if there is none.
func lastRevision(changes []histories.Micro) int64 {
	if len(changes) == 0 {
		return 0
	}
	return changes[len(changes)-1].Revision
}

// compacted is the error of a watch whose node has only the changes after a revision.
func compacted(after int64) error { return &histories.Refusal{Found: histories.Int(after), Said: true} }
