package conventions

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/run/jsondiff"
)

// A short test sees only a few of a server's errors. So this file describes its one success, and proposes a rule that
// matches every other answer.

var (
	// outcomePath matches the paths of the fields that may say whether a request has succeeded.
	outcomePath = lazy.Compile(`(?i)^([a-z]\w*\.)?(ok|success|status|ret|outcome|err|error|(status|err|error)?_?code)$`)
	trueOrFalse = lazy.Compile(`^(true|false)$`)
)

// outcomesOf returns the values of these fields by their paths.
func outcomesOf(answer answers.Received) map[string]string {
	outcomes := make(map[string]string)
	document, _ := jsondiff.Parse(answer.Body)
	jsondiff.Scalars(jsondiff.Path{}, document, func(path jsondiff.Path, value string) {
		if !path.InArray && outcomePath.MatchString(path.String()) {
			outcomes[path.String()] = strings.Trim(value, `"`)
		}
	})
	return outcomes
}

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
		matched := lists.Filter(suspects, r.matches)
		isProven := slices.ContainsFunc(matched, (*sample).hasFailed)
		if isProven && len(matched) > most && !slices.ContainsFunc(successes, r.matches) {
			r.evidence = "An error has the status of a success: " + matched[0].quote()
			best = &r
			most = len(matched)
		}
	}
	return best
}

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
		if s.Status == answers.GRPCOK && s.Request != success.Request {
			// Another method has other fields.
			continue
		}
		for _, pattern := range s.patterns(hasError) {
			if !isTried[pattern] {
				isTried[pattern] = true
				all = append(all, matching(s.Status, pattern, unknown))
			}
		}
	}
	return all
}
