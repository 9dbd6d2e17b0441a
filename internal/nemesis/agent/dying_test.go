package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

func TestTheTailOfALogHasTheCauseOfAnExitOrSaysThatItIsMissing(t *testing.T) {
	const (
		earlier = "panic: of an earlier start\n"
		java    = "Exception in thread \"apply\" java.lang.NullPointerException\n"
	)
	frame := "\tat " + strings.Repeat("raft.", 200) + "Log.get(Log.java:7)\n"
	for name, c := range map[string]struct {
		log  string
		want crashes.Cause
	}{
		"no output":    {"", crashes.Cause{Kind: crashes.NoMessage, IsCertain: true}},
		"a long panic": {"panic: a second vote\n" + strings.Repeat("\tmain.go:7 +0x1d\n", 5000), crashes.Cause{Kind: crashes.OtherCrash, IsCertain: true}},
		"a long stack": {java + strings.Repeat(frame, 1000), crashes.Cause{Kind: crashes.ProgramError, IsCertain: true}},
		"a stack beyond the limit": {
			java + strings.Repeat(frame, 2*crashes.MaxOutputBytes/len(frame)), crashes.Cause{Kind: crashes.NoMessage},
		},
	} {
		path := filepath.Join(t.TempDir(), "db.log")
		if err := os.WriteFile(path, []byte(earlier+c.log), 0o600); err != nil {
			t.Fatal(err)
		}
		lines := tail(path, int64(len(earlier)))
		if got := crashes.Read(lines, ""); got != c.want || len(lines) > 50 {
			t.Errorf("%s: %v in %d lines, want %v", name, got, len(lines), c.want)
		}
	}
}
