package checkers

import (
	"encoding/json"
	"fmt"
	"sync"
)

// Evidence is what a checker found, as data. A checker of your own can return a [Table], or a type of its own: see
// [RegisterEvidence], and RegisterSection of package reports.
type Evidence interface {
	// Key is the name of the evidence in the JSON of its [Result].
	Key() string
}

// Table is evidence for people: a text, rows, or both. The report shows it as it is.
type Table struct {
	Title   string     `json:"title"`
	Text    string     `json:"text,omitempty"`
	Columns []string   `json:"columns,omitempty"`
	Rows    [][]string `json:"rows,omitempty"`
}

func (*Table) Key() string                   { return "table" }
func (*LinearizabilityEvidence) Key() string { return "linearizability" }
func (*LeadersEvidence) Key() string         { return "leaders" }
func (*InvariantsEvidence) Key() string      { return "invariants" }
func (*LivenessEvidence) Key() string        { return "liveness" }
func (*FaultsEvidence) Key() string          { return "faults" }
func (*CoverageEvidence) Key() string        { return "coverage" }
func (*Statistics) Key() string              { return "statistics" }
func (*FindingsEvidence) Key() string        { return "findings" }
func (*AvailabilityEvidence) Key() string    { return "availability" }
func (*ServingEvidence) Key() string         { return "serving" }
func (*LogsEvidence) Key() string            { return "logs" }
func (*AgreementEvidence) Key() string       { return "agreement" }
func (*ErrorsEvidence) Key() string          { return "errors" }
func (*ClocksEvidence) Key() string          { return "clocks" }
func (*ExitsEvidence) Key() string           { return "exits" }
func (*MessagesEvidence) Key() string        { return "messages" }

// kinds are the registered types of evidence, by key.
var kinds = struct {
	mu    sync.RWMutex
	byKey map[string]func() Evidence
}{byKey: make(map[string]func() Evidence)}

// RegisterEvidence lets the reports of recorded runs show a type of evidence. It panics where the key is taken.
func RegisterEvidence[T any, E interface {
	*T
	Evidence
}]() {
	key := E(new(T)).Key()
	kinds.mu.Lock()
	defer kinds.mu.Unlock()
	if _, taken := kinds.byKey[key]; taken || key == "" {
		panic(fmt.Sprintf("register evidence %q: the key is taken or empty", key))
	}
	kinds.byKey[key] = func() Evidence { return E(new(T)) }
}

func init() {
	RegisterEvidence[Table]()
	RegisterEvidence[LinearizabilityEvidence]()
	RegisterEvidence[LeadersEvidence]()
	RegisterEvidence[InvariantsEvidence]()
	RegisterEvidence[LivenessEvidence]()
	RegisterEvidence[FaultsEvidence]()
	RegisterEvidence[CoverageEvidence]()
	RegisterEvidence[Statistics]()
	RegisterEvidence[FindingsEvidence]()
	RegisterEvidence[AvailabilityEvidence]()
	RegisterEvidence[ServingEvidence]()
	RegisterEvidence[LogsEvidence]()
	RegisterEvidence[AgreementEvidence]()
	RegisterEvidence[ErrorsEvidence]()
	RegisterEvidence[ClocksEvidence]()
	RegisterEvidence[ExitsEvidence]()
	RegisterEvidence[MessagesEvidence]()
}

// Find returns the first evidence of a type, such as *[Statistics], or nil if the results have none.
func Find[E Evidence](results ...Result) E {
	for i := range results {
		if found, is := results[i].Evidence.(E); is {
			return found
		}
	}
	var none E
	return none
}

// MarshalJSON writes the evidence as the last field.
func (r Result) MarshalJSON() ([]byte, error) {
	type fields Result // This type lacks the method, so it does not recurse.
	data, err := json.Marshal(fields(r))
	if err != nil || r.Evidence == nil {
		return data, err
	}
	evidence, err := json.Marshal(map[string]Evidence{r.Evidence.Key(): r.Evidence})
	if err != nil {
		return nil, err
	}
	data[len(data)-1] = ','
	return append(data, evidence[1:]...), nil
}

// UnmarshalJSON ignores evidence that is not registered.
func (r *Result) UnmarshalJSON(data []byte) error {
	type fields Result
	if err := json.Unmarshal(data, (*fields)(r)); err != nil {
		return err
	}
	var all map[string]json.RawMessage
	if err := json.Unmarshal(data, &all); err != nil {
		return err
	}
	kinds.mu.RLock()
	defer kinds.mu.RUnlock()
	for key, value := range all {
		if empty, known := kinds.byKey[key]; known {
			r.Evidence = empty()
			if err := json.Unmarshal(value, r.Evidence); err != nil {
				return fmt.Errorf("read the evidence %s: %w", key, err)
			}
		}
	}
	return nil
}
