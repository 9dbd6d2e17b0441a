package model

import (
	"context"
	"encoding/json/jsontext"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Sensitivity says how many wrong answers to one request a model was shown, and how many of them it has refused.
type Sensitivity struct{ Tried, Refused int }

// maxVaried limits the answers to one request that are changed.
const maxVaried = 10

// SensitivityIn changes single answers of a valid history, and returns the results by request. A changed answer may be
// legal too, but a model that refuses none cannot find a bug.
func (w *Workload) SensitivityIn(ctx context.Context, history []histories.Event) map[string]Sensitivity {
	byRequest := make(map[string]Sensitivity)
	varied := make(map[string]int)
	for _, op := range histories.Operations(history) {
		x, is := op.Exchange()
		if !is || op.Type != histories.OK || varied[x.Request] == maxVaried {
			continue
		}
		varied[x.Request]++
		s := byRequest[x.Request]
		for _, wrong := range wrongAnswers(x) {
			changed := slices.Clone(history)
			changed[op.Returned].Value = wrong.AsValue()
			s.Tried++
			if (Checker{Model: w.model}).Check(ctx, &checkers.Run{History: changed}).Verdict == checkers.Invalid {
				s.Refused++
			}
		}
		byRequest[x.Request] = s
	}
	return byRequest
}

// scalar matches a number without a leading zero, or a boolean, also inside a string.
var scalar = lazy.Compile(`[1-9]\d{0,17}|\btrue\b|\bfalse\b`)

// wrongAnswers returns the opposite result, and answers in each of which one number or boolean is another.
func wrongAnswers(x histories.Exchange) []histories.Exchange {
	const maxScalars = 4
	all := []histories.Exchange{{Result: histories.Succeeded, Answer: x.Answer}}
	if x.Result == histories.Succeeded {
		all[0] = histories.Exchange{Result: histories.WasRefused}
	}
	for _, at := range scalar.FindAllStringSubmatchIndex(string(x.Answer), maxScalars) {
		old := string(x.Answer[at[0]:at[1]])
		others := []string{strconv.FormatBool(old == "false")}
		if n, err := strconv.ParseInt(old, 10, 64); err == nil {
			others = []string{strconv.FormatInt(n+1, 10), strconv.FormatInt(n/2, 10)}
		}
		for _, other := range others {
			if answer := slices.Concat(x.Answer[:at[0]], jsontext.Value(other), x.Answer[at[1]:]); answer.IsValid() {
				all = append(all, histories.Exchange{Result: x.Result, Answer: answer})
			}
		}
	}
	return all
}
