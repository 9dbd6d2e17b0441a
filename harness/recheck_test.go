package harness

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// filesOf returns the time and the content of each file of a run, by its name.
func filesOf(t *testing.T, dir Directory) map[string]string {
	t.Helper()
	all := make(map[string]string)
	root := os.DirFS(string(dir))
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		content, err := fs.ReadFile(root, name)
		all[name] = info.ModTime().String() + string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestOnlyACheckThatFinishesReplacesASavedVerdict(t *testing.T) {
	var r recording
	r.call(1, "write", "n1", 1, false)
	r.call(2, "write", "n1", 2, false)
	r.call(3, "read", "n2", 1, false)
	dir := r.save(t, rundir.Facts{Ended: time.Now()})
	check := func(ctx context.Context, o FileOptions, wantSaved Status) *Judgement {
		t.Helper()
		j, _, err := o.JudgeRun(ctx, dir)
		if err != nil {
			t.Fatal(err)
		}
		if saved, err := rundir.LoadJudgement(dir); err != nil || saved.Status != wantSaved {
			t.Fatalf("with %+v the saved verdict is %s, want %s: %v", o, saved.Status, wantSaved, err)
		}
		return j
	}
	hurried := FileOptions{CheckTimeout: time.Nanosecond}
	check(t.Context(), hurried, StatusUnknown) // The run has no verdict to lose yet.
	check(t.Context(), FileOptions{}, StatusInvalid)
	before := filesOf(t, dir)
	if before["porcupine-k.html"] == "" {
		t.Error("the picture of the violation is not in the run's directory")
	}

	interrupted, interrupt := context.WithCancel(t.Context())
	interrupt()
	for _, j := range []*Judgement{
		check(t.Context(), hurried, StatusInvalid), check(interrupted, FileOptions{}, StatusInvalid),
	} {
		if notes := strings.Join(j.Notes, "\n"); !strings.Contains(notes, "keeps its saved verdict, which is invalid") {
			t.Errorf("the check is %s, with the notes %q", j.Status, notes)
		}
	}
	if !maps.Equal(filesOf(t, dir), before) {
		t.Error("a check that did not finish has changed a file")
	}
}

func TestACheckSaysBeforeItReplacesAnythingThatItWill(t *testing.T) {
	var r recording
	r.call(1, "write", "n1", 1, false)
	dir := r.save(t, rundir.Facts{Ended: time.Now()})
	for _, verdict := range []string{"the first verdict", "a later verdict"} {
		before := filesOf(t, dir)
		wasUnchanged := false
		ctx := announce.BeforeReplacing(t.Context(), func() { wasUnchanged = maps.Equal(before, filesOf(t, dir)) })
		if _, _, err := Judge(ctx, dir); err != nil || !wasUnchanged {
			t.Errorf("%s was announced in time: %t, %v", verdict, wasUnchanged, err)
		}
	}
}
