package installs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A project has two checkouts, and a build tool that keeps one object for each source in a shared directory.
type project struct {
	*testing.T
	own, other, shared, cache string
	// isStale decides whether the tool compiles a source again.
	isStale func(source, object os.FileInfo) bool
	builds  int
}

// newProject commits a good and a bad version of a.c. The own checkout has the bad one, and the other the good one.
func newProject(t *testing.T) *project {
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	p := &project{T: t, own: t.TempDir(), other: t.TempDir(), shared: t.TempDir(), cache: t.TempDir()}
	p.isStale = func(source, object os.FileInfo) bool { return source.ModTime().After(object.ModTime()) }
	p.git(p.own, "init")
	p.edit(p.own, "b.c", "B")
	p.edit(p.own, "README", "first")
	p.commit("a.c", "good")
	p.git(p.other, "clone", p.own, ".")
	p.commit("a.c", "bad")
	return p
}

func (p *project) git(dir string, args ...string) {
	p.Helper()
	options := []string{"-c", "user.name=Test", "-c", "user.email=test@example.org"}
	_, err := workcopy.Git{Dir: dir}.Run(p.Context(), append(options, args...)...)
	must(p.T, err)
}

// edit sets the time of the file itself, because the clock of a file system advances in coarse steps.
func (p *project) edit(dir, name, text string) {
	path := filepath.Join(dir, name)
	must(p.T, errors.Join(os.WriteFile(path, []byte(text), 0o644), os.Chtimes(path, time.Now(), time.Now())))
}

func (p *project) commit(name, text string) {
	p.edit(p.own, name, text)
	p.git(p.own, "add", "--", "a.c", "b.c", "README")
	p.git(p.own, "commit", "--message", text)
}

func (p *project) compile(dir string) error {
	p.builds++
	var program []byte
	for _, name := range []string{"a.c", "b.c"} {
		source, err := os.Stat(filepath.Join(dir, name))
		must(p.T, err)
		object, err := os.Stat(filepath.Join(p.shared, name))
		if err != nil || p.isStale(source, object) {
			p.edit(p.shared, name, p.read(dir, name))
		}
		program = append(program, p.read(p.shared, name)...)
	}
	return os.WriteFile(filepath.Join(dir, "program"), program, 0o644)
}

func (p *project) read(dir, name string) string {
	text, err := os.ReadFile(filepath.Join(dir, name))
	must(p.T, err)
	return string(text)
}

func (p *project) build(dir string) Build {
	return Build{
		System: "store", Dir: dir, Cache: p.cache, Command: func() error { return p.compile(dir) },
		Products: func() map[string]string { return map[string]string{"store": filepath.Join(dir, "program")} },
	}
}

func (p *project) wantProgram(dir, want string) {
	p.Helper()
	must(p.T, p.build(dir).Run(p.Context()))
	if got := p.read(dir, "program"); got != want {
		p.Errorf("the program is %q, want %q", got, want)
	}
}

func TestEachCheckoutGetsItsOwnProgramFromASharedDirectory(t *testing.T) {
	p := newProject(t)
	p.git(p.other, "fetch")
	p.wantProgram(p.own, "badB")
	p.wantProgram(p.other, "goodB")
	must(t, p.compile(p.own))
	if got := p.read(p.own, "program"); got != "goodB" {
		t.Fatalf("the tool alone gives %q, so this test shows nothing", got)
	}
	p.wantProgram(p.own, "badB")
}

func TestAnEditOfAnotherFileDoesNotLeaveAnObjectOfTheOtherCommit(t *testing.T) {
	p := newProject(t)
	p.wantProgram(p.other, "goodB")
	p.edit(p.own, "b.c", "edited")
	p.wantProgram(p.own, "badedited")
}

func TestABuildThatFailedElsewhereCounts(t *testing.T) {
	p := newProject(t)
	failing := p.build(p.other)
	failing.Command = func() error { return errors.Join(p.compile(p.other), errors.New("killed")) }
	if failing.Run(t.Context()) == nil {
		t.Fatal("the error of the command is lost")
	}
	p.wantProgram(p.own, "badB")
}

func TestTheProgramOfAnotherCommitIsAnError(t *testing.T) {
	p := newProject(t)
	p.wantProgram(p.own, "badB")
	p.isStale = func(_, _ os.FileInfo) bool { return true }
	p.wantProgram(p.other, "goodB")
	p.isStale = func(_, _ os.FileInfo) bool { return false }
	for range 2 {
		if err := p.build(p.own).Run(t.Context()); err == nil || !strings.Contains(err.Error(), "not from this checkout") {
			t.Fatalf("the error is %v", err)
		}
	}
	must(t, os.Remove(filepath.Join(p.shared, "a.c")))
	p.wantProgram(p.own, "badB")
}

func TestAFixMayGiveTheProgramOfTheGoodCommitAgain(t *testing.T) {
	p := newProject(t)
	p.wantProgram(p.own, "badB")
	p.edit(p.other, "a.c", "good")
	p.wantProgram(p.other, "goodB")
	p.commit("README", "second")
	p.commit("a.c", "good")
	p.wantProgram(p.own, "goodB")
}

func TestACheckoutWithItsOwnBuildDirectoryIsLeftAlone(t *testing.T) {
	p := newProject(t)
	p.wantProgram(p.own, "badB")
	own := p.shared
	p.shared = t.TempDir()
	p.wantProgram(p.other, "goodB")
	p.shared = own
	before, err := os.Stat(filepath.Join(p.own, "a.c"))
	must(t, err)
	p.wantProgram(p.own, "badB")
	after, err := os.Stat(filepath.Join(p.own, "a.c"))
	must(t, err)
	if p.builds != 3 || !after.ModTime().Equal(before.ModTime()) {
		t.Errorf("%d builds, and the time of the source has changed from %s to %s", p.builds, before.ModTime(), after.ModTime())
	}
}

// longAgo is the time of the sources in the tests that watch it.
var longAgo = time.Date(2001, 2, 3, 4, 5, 6, 7000, time.UTC)

// switchedProject returns a project whose other checkout was built last, and the source that differs in the own one.
func switchedProject(t *testing.T) (p *project, source string) {
	p = newProject(t)
	p.git(p.other, "fetch")
	source = filepath.Join(p.own, "a.c")
	must(t, os.Chtimes(source, longAgo, longAgo))
	p.wantProgram(p.other, "goodB")
	return p, source
}

func (p *project) hasOldTime(path string) bool {
	info, err := os.Stat(path)
	must(p.T, err)
	return info.ModTime().Equal(longAgo)
}

func TestASourceThatIsCompiledAgainKeepsItsTime(t *testing.T) {
	p, source := switchedProject(t)
	failing := p.build(p.own)
	failing.Command = func() error { return errors.New("interrupted") }
	if failing.Run(t.Context()) == nil || !p.hasOldTime(source) {
		t.Error("a build that failed has lost its error, or changed the time")
	}
	for range 2 {
		p.wantProgram(p.own, "badB")
		p.wantProgram(p.other, "goodB")
	}
	if !p.hasOldTime(source) {
		t.Error("the time has changed")
	}
}

func TestAnEditDuringTheBuildKeepsItsTime(t *testing.T) {
	p, _ := switchedProject(t)
	build := p.build(p.own)
	build.Command = func() error {
		defer p.edit(p.own, "a.c", "edited")
		return p.compile(p.own)
	}
	must(t, build.Run(t.Context()))
	p.wantProgram(p.own, "editedB")
}

func TestTheNextBuildGivesBackTheTimesThatAKilledOneHasLent(t *testing.T) {
	p, source := switchedProject(t)
	own, _ := describe(t.Context(), p.own)
	killed := timesOf(t.TempDir(), own.Root)
	giveBack, err := killed.lend(t.Context(), []string{source})
	must(t, err)
	t.Cleanup(func() { must(t, giveBack()) })
	// The journal moves into a cache whose lock is free, as it is after a kill.
	journal := timesOf(p.cache, own.Root).journal
	must(t, errors.Join(os.MkdirAll(filepath.Dir(journal), 0o755), os.Rename(killed.journal, journal)))
	if p.hasOldTime(source) {
		t.Fatal("no time was lent")
	}
	p.wantProgram(p.own, "badB")
	if !p.hasOldTime(source) {
		t.Error("the lent time has stayed")
	}
}

func TestATimeIsGivenBackAlsoIfTheFileSystemHasRoundedIt(t *testing.T) {
	lent := time.Date(2020, 1, 2, 3, 4, 5, 678_912_345, time.UTC)
	for modified, want := range map[time.Time]bool{
		lent:                            true,
		lent.Truncate(time.Second):      true,
		lent.Add(-3 * time.Millisecond): false, // The kernel dates an edit by a clock that lags by up to a tick.
		lent.Add(time.Millisecond):      false,
	} {
		if got := (loan{Lent: lent}).isOpen(modified); got != want {
			t.Errorf("isOpen(%v) = %t, want %t", modified, got, want)
		}
	}
}

func FuzzJournal(f *testing.F) {
	f.Add([]byte(`[{"Path":"missing","Own":"2001-02-03T04:05:06Z","Lent":"2002-02-03T04:05:06Z"}]`))
	f.Fuzz(func(t *testing.T, text []byte) {
		times := fileTimes{filepath.Join(t.TempDir(), "journal.json")}
		must(t, os.WriteFile(times.journal, text, 0o644))
		must(t, times.recover(t.Context()))
		if _, err := os.Stat(times.journal); err == nil {
			t.Error("the journal has stayed")
		}
	})
}

func FuzzRecord(f *testing.F) {
	f.Add([]byte(`{"Root":"/a","Commit":"--help","Modified":["../x"],"Programs":{"a":"b"}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		cache := t.TempDir()
		dir := openLog(cache, "store").dir
		must(t, errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, "a.json"), text, 0o644)))
		if others := openLog(cache, "store").builtElsewhereSince("/b"); len(others) > 1 {
			t.Errorf("one file has %d records", len(others))
		}
	})
}
