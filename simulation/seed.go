package simulation

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// smaller is what a smaller test of a plan has of its own. Its text is the value of CAPSIZE_SEED.
type smaller struct {
	Seed    uint64          `yaml:"seed"`
	Nodes   int             `yaml:"nodes"`
	Clients int             `yaml:"clients"`
	Rate    float64         `yaml:"rate"` // operations per second
	Time    time.Duration   `yaml:"time"` // of the clients
	Faults  []schedule.Step `yaml:"faults"`
	Version string          `yaml:"capsize,omitempty"` // that has printed it
}

// explorePrefix begins the value of CAPSIZE_SEED for a drawn test of a plan that does not set Explore.
const explorePrefix = "explore:"

// at returns the plan and the seed that a value of CAPSIZE_SEED names.
func (p *Plan) at(text string) (*Plan, uint64, error) {
	if rest, found := strings.CutPrefix(text, explorePrefix); found && p.canExplore() {
		return p.exploring().at(rest)
	}
	if seed, err := strconv.ParseUint(text, 10, 64); err == nil && seed > 0 {
		return p, seed, nil
	}
	var s smaller
	decoder := yaml.NewDecoder(strings.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&s); err != nil || s.Seed == 0 {
		return nil, 0, fmt.Errorf("%s=%s: want a seed, a whole number above 0, or what a failed test has printed for it",
			seedVariable, text)
	}
	reduced, err := p.reduce(s)
	if err != nil {
		return nil, 0, fmt.Errorf("%s=%s: %w", seedVariable, text, err)
	}
	return reduced, s.Seed, nil
}

func (p *Plan) reduce(s smaller) (*Plan, error) {
	reduced := *p
	reduced.version = s.Version
	reduced.reduced, reduced.Nemesis = true, []string{"none"}
	reduced.Nodes, reduced.Concurrency, reduced.Rate, reduced.TimeLimit = s.Nodes, s.Clients, s.Rate, s.Time
	reduced.Schedule = &schedule.Schedule{Steps: s.Faults}
	if p.Schedule != nil {
		reduced.Schedule.Seed, reduced.Schedule.OutageLimit = p.Schedule.Seed, p.Schedule.OutageLimit
	}
	return &reduced, reduced.validate()
}

// textOf returns the value of CAPSIZE_SEED for a seed of the plan.
func (p *Plan) textOf(seed uint64) string {
	if p.draws() && !p.given.Explore {
		plain := *p
		plain.Explore = false
		return explorePrefix + plain.textOf(seed)
	}
	if !p.reduced {
		return fmt.Sprint(seed)
	}
	var node yaml.Node
	err := node.Encode(smaller{
		Seed: seed, Nodes: p.Nodes, Clients: p.Concurrency, Rate: p.Rate, Time: p.TimeLimit, Faults: p.Schedule.Steps,
		Version: self.Revision(),
	})
	if err != nil {
		panic(err) // all of it has a form in YAML
	}
	node.Style = yaml.FlowStyle
	text, err := yaml.Marshal(&node)
	if err != nil {
		panic(err)
	}
	return string(bytes.TrimSpace(text))
}
