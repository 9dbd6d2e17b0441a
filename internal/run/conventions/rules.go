package conventions

import (
	"errors"
	"regexp"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// rule is a proposed entry of the key answers.
type rule struct {
	status int
	match  *regexp.Regexp
	means  string
	// precedes has the meanings of the file's rules that would otherwise take the answer.
	precedes []string
	// evidence is a sentence for the comment.
	evidence string
}

// These are the meanings that a proposed rule can have.
const (
	notLeader = "not-leader"
	notFound  = "not-found"
	unknown   = "unknown"
)

func (r rule) matches(s *sample) bool { return r.status == s.Status && r.match.Match(s.Body) }

// ruleFor returns a rule with the first pattern that matches an answer but none of some others. It returns nil if there
// is no such pattern. The empty pattern stands for the status alone.
func ruleFor(s *sample, patterns []string, others []*sample, means, evidence string) *rule {
	for _, pattern := range patterns {
		match, err := regexp.Compile(pattern)
		r := rule{s.Status, match, means, []string{"ok", s.Means}, evidence}
		if err == nil && r.matches(s) && !slices.ContainsFunc(others, r.matches) {
			return &r
		}
	}
	return nil
}

// where returns the answers to a request in some situations.
func (l *Learner) where(request string, situations ...situation) []*sample {
	return lists.Filter(l.samples, func(s *sample) bool {
		return s.Request == request && slices.Contains(situations, s.situation)
	})
}

// rulesFor returns the rules that a request lacks, in the order in which they must stand.
func (l *Learner) rulesFor(request string) (rules []rule) {
	all := l.where(request, atFollower, ofMissingKey, unexplained)
	for _, propose := range []func(*sample) *rule{l.refusalRule, l.absenceRule, l.errorRule} {
		for _, s := range all {
			r := propose(s)
			isKnown := func(other rule) bool { return other.means == r.means && other.matches(s) }
			if r != nil && !slices.ContainsFunc(rules, isKnown) {
				rules = append(rules, *r)
			}
		}
	}
	// An error often has an empty value too, so a missing key comes last unless it looks like an error itself.
	if !slices.ContainsFunc(l.where(request, ofMissingKey), (*sample).hasFailed) {
		slices.SortStableFunc(rules, func(a, b rule) int { return lists.TrueFirst(a.means != notFound, b.means != notFound) })
	}
	return rules
}

func isRedirected(s *sample) bool { return errors.As(s.Err, new(*histories.NotLeader)) }

// mayHaveActed matches the words of a node that has accepted a request, or that does not say why it has failed.
var mayHaveActed = lazy.Compile(`(?i)lost|no longer|step(ped|ping)|time[d _-]*out|deadline|commit|forward|internal`)

// refusalRule returns the rule for an answer that a follower has given to this request, or to another one.
func (l *Learner) refusalRule(s *sample) *rule {
	if isRedirected(s) || s.situation == ofMissingKey || s.IsStated && s.Means == unknown {
		return nil
	}
	others := l.where(s.Request, served, ofMissingKey)
	// A wrong not-leader accuses a correct system, so the rule must not match the answer of a deposed leader.
	others = append(others, lists.Filter(l.samples, func(s *sample) bool { return mayHaveActed.Match(s.Body) })...)
	for _, refusal := range l.samples {
		if refusal.situation != atFollower || refusal.Status != s.Status {
			continue
		}
		patterns := refusal.patterns(saysNotLeader)
		if len(patterns) == 0 {
			patterns = lists.Filter(refusal.patterns(hasText, namesLeader), isSpecific)
		}
		if class := s.Status / 100; len(patterns) == 0 && s == refusal && (class == 3 || class == 4) {
			patterns = []string{""}
		}
		if r := ruleFor(s, patterns, others, notLeader, "The follower "+s.quote()); r != nil {
			return r
		}
	}
	return nil
}

// vague matches the texts that a server may use for any error.
var vague = lazy.Compile(`(?i)^(\w+[ _])?(err|error|fail|failed|failure|unavailable)$`)

func isSpecific(pattern string) bool { return !vague.MatchString(pattern) }

// absenceRule returns the rule for the answer to a read of a missing key.
func (l *Learner) absenceRule(s *sample) *rule {
	isUnderstood := s.Means == notFound || s.Err == nil && !s.hasFailed()
	if s.situation != ofMissingKey || isUnderstood || isRedirected(s) {
		return nil
	}
	patterns := lists.Filter(s.patterns(hasText, isEmpty), isSpecific)
	if answers.IsNotFound(s.Status) {
		patterns = slices.Insert(patterns, 0, "")
	}
	others := l.where(s.Request, served)
	if s.hasFailed() {
		// The rules for errors cannot precede this one, because they would match a missing key too.
		others = append(others, lists.Filter(l.where(s.Request, atFollower), func(refusal *sample) bool {
			return !isRedirected(refusal) && l.refusalRule(refusal) == nil
		})...)
	}
	return ruleFor(s, patterns, others, notFound, "For a key that was never written, "+s.quote())
}

// errorRule returns the rule for an error that counts as a success, or for a refusal that does not say its reason.
func (l *Learner) errorRule(s *sample) *rule {
	others := l.where(s.Request, served)
	others = append(others, lists.Filter(l.where(s.Request, ofMissingKey), func(missing *sample) bool {
		return missing.Err == nil && l.absenceRule(missing) == nil
	})...)
	isSuccess := s.Means == "ok" || s.Means == notFound && s.situation == atFollower
	switch {
	case s.situation == atFollower && (isSuccess || !s.IsStated) && !isRedirected(s) && l.refusalRule(s) == nil:
		evidence := "The follower " + s.quote() + "\nWrite not-leader if no node answers so after it has accepted the request."
		return ruleFor(s, append(s.patterns(hasError), ""), others, unknown, evidence)
	case isSuccess && answers.IsSuccess(s.Status):
		return ruleFor(s, s.patterns(hasError), others, unknown, "An error has the status of a success: "+s.quote())
	}
	return nil
}
