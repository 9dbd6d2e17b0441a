package conventions

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/workloads/jsondiff"
)

// A short test sees only a few of a server's errors. So this file describes its one success, and proposes a rule that
// matches every other answer.

var trueOrFalse = lazy.Compile(`^(true|false)$`)

// outcomesOf returns the values of the fields in the top two levels that may say whether a request has succeeded, by
// their paths.
func outcomesOf(document any) map[string]string {
	outcomes := make(map[string]string)
	jsondiff.Scalars(jsondiff.Path{}, document, func(path jsondiff.Path, value string) {
		name := path.Name()
		isOutcome := successField.MatchString(name) || errorField.MatchString(name) || codeField.MatchString(name)
		if isOutcome && !path.InArray && plainPath.MatchString(path.String()) {
			outcomes[path.String()] = strings.Trim(value, `"`)
		}
	})
	return outcomes
}

// plainPath matches the paths of at most two levels that a template can spell.
var plainPath = lazy.Compile(`(?i)^([a-z]\w*\.)?[a-z]\w*$`)

// generalRule returns a rule for all errors of a request that have the status of a success. It returns nil unless some
// request has had such an error.
func (l *Learner) generalRule(request string) *rule {
	successes := l.where(request, served)
	if len(successes) == 0 {
		return nil
	}
	suspects := lists.Filter(l.samples, func(s *sample) bool {
		return s.situation != served && s.Means != "refused" && answers.IsSuccess(s.Status)
	})
	var best *rule
	most := 0
	for _, r := range generalCandidates(successes[0], suspects) {
		// An answer that a rule of this request has decided is no evidence that the request lacks one.
		matched := lists.Filter(suspects, func(s *sample) bool {
			return r.matches(s) && (s.Request != request || !s.IsStated || s.Means == "ok" || s.isTakenForAbsence())
		})
		isProven := slices.ContainsFunc(matched, (*sample).hasFailed)
		if isProven && len(matched) > most && !slices.ContainsFunc(successes, r.matches) {
			r.evidence = "An error has the status of a success: " + matched[0].quote()
			best = &r
			most = len(matched)
		}
	}
	return best
}

// isTakenForAbsence reports whether a rule takes an answer for that of a missing key, although it may be another error.
func (s *sample) isTakenForAbsence() bool { return s.Means == notFound && s.situation == atFollower }

func generalCandidates(success *sample, suspects []*sample) (all []rule) {
	for _, path := range slices.Sorted(maps.Keys(success.outcomes)) {
		usual := success.outcomes[path]
		if !harmless.MatchString(usual) && !trueOrFalse.MatchString(usual) {
			continue
		}
		all = append(all, rule{
			status: success.Status, means: unknown,
			key: "if", condition: fmt.Sprintf("{{ne (print .Answer.%s) %q}}", path, usual),
			holds: func(s *sample) bool {
				value, has := s.outcomes[path]
				return has && value != usual
			},
		})
	}
	// Other servers have a field only in their errors.
	isTried := make(map[string]bool)
	for _, s := range suspects {
		for _, found := range s.signs {
			// Another gRPC method can give the same error only if its answers have that field.
			_, hasField := success.fields[found.field]
			isPossible := hasField || s.Status != answers.GRPCOK || s.Request == success.Request
			if found.kind == hasError && isPossible && !isTried[found.pattern] {
				isTried[found.pattern] = true
				all = append(all, matching(s.Status, found.pattern, unknown))
			}
		}
	}
	return all
}
