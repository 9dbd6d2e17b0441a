package compat

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	withdrawalsFile   = "testdata/withdrawn.txt"
	withdrawalsHeader = "# list | line, in which ... stands for any text | words of the upgrade step. See ../README.md.\n"
	// minStepWords keeps a row from quoting words that any page has.
	minStepWords = 4
)

// withdrawal allows lines of a golden file to be gone or changed.
type withdrawal struct {
	// pattern is a line, in which "..." stands for any text.
	pattern string
	// step is a quotation from the upgrade step.
	step string
}

// parseWithdrawals returns the rows of [withdrawalsFile] by the names of their lists.
func parseWithdrawals(text string) (map[string][]withdrawal, error) {
	rows := make(map[string][]withdrawal)
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		cells := strings.SplitN(line, " | ", 3)
		if len(cells) != 3 || surfaces[cells[0]] == nil || len(strings.Fields(cells[2])) < minStepWords {
			return nil, fmt.Errorf("%s has the row %q: want a list such as flags, a line, and at least %d words of an upgrade step",
				withdrawalsFile, line, minStepWords)
		}
		rows[cells[0]] = append(rows[cells[0]], withdrawal{pattern: cells[1], step: cells[2]})
	}
	return rows, nil
}

// coveredIn returns the lines of a golden file that match the pattern. It gives each line a last space, so that
// "checker power ..." also covers "checker power".
func (w withdrawal) coveredIn(golden string) (lines []string) {
	pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(w.pattern), `\.\.\.`, ".*") + " ?$")
	for line := range strings.Lines(golden) {
		if line = strings.TrimRight(line, "\r\n"); pattern.MatchString(line + " ") {
			lines = append(lines, line)
		}
	}
	return lines
}

// oneLine returns a text without its line breaks and indentation.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// breaches returns a message for each line of a golden file that is gone without a row, and for each wrong row. steps is
// the text that has the upgrade steps.
func breaches(golden string, present []string, rows []withdrawal, steps string) (problems []string) {
	report := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	gone := missing(golden, present)
	for _, row := range rows {
		if !strings.Contains(oneLine(steps), oneLine(row.step)) {
			report("CHANGELOG.md lacks the words %q", row.step)
		}
		covered := row.coveredIn(golden)
		before := len(gone)
		gone = slices.DeleteFunc(gone, func(line string) bool { return slices.Contains(covered, line) })
		kept := slices.IndexFunc(covered, func(line string) bool { return slices.Contains(present, line) })
		switch {
		case len(gone) == before:
			report("the row for %q is not needed: remove it from %s", row.pattern, withdrawalsFile)
		case kept >= 0:
			report("the row for %q also covers %q, which still exists: make it narrower", row.pattern, covered[kept])
		}
	}
	for _, line := range gone {
		report("%q was released, and is gone or has changed: restore it, or write an upgrade step and a row in %s",
			line, withdrawalsFile)
	}
	return problems
}

func TestALineMayBeGoneOnlyWithAnUpgradeStep(t *testing.T) {
	const (
		golden = "checker power\nchecker power --old\nchecker powerful\nchecker run\nchecker run --old\n"
		steps  = "- Replace `checker power` with\n  `checker mutants`.\n- Omit the flag `--old` everywhere.\n"
		power  = "flags | checker power ... | `checker power` with `checker mutants`\n"
		old    = "flags | checker run --old | Omit the flag `--old`\n"
	)
	present := []string{"checker powerful", "checker run", "checker run --new"}
	for name, c := range map[string]struct{ rows, want string }{
		"all rows":       {rows: withdrawalsHeader + power + old},
		"a wildcard":     {rows: strings.Replace(power, " ...", "", 1) + strings.Replace(old, "run", "...", 1)},
		"no row":         {power, `"checker run --old" was released`},
		"another list":   {power + strings.Replace(old, "flags", "keys", 1), `"checker run --old" was released`},
		"no step":        {power + strings.Replace(old, "Omit", "Drop", 1), "lacks the words"},
		"a needless row": {power + old + strings.Replace(old, " --old", "", 1), "is not needed"},
		"a repeated row": {power + old + old, "is not needed"},
		"a wide row":     {strings.Replace(power, " ...", "...", 1) + old, `also covers "checker powerful"`},
	} {
		rows, err := parseWithdrawals(c.rows)
		must(t, err)
		got := breaches(golden, present, rows["flags"], steps)
		if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	for _, row := range []string{"flags | checker run", "flags | checker run | the flag", "flag" + old[len("flags"):]} {
		if _, err := parseWithdrawals(row); err == nil {
			t.Errorf("the row %q is accepted", row)
		}
	}
}
