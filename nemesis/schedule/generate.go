package schedule

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// options decide what generate chooses.
type options struct {
	faults    []string // names
	interval  time.Duration
	timeLimit time.Duration
	nodes     []string
	// from and until bound the time in which faults are active. until 0 means a tenth of the time limit before its end,
	// and then from 0 means a tenth after its beginning.
	from, until time.Duration
	works       func(fault Fault, params Params) bool // nil: all do
	leaderless  bool
	swarm       *rand.Rand // chooses a part of the templates; nil: all are used
	beside      []Step     // of the other lanes
	// spacing is the time between the beginnings of two lanes or scenarios.
	spacing time.Duration
}

// window returns when the first fault may begin, and when the last one must be healed.
func (o options) window() (from, until time.Duration) {
	if o.until > 0 {
		return o.from, min(o.until, o.timeLimit)
	}
	return max(o.from, o.timeLimit/10), o.timeLimit - max(o.timeLimit/10, minQuietEnd)
}

const (
	minDuration = 500 * time.Millisecond // of a step, unless the interval asks for less
	minInterval = time.Second            // below which faults do not follow faster to fit into the time
	grain       = 10 * time.Millisecond  // of the times in a random schedule, since people read it
	minQuietEnd = 500 * time.Millisecond
	maxFitted   = 6 // groups that follow faster, so that each of them comes
)

// generate returns steps that do not overlap and last half an interval to a whole one. One of each group comes first,
// as far as there is time: where that is short they follow each other faster.
func generate(random *rand.Rand, o options) []Step {
	possible := templatesFor(o)
	if o.swarm != nil {
		possible, o.interval = swarm(possible, o.interval, o.swarm)
	}
	queue := newStepQueue(random, possible)
	at, end := o.window()
	if len(queue.first) == 0 || o.interval <= 0 {
		return nil
	}
	interval := o.interval
	if len(queue.first) <= maxFitted {
		interval = min(o.interval, max(minInterval, (end-at)/time.Duration(len(queue.first))))
	}
	interval = max(interval, 2*grain)
	half := (interval / 2).Truncate(grain)
	var steps []Step
	for len(steps) < maxSteps {
		room := (end - at).Truncate(grain)
		duration := min(randomDuration(random, interval/2, interval), room)
		if duration < min(minDuration, half) || duration < half && len(steps) > 0 {
			return steps
		}
		at = at.Round(grain)
		if step, found := queue.next(random, func(s Step) bool { return !o.repeats(s, at, at+duration) }); found {
			step.At, step.Duration = at, duration
			steps = append(steps, step)
		}
		at += duration + randomDuration(random, interval/10, 3*interval/10)
	}
	return steps
}

// repeats reports whether another lane has the same fault, parameters and target between two times.
func (o options) repeats(step Step, from, until time.Duration) bool {
	return slices.ContainsFunc(o.beside, func(other Step) bool {
		return other.At < until && from < other.At+other.Duration &&
			other.Fault == step.Fault && other.Target == step.Target && maps.Equal(other.Params, step.Params)
	})
}

// swarm returns about half of the faults, at least one, about half of the templates of each, and a random pace.
func swarm(possible []groupTemplate, interval time.Duration, random *rand.Rand) ([]groupTemplate, time.Duration) {
	if len(possible) == 0 {
		return nil, interval
	}
	keep := make(map[string]bool)
	kept := make(map[string]int)
	var chosen []groupTemplate
	for _, c := range possible {
		if _, decided := keep[c.fault]; !decided {
			keep[c.fault] = random.IntN(2) == 0
		}
		if take := random.IntN(2) == 0; keep[c.fault] && (take || kept[c.fault] == 0) {
			chosen = append(chosen, c)
			kept[c.fault]++
		}
	}
	if len(chosen) == 0 {
		chosen = []groupTemplate{possible[random.IntN(len(possible))]}
	}
	pace := []time.Duration{interval / 2, interval, 2 * interval}
	return chosen, max(pace[random.IntN(len(pace))], min(interval, minInterval))
}

// groupTemplate is a template with its fault, and the fault's group.
type groupTemplate struct {
	StepTemplate
	fault, group string
}

// templatesFor returns the templates that the options allow.
func templatesFor(o options) []groupTemplate {
	var possible []groupTemplate
	for _, fault := range registry {
		about := fault.About()
		if !slices.Contains(o.faults, about.Name) {
			continue
		}
		for _, c := range about.Cards {
			params := about.WithDefaults(c.Params)
			isUnsupported := o.works != nil && !o.works(fault, params)
			lacksLeader := o.leaderless && needsLeader(about, c.Target, params)
			if len(o.nodes) < c.Least || isUnsupported || lacksLeader {
				continue
			}
			possible = append(possible, groupTemplate{c, about.Name, about.Group})
		}
	}
	return possible
}

// stepQueue returns steps in random order: first one of each group, then those of the second round, then any.
type stepQueue struct {
	first, all []Step
	left       []Step
}

func newStepQueue(random *rand.Rand, possible []groupTemplate) *stepQueue {
	rounds := make(map[int][]Step)
	covered := make(map[string]bool)
	random.Shuffle(len(possible), func(i, j int) { possible[i], possible[j] = possible[j], possible[i] })
	slices.SortStableFunc(possible, func(a, b groupTemplate) int { return a.Round - b.Round })
	q := &stepQueue{}
	for _, c := range possible {
		step := Step{Fault: c.fault, Target: c.Target, Params: c.Params}
		q.all = append(q.all, step)
		round := c.Round
		switch {
		case !covered[c.group]:
			covered[c.group], round = true, 1
		case round == 1:
			round = 3 // another template of the same group is first
		}
		rounds[round] = append(rounds[round], step)
	}
	q.first = rounds[1]
	q.left = slices.Concat(rounds[1], oneOfEachKind(rounds[2]), rounds[3])
	return q
}

// oneOfEachKind returns the first one-way partition and the first other step. More of them would displace the other
// faults in a run of usual length.
func oneOfEachKind(steps []Step) []Step {
	var kept []Step
	seen := make(map[bool]bool)
	for _, step := range steps {
		if oneWay := step.Params["kind"] == "one-way"; !seen[oneWay] {
			seen[oneWay] = true
			kept = append(kept, step)
		}
	}
	return kept
}

// next returns the first step that fits, and whether there is one.
func (q *stepQueue) next(random *rand.Rand, fits func(Step) bool) (Step, bool) {
	if !slices.ContainsFunc(q.left, fits) {
		q.left = slices.Clone(q.all)
		random.Shuffle(len(q.left), func(i, j int) { q.left[i], q.left[j] = q.left[j], q.left[i] })
	}
	at := slices.IndexFunc(q.left, fits)
	if at < 0 {
		return Step{}, false
	}
	step := q.left[at]
	q.left = slices.Delete(q.left, at, at+1)
	step.Params = maps.Clone(step.Params) // each step has its own
	return step, true
}

// randomDuration returns a duration from least to most, in whole grains.
func randomDuration(random *rand.Rand, least, most time.Duration) time.Duration {
	return (least + time.Duration(random.Int64N(int64(most-least)+1))).Round(grain)
}
