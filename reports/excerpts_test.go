package reports

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/reports/excerpt"
)

func TestASummaryOfATraceDoesNotReachAcrossAMarkedLine(t *testing.T) {
	lines := []excerpt.Line{
		{Number: 1, Text: `{"seq":1,"inc":1,"node":"n1","ev":"persist","t":2,"uptoIdx":16,"uptoTerm":2}`},
		{Number: 3, Text: `{"seq":3,"inc":1,"node":"n1","ev":"persist","t":2,"uptoIdx":18,"uptoTerm":2}`},
	}
	view := &excerptView{To: time.Second}
	if got := view.summarized(lines, []int{2}); len(got) != 2 || got[0].Text != "log persisted up to 16" {
		t.Errorf("the summary is %+v", got)
	}
}
