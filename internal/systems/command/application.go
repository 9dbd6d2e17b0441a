package command

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// OwnRequest is a request of an application, whose meaning Capsize does not know. A request can save values with
// `keep`, and later requests with the same key can use them.
type OwnRequest struct {
	SequenceStep `yaml:",inline"`
	// Ignore lists the fields of a read's answer that may change in a failover, such as `term` or `jobs.*.age`.
	Ignore []string `yaml:"ignore,omitempty"`
	// Unordered is true if the arrays in a read's answer have no defined order.
	Unordered bool `yaml:"unordered,omitempty"`
	// ShownBy names the read that must keep returning each value that this change writes, or is `none`. By default,
	// Capsize discovers that read by itself.
	ShownBy string `yaml:"shown-by,omitempty"`
	// Retention says how long the values of this change must stay, for an application that drops old values on purpose.
	Retention *Retention `yaml:"retention,omitempty"`
	// Fresh is true if a read must show every change that was acknowledged before it began. That is the default if the
	// file has `consistency: linearizable` and no registers.
	Fresh *bool `yaml:"fresh,omitempty"`

	about     declared.Request
	step      SequenceStep // with the default rules
	usesGroup bool
}

// ownView is the data of the templates of an [OwnRequest].
type ownView struct {
	*nodeView
	Key, Group     string
	Value, Request int64
}

// maxOwnRequests bounds the changes, and the reads, because each read is repeated for a key of each change.
const maxOwnRequests = 50

// compileApplication validates client.changes and client.reads.
func (s *Spec) compileApplication() error {
	c := &s.Client
	switch {
	case len(c.Changes) == 0 && len(c.Reads) > 0:
		return errors.New("client.reads: want client.changes too")
	case len(c.Changes) == 0 && slices.Contains(c.Workloads, declared.Application):
		return errors.New("client.workloads: the workload application needs client.changes and client.reads")
	case max(len(c.Changes), len(c.Reads)) > maxOwnRequests:
		return fmt.Errorf("client: want at most %d changes, and as many reads", maxOwnRequests)
	}
	var all []*OwnRequest
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(c.Changes)), slices.Sorted(maps.Keys(c.Reads))) {
		_, isRead := c.Reads[name]
		_, isChange := c.Changes[name]
		about := declared.Request{Name: name, IsRead: isRead}
		own := c.ownRequest(name)
		switch {
		case isRead && isChange:
			return fmt.Errorf("%s: a change has the same name", keyOfOwn(about))
		case own == nil || !plainName.MatchString(name):
			return fmt.Errorf("%s: want a name of letters, digits, dot and dash, with a request, a command or program: true",
				keyOfOwn(about))
		}
		own.about = about
		if err := own.compile(s); err != nil {
			return err
		}
		all = append(all, own)
	}
	return c.orderOwnRequests(all, s.Model != nil)
}

func (c *Requests) ownRequest(name string) *OwnRequest { return cmp.Or(c.Changes[name], c.Reads[name]) }

// keyOfOwn returns the key of a request in the file.
func keyOfOwn(r declared.Request) string {
	if r.IsRead {
		return "client.reads." + r.Name
	}
	return "client.changes." + r.Name
}

func (r *OwnRequest) compile(spec *Spec) error {
	where := keyOfOwn(r.about)
	if !r.about.IsRead && (len(r.Ignore) > 0 || r.Unordered) {
		return fmt.Errorf("%s: only a read has ignore and unordered, because the answers to changes are not compared", where)
	}
	r.step = r.SequenceStep
	r.step.returnsBody = r.about.IsRead || len(r.Keep) > 0 || spec.Model != nil
	if grpcMethodName.MatchString(r.Method) {
		r.step.Answers = slices.Concat(r.Answers, defaultGRPCRules())
	} else if r.Method != "" {
		r.step.Answers = slices.Concat(r.Answers, defaultRules())
	}
	sample := func(node *nodeView) any { return ownView{nodeView: node, Key: "k1", Value: 1} }
	if err := r.step.compile(spec, where, r.about.Name, sample); err != nil {
		return err
	}
	templates := r.step.templates()
	visible := spec.keptByForm()
	for _, step := range r.Before {
		templates = append(templates, step.templates()...)
		visible = step.addNamesTo(visible)
	}
	uses := func(field string) bool {
		return slices.ContainsFunc(templates, func(t textTemplate) bool {
			return t.parsed != nil && t.parsed.Tree != nil && strings.Contains(t.parsed.Root.String(), field)
		})
	}
	r.usesGroup = uses(".Group")
	r.about.Needs = slices.DeleteFunc(keptNamesIn(templates), func(name string) bool {
		return slices.Contains(visible, name)
	})
	r.about.Keeps = slices.Sorted(maps.Keys(r.Keep))
	r.about.UsesKey = r.Program || len(r.about.Needs) > 0 || uses(".Key") || r.usesGroup
	r.about.UsesValue = r.Program || uses(".Value")
	r.about.Ignore = r.Ignore
	r.about.Unordered = r.Unordered
	if err := r.compilePromises(spec, where); err != nil {
		return err
	}
	return r.compileRetention(where + ".retention")
}

// compilePromises validates the keys shown-by and fresh.
func (r *OwnRequest) compilePromises(spec *Spec, where string) error {
	choices := append(slices.Sorted(maps.Keys(spec.Client.Reads)), declared.NoRead)
	switch {
	case r.Fresh != nil && !r.about.IsRead:
		return fmt.Errorf("%s.fresh: only a read has this key", where)
	case r.ShownBy == "":
	case r.about.IsRead:
		return fmt.Errorf("%s.shown-by: only a change has this key", where)
	case !slices.Contains(choices, r.ShownBy):
		return fmt.Errorf("%s.shown-by: unknown read %q; %s", where, r.ShownBy, mistakes.Suggest(r.ShownBy, choices))
	case r.ShownBy != declared.NoRead && !r.about.UsesValue:
		return fmt.Errorf("%s.shown-by: the change must send .Value, by which the read shows it", where)
	}
	r.about.ShownBy = r.ShownBy
	switch {
	case r.Fresh != nil && !*r.Fresh:
		r.about.Freshness = declared.MayBeStale
	// In a file with registers, the key consistency may be meant only for those.
	case r.Fresh != nil, slices.Contains(spec.Consistency, "linearizable") && !spec.Client.hasRegisters():
		r.about.Freshness = declared.Fresh
	}
	return nil
}

// defaultRules follow the rules of an HTTP request. They are only the usual meanings of the statuses, so an answer
// that matches one is marked as assumed. Statuses that suggest a wrong request, such as 400, have no rule.
func defaultRules() (rules []Answer) {
	add := func(means string, statuses ...int) {
		for _, status := range statuses {
			rules = append(rules, Answer{Status: status, Means: means})
		}
	}
	add(meansOK, http.StatusOK, http.StatusCreated, http.StatusAccepted, http.StatusNoContent)
	add(meansNotFound, http.StatusNotFound, http.StatusGone)
	for _, status := range []int{http.StatusConflict, http.StatusPreconditionFailed, http.StatusLocked} {
		rules = append(rules, Answer{Status: status, Match: answers.NotLeader.String(), Means: meansNotLeader})
		add(meansRefused, status)
	}
	add(meansNotLeader, http.StatusMisdirectedRequest)
	add(meansUnknown, http.StatusTooManyRequests, http.StatusInternalServerError, http.StatusBadGateway,
		http.StatusServiceUnavailable, http.StatusGatewayTimeout)
	return rules
}

// orderOwnRequests puts each request after those whose values it needs.
func (c *Requests) orderOwnRequests(left []*OwnRequest, hasModel bool) error {
	slices.SortStableFunc(left, func(a, b *OwnRequest) int { return len(b.Keep) - len(a.Keep) })
	var kept []string
	isMissing := func(name string) bool { return !slices.Contains(kept, name) }
	c.own = nil
	c.forModel = nil
	for len(left) > 0 {
		at := slices.IndexFunc(left, func(r *OwnRequest) bool { return !slices.ContainsFunc(r.about.Needs, isMissing) })
		if at < 0 && hasModel && slices.ContainsFunc(c.own, func(r declared.Request) bool { return !r.IsRead }) {
			for _, r := range left {
				c.forModel = append(c.forModel, r.about)
			}
			return nil
		}
		if at < 0 {
			needs := left[0].about.Needs
			return fmt.Errorf("%s: no request that can precede it keeps %q; add keep to a change", keyOfOwn(left[0].about),
				needs[slices.IndexFunc(needs, isMissing)])
		}
		kept = append(kept, left[at].about.Keeps...)
		c.own = append(c.own, left[at].about)
		left = slices.Delete(left, at, at+1)
	}
	return nil
}

// OwnRequests describes client.changes and client.reads. Each follows those whose values it needs.
func (s *Spec) OwnRequests() []declared.Request { return s.Client.own }

// ModelRequests is like [Spec.OwnRequests], with the requests whose values only a model provides.
func (s *Spec) ModelRequests() []declared.Request {
	return slices.Concat(s.Client.own, s.Client.forModel)
}
