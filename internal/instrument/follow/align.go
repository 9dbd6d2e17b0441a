package follow

import "slices"

// alignment pairs the steps of a function of the release with the steps of its counterpart.
type alignment struct {
	*Comparison
	before, after []*step
	// partners leads from each paired step to the other one, in both directions. It is nil until it is needed.
	partners map[*step]*step
}

// partnerOf returns the step that corresponds to another one, or nil.
func (a *alignment) partnerOf(s *step) *step {
	if a.partners == nil {
		a.partners = make(map[*step]*step)
		a.pairUnique()
		a.pairInOrder()
		a.pairMoved()
	}
	return a.partners[s]
}

func (a *alignment) pairSteps(before, after *step) {
	a.partners[before] = after
	a.partners[after] = before
}

// pairUnique pairs the steps whose shape occurs once in each function, wherever they are.
func (a *alignment) pairUnique() {
	byShape := func(steps []*step) map[string][]*step {
		found := make(map[string][]*step)
		for _, s := range steps {
			found[s.shape] = append(found[s.shape], s)
		}
		return found
	}
	after := byShape(a.after)
	for shape, before := range byShape(a.before) {
		if len(before) == 1 && len(after[shape]) == 1 {
			a.pairSteps(before[0], after[shape][0])
		}
	}
}

// minStepLikeness is the least likeness of two steps that are paired.
const minStepLikeness = 0.6

// likeness is 0 for steps that must not be paired, and 1 for steps of the same shape.
func (a *alignment) likeness(before, after *step) float64 {
	switch {
	case a.partners[before] == after:
		return 1
	case a.partners[before] != nil || a.partners[after] != nil:
		return 0
	case before.shape == after.shape:
		return 1
	}
	const mostIfChanged = 0.9
	likeness := min(before.words.likeness(after.words), mostIfChanged)
	calledBefore, calledAfter := a.callees(a.release, before), a.callees(a.changed, after)
	sharesCall := slices.ContainsFunc(calledBefore, func(name string) bool {
		return name != unknownWord && slices.Contains(calledAfter, name)
	})
	switch {
	case sharesCall:
		return max(likeness, minStepLikeness)
	case len(calledBefore) > 0 && len(calledAfter) > 0, likeness < minStepLikeness:
		return 0
	}
	return likeness
}

// pairInOrder finds the pairs with the highest sum of likeness that keep their order, as a diff does.
func (a *alignment) pairInOrder() {
	sums := make([][]float64, len(a.before)+1)
	sums[len(a.before)] = make([]float64, len(a.after)+1)
	for i, before := range slices.Backward(a.before) {
		sums[i] = make([]float64, len(a.after)+1)
		for j, after := range slices.Backward(a.after) {
			sums[i][j] = max(sums[i+1][j], sums[i][j+1], sums[i+1][j+1]+a.likeness(before, after))
		}
	}
	for i, j := 0, 0; i < len(a.before) && j < len(a.after); {
		switch sums[i][j] {
		case sums[i+1][j]:
			i++
		case sums[i][j+1]:
			j++
		default:
			a.pairSteps(a.before[i], a.after[j])
			i++
			j++
		}
	}
}

// pairMoved pairs each remaining step with the most alike one of the others.
func (a *alignment) pairMoved() {
	for _, before := range a.before {
		var choice best
		for j, after := range a.after {
			choice.offer(j, a.likeness(before, after))
		}
		if choice.likeness > 0 && (!choice.isTied || choice.likeness == 1) {
			a.pairSteps(before, a.after[choice.index])
		}
	}
}

// isUnchanged reports whether both functions have the same steps in the same order.
func (a *alignment) isUnchanged() bool {
	return slices.EqualFunc(a.before, a.after, func(before, after *step) bool { return before.shape == after.shape })
}
