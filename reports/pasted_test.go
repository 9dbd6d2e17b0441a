package reports

import (
	"math"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/words"
)

// textsForPasting have the forms in which messages and advice name a command, YAML or an address.
var textsForPasting = []string{
	"checker doctor",
	"checker nightly --resume",
	"checker bisect --good 0123456789ab",
	"checker clean --hosts 'a b,c' --runs=" + words.Shell("it's here/runs"),
	"'/my tools/checker' run --config 'my runs/plan.yaml' --debug",
	"go run example.org/cmd/checker simulate --config runs/1/plan.yaml",
	"go install example.org/cmd/dlv@latest",
	"checker lab /home/6.5840/src/raft -- -run TestCapsizeSearch",
	"git fetch --unshallow",
	"apt-get install iproute2 util-linux",
	"--system mine.yaml",
	"`any text. In back quotes`",
	"survives: [empty-node, stalled-disk]",
	"answers: [{status: [200, 202], means: ok}]",
	"{kind: crash, match: 'it''s a{2}] b. c, d'}",
	"exits: 'removed from the cluster'",
	"unordered: true",
	"http://127.0.0.1:8080/runs/latest?a=b",
}

func TestATextForPastingSurvivesAnyWidth(t *testing.T) {
	for _, text := range textsForPasting {
		// The words before the text move it across the limits of a line and of a sentence.
		for words := 0; words < 40; words += 3 {
			sentence := strings.Repeat("word ", words) + "use " + text + ", and then go on" + strings.Repeat(" further", 8)
			var item terminal
			item.sentences("note", sentence)
			for _, width := range []int{1, 20, 47, 60, 80, 120, math.MaxInt} {
				for _, printed := range []string{"  note     " + sentence, item.String()} {
					if got := Wrap(printed, width); !strings.Contains(got, text) || strings.Contains(got, fixedSpace) {
						t.Fatalf("%d columns break %q:\n%s", width, text, got)
					}
				}
			}
		}
	}
}

func TestThePathOfAReportSurvivesAnyWidth(t *testing.T) {
	const line = "           /home/a user/my runs/1/report.html"
	if got := Wrap(line, 20); got != line {
		t.Errorf("the path becomes:\n%s", got)
	}
}

func TestOrdinaryWordsAroundACommandAreStillWrapped(t *testing.T) {
	const want = "so run\nchecker shrink\nto look\nfor more"
	if got := Wrap("so run checker shrink to look for more", 8); got != want {
		t.Errorf("the sentence becomes:\n%s", got)
	}
	long := "`" + strings.Repeat("word ", maxPasted) + "`"
	if got := Wrap(long, 80); strings.Count(got, "\n") < maxPasted/20 {
		t.Errorf("a long quotation of a system is not wrapped:\n%s", got)
	}
}

func TestShorteningCutsNoTextForPasting(t *testing.T) {
	const sentence = "the system may survive more, so add survives: [empty-node, stalled-disk] to its file"
	for most, want := range map[int]string{
		20: "the system may surv…",
		50: "the system may survive more, so add survives: [empty-node, stalled-disk] …",
		99: sentence,
	} {
		if got := shortOutsidePasted(sentence, most); got != want {
			t.Errorf("at most %d characters are %q, want %q", most, got, want)
		}
	}
}
