package simulation

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// seeds is the source of the tests of [Test]. Each follows from the plan and its seed alone, so that the number of a
// seed is enough to repeat it.
type seeds struct {
	subject *subject.Subject
	choice
	// left counts the tests that may still begin.
	left int
	// last is the history of the last test that has passed, if the source repeats one seed.
	last trial.Record
}

// choice says which tests a source of [seeds] has.
type choice struct {
	// first is the seed of the next test.
	first uint64
	// repeats is true if all tests have that seed, and run until two have the same history.
	repeats bool
	// draws is true if each seed draws its test.
	draws bool
	// written is nil unless it replaces the plan.
	written *written
}

// tries is how often a single seed is tried if its runs differ, as they do without the hooks.
const tries = 20

// Offers implements [sources.Source].
func (s *seeds) Offers() []sources.Offer { return sources.Only(s.next) }

func (s *seeds) next() (*trial.Test, error) {
	if s.left <= 0 {
		return nil, nil
	}
	s.left--
	t := trial.Test{Plan: s.subject.Plan, Faults: s.subject.Described.Faults, IsOfSeed: true}
	t.Plan.Seed = s.first
	switch {
	case s.written != nil:
		t = s.written.test(t)
	case s.draws:
		t.Plan, t.Faults = s.subject.Draw(t.Plan, s.first, s.subject.Described.Space, s.subject.Set)
	}
	if !s.repeats {
		s.first++
	}
	return &t, s.subject.Runner.Validate(t)
}

// Observe implements [sources.Source]. After a test that hangs or cannot run, the others would only take time.
func (s *seeds) Observe(o *trial.Outcome) sources.Use {
	if o.HarnessFailed() {
		s.left = 0
	}
	if s.repeats {
		history := trial.RecordOf(o.Run.History)
		if slices.Equal(history, s.last) {
			s.left = 0
		}
		s.last = history
	}
	return sources.Count
}

// explorePrefix begins the value of CAPSIZE_SEED for a drawn test of a plan that does not set Explore.
const explorePrefix = "explore:"

// choiceOf returns the tests that a value of CAPSIZE_SEED names. An empty value names all seeds of the plan.
func (p *Plan) choiceOf(text string) (choice, error) {
	c := choice{first: 1, repeats: text != "", draws: p.Explore}
	if text == "" {
		return c, nil
	}
	number, isDrawn := strings.CutPrefix(text, explorePrefix)
	if seed, err := strconv.ParseUint(number, 10, 64); err == nil && seed > 0 {
		c.first = seed
		c.draws = c.draws || isDrawn && p.given.canExplore()
		return c, nil
	}
	decoder := yaml.NewDecoder(strings.NewReader(number))
	decoder.KnownFields(true)
	c.written = new(written)
	if err := decoder.Decode(c.written); err != nil || c.written.Seed == 0 || p.Rules {
		return c, fmt.Errorf("%s=%s: want a seed, a whole number above 0, or what a failed test has printed for it",
			seedVariable, text)
	}
	return c, nil
}

// written is a test that no seed gives, such as a smaller one. Its text is a value of CAPSIZE_SEED.
type written struct {
	Seed    uint64        `yaml:"seed"`
	Nodes   int           `yaml:"nodes"`
	Clients int           `yaml:"clients"`
	Rate    float64       `yaml:"rate"`
	Time    time.Duration `yaml:"time"`
	// These are zero if they have the values of the plan.
	Timeout      time.Duration `yaml:"timeout,omitempty"`
	Idle         time.Duration `yaml:"idle,omitempty"`
	Workload     string        `yaml:"workload,omitempty"`
	Keys         int           `yaml:"keys,omitempty"`
	Distribution string        `yaml:"distribution,omitempty"`

	Faults []schedule.Step `yaml:"faults"`
	// Targets is the seed from which the faults choose their nodes, or 0 if that is Seed.
	Targets uint64 `yaml:"targets,omitempty"`
	// Version is that of the Capsize which has printed the test.
	Version string `yaml:"capsize,omitempty"`
}

// writtenOf returns a test of the search with the plan usual.
func writtenOf(t trial.Test, usual plans.Plan) written {
	p := t.Plan
	return written{
		Seed: p.Seed, Nodes: p.Nodes, Clients: p.Concurrency, Rate: p.Rate, Time: p.TimeLimit,
		Timeout: unless(p.OpTimeout, usual.OpTimeout), Idle: p.Idle, Workload: unless(p.Workload, usual.Workload),
		Keys: unless(p.Keys, usual.Keys), Distribution: p.KeyDistribution,
		Faults: t.Faults.Steps, Targets: unless(t.Faults.Seed, p.Seed), Version: self.Revision(),
	}
}

// unless returns a value, or zero if it is the usual one.
func unless[T comparable](value, usual T) (zero T) {
	if value == usual {
		return zero
	}
	return value
}

// test returns the written test. It takes the values that are not written from the usual test of its plan.
func (w *written) test(usual trial.Test) trial.Test {
	p := usual.Plan
	p.Seed = w.Seed
	p.Nodes = w.Nodes
	p.Concurrency = w.Clients
	p.Rate = w.Rate
	p.TimeLimit = w.Time
	p.OpTimeout = cmp.Or(w.Timeout, p.OpTimeout)
	p.Idle = w.Idle
	p.Workload = cmp.Or(w.Workload, p.Workload)
	p.Keys = cmp.Or(w.Keys, p.Keys)
	p.KeyDistribution = w.Distribution
	return trial.Test{
		Plan: p, Faults: schedule.Schedule{Seed: w.Targets, OutageLimit: usual.Faults.OutageLimit, Steps: w.Faults},
	}
}

// String returns the test as one line of YAML.
func (w written) String() string {
	var node yaml.Node
	if err := node.Encode(w); err != nil {
		panic(err) // all of it has a form in YAML
	}
	node.Style = yaml.FlowStyle
	text, err := yaml.Marshal(&node)
	if err != nil {
		panic(err)
	}
	return string(bytes.TrimSpace(text))
}
