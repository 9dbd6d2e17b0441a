//go:build unix

package ownchecks

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

func TestOnlyACheckThatCompletesWithoutOutputIsValid(t *testing.T) {
	for name, c := range map[string]struct {
		script  string
		timeout time.Duration
		want    checkers.Verdict
		summary string
	}{
		"silent":     {`test -f "$0/run.json" && printf '\357\273\277 \r\n' && echo progress >&2`, 0, checkers.Valid, "found nothing"},
		"findings":   {`printf 'first\r\n\nsecond'`, 0, checkers.Invalid, "first (and 1 more)"},
		"fails":      {`echo 'no such module' >&2; exit 3`, 0, checkers.Unknown, "exit status 3: no such module"},
		"both":       {`echo half; exit 1`, 0, checkers.Unknown, "only with exit status 0: half"},
		"crashes":    {`kill -9 $$`, 0, checkers.Unknown, "killed"},
		"hangs":      {`sleep 600; true`, time.Millisecond, checkers.Unknown, "checks.mine.timeout"},
		"background": {`sleep 600 &`, 0, checkers.Unknown, "left a process behind"},
		"utf-16":     {`printf '\377\376z\000z\000'`, 0, checkers.Invalid, "zz"},
		"no mark":    {`printf 'a\000'`, 0, checkers.Unknown, "UTF-16"},
		"damaged":    {`printf '\377\376a'`, 0, checkers.Unknown, "UTF-16"},
		"many known": {`yes known | head -n 2000; echo new`, 0, checkers.Unknown, "may have a new finding"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := rundir.Directory(t.TempDir())
			if err := os.WriteFile(dir.Facts(), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			spec := &command.Spec{Checks: map[string]command.Check{
				"mine": {Command: []string{"sh", "-c", c.script}, Timeout: c.timeout},
			}}
			run := &checkers.Run{Known: func(kind, text string) bool { return kind == "check-mine" && text == "known" }}
			if before := Checkers(spec, dir)[0].Check(t.Context(), run); before.Verdict != checkers.Unknown {
				t.Errorf("a check that has not run is %s", before.Verdict)
			}
			if err := Run(t.Context(), spec, dir); err != nil {
				t.Fatal(err)
			}
			result := Checkers(spec, dir)[0].Check(t.Context(), run)
			if result.Verdict != c.want || !strings.Contains(result.Summary, c.summary) {
				t.Errorf("%s: %s", result.Verdict, result.Summary)
			}
		})
	}
}

// The test runs itself as the checker. The child of the check holds a named pipe open, which shows when it ends.
func TestACheckAndItsChildrenEndWithAKilledChecker(t *testing.T) {
	if pipe := os.Getenv("PIPE_OF_THE_CHECK"); pipe != "" {
		const script = `exec >"$0"; sleep 600 & echo started; wait`
		run(t.Context(), "slow", command.Check{Command: []string{"sh", "-c", script}, Timeout: time.Hour}, "", pipe)
		return
	}
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	checker := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	checker.Env = append(os.Environ(), "PIPE_OF_THE_CHECK="+pipe)
	if err := checker.Start(); err != nil {
		t.Fatal(err)
	}
	output, err := os.Open(pipe)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = output.Close() }()
	testenv.Returns(t, "the start of the check", func() { _, _ = bufio.NewReader(output).ReadString('\n') })
	_ = checker.Process.Kill()
	_ = checker.Wait()
	testenv.Returns(t, "the check of a killed checker", func() { _, _ = io.Copy(io.Discard, output) })
}

func FuzzSavedOutcomes(f *testing.F) {
	f.Add([]byte(`[{"name": "mine", "findings": ["a"], "failure": "b", "cut": true}]`))
	f.Add([]byte(`[{"name": "mine", "cut": true}]`))
	f.Add([]byte(`[{"name": "mine"`))
	path := filepath.Join(f.TempDir(), resultsFile)
	f.Fuzz(func(t *testing.T, data []byte) {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		result := saved{"mine", path}.Check(t.Context(), new(checkers.Run))
		if result.Summary == "" && result.Verdict != checkers.Invalid {
			t.Errorf("%s without a reason", result.Verdict)
		}
	})
}
