package reports

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/findings/known"
)

func TestLinesAreWrappedBelowTheirLastColumn(t *testing.T) {
	for line, want := range map[string]string{
		"short": "short",
		"  ✓ valid    exits   no node's process ended by itself":                  "  ✓ valid    exits   no node's process\n                     ended by itself",
		"  \x1b[1;32m✓ valid\x1b[0m    exits   no node's process ended by itself": "  \x1b[1;32m✓ valid\x1b[0m    exits   no node's process\n                     ended by itself",
		"UNKNOWN  of ten faults one landed and was healed in the end":             "UNKNOWN  of ten faults one landed and was\n         healed in the end",
		"  rerun    checker run --config /a/long/path/to/plan.yaml":               "  rerun    checker run --config /a/long/path/to/plan.yaml",
		"  report   /a/path/that/is/much/longer/than/the/terminal/is/wide":        "  report   /a/path/that/is/much/longer/than/the/terminal/is/wide",
	} {
		if got := Wrap(line+"\n", 42); got != want+"\n" {
			t.Errorf("%q is wrapped to\n%s\nwant\n%s", line, got, want)
		}
	}
	if text := "one\n\ntwo"; Wrap(text, 10) != text {
		t.Errorf("%q becomes %q", text, Wrap(text, 10))
	}
	if strings.Contains(Wrap(strings.Repeat("word ", 100), 20), "\n\n") {
		t.Error("an empty line")
	}
}

func TestAProposalForKnownStaysYAMLAtAnyWidth(t *testing.T) {
	proposal := known.List{{Kind: "stale-read"}, {Kind: "crash", Match: "a table of many words"}}.Proposal("known:", nil)
	for _, width := range []int{20, 80, math.MaxInt} {
		if got := Wrap(proposal, width); got != proposal || !strings.Contains(got, "\n# ") {
			t.Errorf("at %d columns it becomes:\n%s", width, got)
		}
	}
}

func TestAParagraphGetsALineForEachSentenceAlsoInALog(t *testing.T) {
	first, second := strings.Repeat("one ", 25)+"end.", strings.Repeat("two ", 25)+"end"
	both := first + " " + second
	path := strings.Repeat("/directory", 20)
	for line, want := range map[string]string{
		"  note     " + both:                        "  note     " + first + "\n           " + second,
		green + "VALID" + plainColour + "  " + both: green + "VALID" + plainColour + "  " + first + "\n       " + second,
		both:                                first + "\n    " + second,
		second + "; " + second:              second + ";\n    " + second,
		"  note     see " + path + " there": "  note     see " + path + "\n           there",
		"  note     Short. Short.":          "  note     Short. Short.",
	} {
		if got := Wrap(line, math.MaxInt); got != want {
			t.Errorf("%q becomes\n%s\nwant\n%s", line, got, want)
		}
	}
	for _, label := range []string{"  rerun    ", "  debug    ", "  - {kind: crash, match: ", outputMargin} {
		if got := Wrap(label+both, 80); got != label+both {
			t.Errorf("what a reader copies is broken:\n%s", got)
		}
	}
}

func TestALongSentenceFillsTheLinesOfATerminal(t *testing.T) {
	lines := strings.Split(Wrap("  note     "+strings.Repeat("name, ", 60)+"end", 80), "\n")
	for _, line := range lines[:len(lines)-1] {
		if len(line) < 75 || len(line) > 80 {
			t.Errorf("a line has %d of 80 columns: %q", len(line), line)
		}
	}
}

func TestAViolationLeavesFurtherNotesToItsReport(t *testing.T) {
	for verdict, want := range map[string]int{"invalid": maxSentences, "valid": 7} {
		var text strings.Builder
		run := &Run{Verdict: verdict, Dir: "runs/1", Notes: slices.Repeat([]string{"remark"}, 7)}
		if err := WriteText(&text, run, false); err != nil {
			t.Fatal(err)
		}
		if strings.Count(text.String(), "remark") != want || strings.Contains(text.String(), "3 more notes") != (want < 7) {
			t.Errorf("want %d notes:\n%s", want, &text)
		}
	}
}
