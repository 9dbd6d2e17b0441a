package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/internal/base/gobuild"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// nightlyPages build programs or take minutes, so their commands run only at the nightly level. There they begin first,
// so that none of them runs alone at the end.
var nightlyPages = []string{
	"docs/systems.md", "docs/application.md", "docs/reproduce.md", "docs/system-file.md", "docs/administration.md",
	"raftnode/README.md", "docs/virtual-time.md", "docs/go.md", "docs/models.md",
}

// TestCommandsOfTheDocsWork runs the fenced sh blocks of each page in order, as one shell session in a copy of the
// repository. A comment behind a command changes what is expected of it:
//
//	checker check …  # exit status 1         it must end with that status, not with 0
//
// An HTML comment on the line before a block, which readers do not see, names commands of which only the flags and
// names are validated: <!-- not run --> for all of them, or <!-- not run: 1 3 --> for the first and the third.
func TestCommandsOfTheDocsWork(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if _, err := programs(); err != nil {
		t.Fatal(err)
	}
	// t.Parallel would begin the pages in any order.
	var running errgroup.Group
	running.SetLimit(runtime.NumCPU())
	others := slices.DeleteFunc(docPages(t), func(path string) bool { return slices.Contains(nightlyPages, path) })
	for _, path := range slices.Concat(nightlyPages, others) {
		script := scriptOf(t, path)
		if script.run == "" && len(script.skipped) == 0 || path == tutorial { // it has a test of its own
			continue
		}
		running.Go(func() error {
			t.Run(path, func(t *testing.T) {
				for _, command := range script.skipped {
					validateCommand(t, command)
				}
				if slices.Contains(nightlyPages, path) {
					testenv.Nightly(t)
				}
				if path == "docs/system-file.md" || path == "docs/clusters.md" {
					needDocker(t)
				}
				runScript(t, script.run)
			})
			return nil
		})
	}
	_ = running.Wait() // the subtests report the failures
}

// TestCommandsInTheTextOfTheDocsExist validates what pages write as `checker …` between the blocks.
func TestCommandsInTheTextOfTheDocsExist(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	seen := make(map[string]bool)
	for _, path := range docPages(t) {
		text := regexp.MustCompile("(?ms)^```.*?^```").ReplaceAllString(readRepository(t, path), "")
		for _, span := range regexp.MustCompile("`(checker [a-z][^`]*)`").FindAllStringSubmatch(text, -1) {
			if command := span[1]; !seen[command] {
				seen[command] = true
				validateFlags(t, command)
			}
		}
	}
	if len(seen) < 10 {
		t.Errorf("only %d commands found: does the pattern still match?", len(seen))
	}
}

const (
	repository = "../.."
	goExample  = "docs/examples/go" // a module that imports Capsize
)

// docPages returns the pages whose commands must work, as paths in the repository.
func docPages(t *testing.T) []string {
	t.Helper()
	pages := []string{
		"README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "CHANGELOG.md", "raftnode/README.md", "ci/mutants/README.md",
	}
	docs, err := filepath.Glob(filepath.Join(repository, "docs", "*.md"))
	if err != nil || len(docs) == 0 {
		t.Fatalf("no pages in docs: %v", err)
	}
	for _, path := range docs {
		pages = append(pages, filepath.Join("docs", filepath.Base(path)))
	}
	return pages
}

func readRepository(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(repository, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// script is what the sh blocks of a page tell a reader to type.
type script struct {
	run     string
	skipped []string
}

var (
	shBlock    = regexp.MustCompile("(?ms)^( *<!-- not run(?:: ([\\d ]+))? -->\n)?( *)```sh\n(.*?)^ *```")
	exitStatus = regexp.MustCompile(`^(.*\S)\s+# exit status (\d+)`)
	comment    = regexp.MustCompile(`\s+# .*`)
	realRun    = regexp.MustCompile(`^(checker|go .*run \S+) run\b`)
)

// lightRun precedes a real run that must be valid, for the reason of [newLightRun]. A run that is shortened to a few
// seconds at this rate has fewer operations than the default minimum.
const lightRun = "CAPSIZE_RATE=100 CAPSIZE_MIN_OK=5 "

func scriptOf(t *testing.T, path string) script {
	var s script
	var run strings.Builder
	for _, block := range shBlock.FindAllStringSubmatch(readRepository(t, path), -1) {
		marked, numbers, indent, text := block[1] != "", strings.Fields(block[2]), block[3], block[4]
		for i, line := range slices.Collect(strings.Lines(strings.ReplaceAll(text, "\\\n", " "))) {
			line = strings.TrimPrefix(strings.TrimSuffix(line, "\n"), indent) // a block in a list is indented
			if marked && (len(numbers) == 0 || slices.Contains(numbers, strconv.Itoa(i+1))) {
				s.skipped = append(s.skipped, comment.ReplaceAllString(line, ""))
			} else if expected := exitStatus.FindStringSubmatch(line); expected != nil {
				fmt.Fprintf(&run, "status=0; %s || status=$?; [ $status = %s ]\n", expected[1], expected[2])
			} else if realRun.MatchString(line) {
				run.WriteString(lightRun + line + "\n")
			} else {
				run.WriteString(line + "\n")
			}
		}
	}
	if strings.TrimSpace(run.String()) != "" {
		s.run = run.String()
	}
	return s
}

// runScript runs commands in a copy of the repository, for a few seconds where a reader's runs take half a minute.
func runScript(t *testing.T, commands string) {
	t.Helper()
	if commands == "" {
		return
	}
	bin, err := programs()
	if err != nil {
		t.Fatal(err)
	}
	dir, log, file := t.TempDir(), filepath.Join(t.TempDir(), "log"), filepath.Join(t.TempDir(), "commands")
	write(t, file, commands)
	command(t, repository, nil, "sh", "-c", `git ls-files -z --cached --others --exclude-standard | tar --null --files-from=- --ignore-failed-read -c | tar -x -C "$0"`, dir)
	out, err := os.Create(log) // not a pipe: a program in the background would keep that open
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*callLimit) // a page has several calls, and may compile
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-euv", file)
	shell.Dir, shell.Stdout, shell.Stderr = dir, out, out
	shell.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "TMPDIR="+t.TempDir(),
		"GOFLAGS="+gobuild.TrimPath+" "+gobuild.NoDebugInfo,
		gobuild.Static, // the race detector needs cgo, with which each page would compile the checker again
		"CAPSIZE_TIME_LIMIT=5s", "CAPSIZE_NEMESIS_INTERVAL=2s", "CAPSIZE_RATE=300", "CAPSIZE_SEED=1", "CAPSIZE_MIN_OK=20")
	if strings.Contains(commands, goExample) { // as a dependency, Capsize would be compiled again
		workspace := "GOWORK=" + filepath.Join(t.TempDir(), "go.work")
		command(t, dir, []string{workspace}, "go", "work", "init", dir, filepath.Join(dir, goExample))
		shell.Env = append(shell.Env, workspace)
	}
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	shell.Cancel = func() error { return syscall.Kill(-shell.Process.Pid, syscall.SIGTERM) }
	shell.WaitDelay = 10 * time.Second
	start := time.Now()
	err = shell.Run()
	if shell.Process != nil {
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) // what the page left in the background, if anything
	}
	t.Logf("took %s", time.Since(start).Round(time.Second))
	if err != nil {
		text, _ := os.ReadFile(log)
		t.Errorf("%v\n%s", err, text)
	}
}

// validateCommand checks that a program exists and, of a command of checker, its flags and their values. It runs nothing.
func validateCommand(t *testing.T, text string) {
	t.Helper()
	words := strings.Fields(text)
	program := words[0]
	if program == "go" && len(words) > 2 && words[1] == "run" {
		program = words[2]
	}
	if program == "checker" {
		validateFlags(t, text)
		if slices.Contains([]string{"run", "conform", "doctor"}, words[1]) {
			resolved := []string{"config"}
			for i, word := range words[2:] {
				if strings.HasPrefix(words[i+1], "--ssh-k") { // the reader's own key and known_hosts
					word = os.DevNull
				} else if word == "mine.yaml" { // the reader's own system
					word = "docs/examples/raft/raft.yaml"
				}
				resolved = append(resolved, word)
			}
			runChecker(t, text, resolved)
		}
	} else if strings.Contains(program, "/") {
		if _, err := os.Stat(filepath.Join(repository, program)); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// validateFlags checks that a command of checker exists and has the flags that it is given.
func validateFlags(t *testing.T, text string) {
	t.Helper()
	text, _, _ = strings.Cut(text, " | ")
	words := strings.Fields(strings.ReplaceAll(text, "'", ""))
	// Before the others: behind a flag that lacks its value --help would be that value, and the command would run.
	runChecker(t, text, slices.Insert(words[1:], 1, "--help"))
}

func runChecker(t *testing.T, text string, arguments []string) {
	t.Helper()
	c := newChecker(t, arguments...)
	c.Dir = repository
	if status := c.run(t); status != 0 {
		t.Errorf("%s: checker %s ends with %d\n%s", text, strings.Join(arguments, " "), status, c.out.String())
	}
}
