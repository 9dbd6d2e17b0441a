package conventions

import (
	"cmp"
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
	// key is "match" or "if", and holds evaluates its condition. Without a condition, the status alone decides.
	key, condition string
	holds          func(*sample) bool
	means          string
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

func (r rule) matches(s *sample) bool { return r.status == s.Status && r.holds(s) }

// matching returns a rule with the pattern of a sign.
func matching(status int, pattern, means string) rule {
	match := regexp.MustCompile(pattern)
	holds := func(s *sample) bool { return match.Match(s.Body) }
	return rule{status: status, means: means, key: "match", condition: pattern, holds: holds}
}

// ruleFor returns a rule with the first pattern that matches an answer but none of some others. It returns nil if there
// is no such pattern. The empty pattern stands for the status alone.
func ruleFor(s *sample, patterns []string, others []*sample, means, evidence string) *rule {
	for _, pattern := range patterns {
		if r := matching(s.Status, pattern, means); r.matches(s) && !slices.ContainsFunc(others, r.matches) {
			r.precedes = []string{"ok", s.Means}
			r.evidence = evidence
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

// rulesFor returns the rules that a request lacks, in the order in which they must stand. isGuarded is true if the file
// already tells a success of the request from an error by more than its status.
func (l *Learner) rulesFor(request string, isGuarded bool) []rule {
	all := l.where(request, atFollower, ofMissingKey, unexplained)
	missing := l.where(request, ofMissingKey)
	general := l.generalRule(request)
	isError := func(s *sample) bool { return s.hasFailed() || general != nil && general.matches(s) }

	refusals := l.refusalRules(request, all)
	left := unmatched(all, refusals)
	failedReads := lists.Filter(missing, func(s *sample) bool { return s.Err != nil || isError(s) })
	absences := cover(failedReads, func(s *sample) *rule { return l.absenceRule(s, left) })
	isAbsenceAnError := slices.ContainsFunc(missing, isError)
	if isAbsenceAnError {
		left = unmatched(left, absences)
	}
	var failures []rule
	isMisjudged := func(s *sample) bool { return s.Means == "ok" && general.matches(s) }
	// A rule for errors must not take the answer for a missing key, because no lost write could then be read.
	if general != nil && (!isGuarded || slices.ContainsFunc(left, isMisjudged)) &&
		!slices.ContainsFunc(unmatched(missing, absences), isMisjudged) {
		general.precedes = []string{"ok"}
		if len(missing) > 0 && !isAbsenceAnError {
			general.precedes = append(general.precedes, notFound)
		}
		failures = append(failures, *general)
	}
	failures = append(failures, cover(unmatched(left, failures), l.errorRule)...)
	if isAbsenceAnError {
		return slices.Concat(refusals, absences, failures)
	}
	// An error often has an empty value too.
	return slices.Concat(refusals, failures, absences)
}

// cover proposes a rule for each answer that no earlier proposal matches.
func cover(samples []*sample, propose func(*sample) *rule) (rules []rule) {
	for _, s := range samples {
		if isMatched(s, rules) {
			continue
		}
		if r := propose(s); r != nil {
			rules = append(rules, *r)
		}
	}
	return rules
}

func isMatched(s *sample, rules []rule) bool {
	return slices.ContainsFunc(rules, func(r rule) bool { return r.matches(s) })
}

func unmatched(samples []*sample, rules []rule) []*sample {
	return lists.Filter(samples, func(s *sample) bool { return !isMatched(s, rules) })
}

func isRedirected(s *sample) bool { return errors.As(s.Err, new(*histories.NotLeader)) }

// refusalRules returns the rules for those answers to a request with which a node has refused it.
func (l *Learner) refusalRules(request string, all []*sample) []rule {
	// A wrong not-leader accuses a correct system, so a rule must not match the answer of a deposed leader.
	ofDeposed := lists.Filter(l.samples, func(s *sample) bool { return s.mayHaveActed })
	others := append(l.where(request, served, ofMissingKey), ofDeposed...)
	known := lists.Filter(l.samples, func(s *sample) bool { return s.situation == atFollower })
	return cover(all, func(s *sample) *rule {
		if isRedirected(s) || s.situation == ofMissingKey {
			return nil
		}
		return cmp.Or(followerRule(s, known, others), leaderlessRule(s, others))
	})
}

// followerRule returns the rule for an answer that is like one of the known refusals of followers.
func followerRule(s *sample, known, others []*sample) *rule {
	evidence := "The follower " + s.quote()
	if s.IsStated && s.Means == unknown {
		if len(s.patterns(saysNotLeader)) == 0 {
			return nil
		}
		evidence += "\nLeave this rule out if a deposed leader gives the same answer."
	}
	for _, refusal := range known {
		if refusal.Status != s.Status {
			continue
		}
		patterns := refusal.patterns(saysNotLeader)
		if len(patterns) == 0 {
			patterns = lists.Filter(refusal.patterns(hasText, namesLeader), isSpecific)
		}
		if class := s.Status / 100; len(patterns) == 0 && s == refusal && (class == 3 || class == 4) {
			patterns = []string{""}
		}
		if r := ruleFor(s, patterns, others, notLeader, evidence); r != nil {
			return r
		}
	}
	return nil
}

// leaderlessRule returns the rule for a node that knows no leader. A survey never gets that answer, because it waits
// for a leader, so only the words show that it is a refusal.
func leaderlessRule(s *sample, others []*sample) *rule {
	if s.Means == "fail" {
		return nil
	}
	evidence := "Without a leader, " + s.quote() +
		"\nLeave this rule out if a node also answers so after it has appended or forwarded the request."
	return ruleFor(s, s.patterns(saysNoLeader), others, notLeader, evidence)
}

// vague matches the texts that a server may use for any error.
var vague = lazy.Compile(`(?i)^(\w+[ _]){0,2}(err|error|fail|failed|failure|unavailable)$`)

func isSpecific(pattern string) bool { return !vague.MatchString(pattern) }

// absenceRule returns the rule for the answer to a read of a missing key. No rule for a refusal matches the answers
// in left.
func (l *Learner) absenceRule(s *sample, left []*sample) *rule {
	if s.Means == notFound || isRedirected(s) || len(s.patterns(saysNotLeader)) > 0 || s.mayHaveActed {
		return nil
	}
	patterns := lists.Filter(s.patterns(hasText, isEmpty), isSpecific)
	if answers.IsNotFound(s.Status) {
		patterns = slices.Insert(patterns, 0, "")
	}
	others := l.where(s.Request, served)
	if s.hasFailed() {
		// The rules for errors cannot precede this one, because they would match a missing key too.
		others = append(others, lists.Filter(left, func(refusal *sample) bool {
			return refusal.situation == atFollower && !isRedirected(refusal)
		})...)
	}
	return ruleFor(s, patterns, others, notFound, "For a key that was never written, "+s.quote())
}

// errorRule returns the rule for an error that counts as a success, or for a refusal that does not say its reason.
func (l *Learner) errorRule(s *sample) *rule {
	others := l.where(s.Request, served, ofMissingKey)
	isSuccess := s.Means == "ok" || s.isTakenForAbsence()
	switch {
	case s.situation == atFollower && (isSuccess || !s.IsStated) && !isRedirected(s):
		evidence := "The follower " + s.quote() +
			"\nWrite not-leader if no node answers so after it has accepted the request."
		return ruleFor(s, append(s.patterns(hasError), ""), others, unknown, evidence)
	case isSuccess && answers.IsSuccess(s.Status):
		return ruleFor(s, s.patterns(hasError), others, unknown, "An error has the status of a success: "+s.quote())
	}
	return nil
}
