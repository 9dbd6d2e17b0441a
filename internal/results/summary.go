package results

// SearchSummary is what a search says about itself. Both its own summary and that of a night are written from it, so a
// night cannot leave anything out.
type SearchSummary struct {
	// Dir is set by a night, and is the directory of the search below the store. It is empty if there is none.
	Dir        string       `json:"dir,omitempty" mask:"-"`
	Verdict    string       `json:"verdict" mask:"-"`
	Headline   string       `json:"headline"`
	LostChecks []string     `json:"lostChecks,omitempty" mask:"-"`
	Changed    *ChangedCode `json:"changed,omitempty"`
	Warnings   []string     `json:"warnings,omitempty"`
	// Failures has the title of each failure.
	Failures []string `json:"failures,omitempty"`
	// Items say what was tested, and what was not or remains undecided.
	Items []SummaryItem `json:"items,omitempty"`
}

// SummaryItem is a line of a [SearchSummary].
type SummaryItem struct {
	Key   string `json:"key" mask:"-"`
	Value string `json:"value"`
}
