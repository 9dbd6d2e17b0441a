package reports

import (
	"bytes"
	"strings"
	"testing"
)

func TestGitHubGetsACommandForEachCheckerThatIsNotSatisfied(t *testing.T) {
	for name, c := range map[string]struct {
		run  *Run
		want []string // how each line begins
	}{
		"valid":          {validRun(100), nil},
		"invalid":        {invalidRun(100), []string{"::error title=raftnode-register%3A Non-linearizable read on n1 or n3::key k17: read at 13.320 s"}},
		"unknown":        {unknownRun(100), []string{"::warning title=raftnode-register%3A linearizability::key k3", "::warning title=raftnode-register%3A faults::of 6"}},
		"harness failed": {failedRun(), []string{"::error title=raftnode-register%3A the harness failed::start n3", "::error title=raftnode-register%3A the harness failed::n3: last"}},
		"nothing known":  {&Run{Verdict: "unknown", Headline: "100% unclear"}, []string{"::error title=Capsize::100%25 unclear"}},
	} {
		lines := strings.Split(strings.TrimSuffix(written(t, WriteAnnotations, c.run), "\n"), "\n")
		if c.want == nil {
			c.want = []string{""}
		}
		if len(lines) != len(c.want) {
			t.Errorf("%s: %d commands, want %d", name, len(lines), len(c.want))
			continue
		}
		for i, want := range c.want {
			if !strings.HasPrefix(lines[i], want) {
				t.Errorf("%s: a command is %s, want %s", name, lines[i], want)
			}
		}
	}
}

func TestARunsTextAddsNoCommandToThoseOfItsVerdict(t *testing.T) {
	const text = "x,file=/etc/passwd::\r\n::add-mask::a\n##[error]b%0A::stop-commands::c"
	for line := range strings.Lines(written(t, WriteAnnotations, hostileRun(text))) {
		title, _, whole := strings.Cut(strings.TrimPrefix(line, "::error "), "::")
		if !whole && !strings.HasPrefix(line, "::warning ") {
			t.Errorf("a line is no command of ours: %s", line)
		}
		if strings.HasPrefix(line, "::error ") && strings.Contains(title, ",") {
			t.Errorf("a title adds a property: %s", line)
		}
		if strings.Count(line, "%0A") > strings.Count(line, "%0Arerun: ") {
			t.Errorf("a text keeps its own escapes: %s", line)
		}
	}
}

func TestNothingThatIsPrintedIsAWorkflowCommand(t *testing.T) {
	for text, want := range map[string]string{
		"::error::a\n":                     ": :error::a\n",
		"note  a\n   \t::add-mask::b\r::c": "note  a\n   \t: :add-mask::b\r: :c",
		"\u00a0:\u00ad:error::a":           "\u00a0:\u00ad :error::a",
		"a ##[error]b ##\x00[c":            "a ## [error]b ##\x00 [c",
		"n1 a::b [c] #[d] 12:30::\n: :\n":  "n1 a::b [c] #[d] 12:30::\n: :\n",
	} {
		for _, size := range []int{1, 2, len(text)} { // however it is cut into writes
			var b bytes.Buffer
			out := WithoutCommands(&b)
			for rest := []byte(text); len(rest) > 0; rest = rest[min(size, len(rest)):] {
				if n, err := out.Write(rest[:min(size, len(rest))]); err != nil || n != min(size, len(rest)) {
					t.Fatalf("%d bytes written, %v", n, err)
				}
			}
			if b.String() != want {
				t.Errorf("%q becomes %q, want %q", text, b.String(), want)
			}
		}
	}
}
