package repetitions

import (
	"math/rand/v2"

	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// variationStream is like randomStream for the choice of a rule and its variation.
const variationStream = 101

// varied is the source that plays the rules that have held with one thing changed.
type varied struct{ *Source }

// Varied returns a source for the same rules, which changes one thing in the script of each test.
func (s *Source) Varied() sources.Source { return varied{s} }

// Next draws a rule, and one of its variations that the system supports. There are far more such pairs than a search
// has tests, so it draws them instead of beginning each search with the same ones.
func (s varied) Next() (*trial.Test, error) {
	if len(s.held) == 0 {
		return nil, nil
	}
	seed := s.subject.NextScriptSeed()
	random := rand.New(rand.NewPCG(seed, variationStream))
	scripts := s.held[random.IntN(len(s.held))].Varied()
	for _, i := range random.Perm(len(scripts)) {
		if t := s.testOf(scripts[i], seed); t != nil {
			return t, nil
		}
	}
	return nil, nil
}
