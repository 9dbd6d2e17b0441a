package disk

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func TestTheDiskFailsForOneProgramOnly(t *testing.T) {
	d, dir := covered(t)
	p := filepath.Join(dir, "wal")
	write(t, p, "x", true)
	program := exec.Command("sh", "-c", `read line
echo by the process >> "$1"; echo $?
setsid sh -c 'echo by a child in a session of its own >> "$1"; echo $?' sh "$1"`, "sh", p)
	said := &bytes.Buffer{}
	program.Stdout = said
	in, err := program.StdinPipe()
	if err == nil {
		err = program.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	pid := program.Process.Pid
	set(t, d, Setting{Program: pid, Trip: &Trip{Bytes: 1}})
	write(t, p, "y", true) // it would wait
	fail := faultspec.Rule{ID: "r", On: faultspec.OnWrite, Effect: faultspec.EffectError}
	set(t, d, Setting{Program: pid, Rules: []faultspec.Rule{fail}})
	write(t, p, "z", true)
	if s, err := d.Stats(t.Context()); err != nil || s.Tripped || s.Rules["r"] != (RuleStats{}) {
		t.Errorf("what another program wrote counts: %+v, %v", s, err)
	}
	_ = in.Close()
	if err := program.Wait(); err != nil || said.String() != "1\n1\n" {
		t.Errorf("the program's writes returned %q, %v; want 1 for both", said, err)
	}
	if m := met(t, d, "r"); m.Fired != 2 {
		t.Errorf("the program has met the fault: %+v, want twice", m)
	}
	content(t, p, "xyz")

	set(t, d, Setting{Program: os.Getpid(), Rules: []faultspec.Rule{fail}})
	if err := os.WriteFile(p, []byte("by any thread"), 0o600); err == nil {
		t.Error("a write of the program itself did not fail")
	}
}

// A caller sets all rules again to read what they have met.
func TestRulesThatStayGoOnDrawing(t *testing.T) {
	d, dir := covered(t)
	f, err := os.Create(filepath.Join(dir, "f"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	const writes = 200
	for range writes {
		set(t, d, Setting{Rules: []faultspec.Rule{{ID: "r", On: faultspec.OnWrite, Effect: faultspec.EffectError, Probability: 0.2}}})
		_, _ = f.WriteAt([]byte("x"), 0) // some fail
	}
	if m := met(t, d, "r"); m.Fired < writes/10 || m.Fired > 3*writes/10 {
		t.Errorf("of %d writes %d failed, want one in five", m.Matched, m.Fired)
	}
}
