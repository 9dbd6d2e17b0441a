package cli

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/announce"
)

// printed runs a command line, and returns its standard output and error.
func printed(t *testing.T, line string) string {
	t.Helper()
	var out strings.Builder
	root := newRoot(new(harness.Status))
	root.SetOut(&out)
	root.SetErr(&out)
	root.SetArgs(strings.Fields(line))
	if err := root.Execute(); err != nil {
		t.Fatalf("checker %s: %v", line, err)
	}
	return out.String()
}

func TestTheHelpHasGroupsAndNoEmptyHeading(t *testing.T) {
	order := regexp.MustCompile(`(?s)\nSearch:\n.*\nInspect:\n.*\nSet up:\n.*` +
		`\nDevelop Capsize:\n  manual [^\n]*\n\nFlags:`)
	if help := printed(t, "--help-all"); !order.MatchString(help) {
		t.Errorf("the groups are not in order:\n%s", help)
	}
	for _, cmd := range newRoot(new(harness.Status)).Commands() {
		if cmd.GroupID == "" && !cmd.Hidden {
			t.Errorf("%s is in no group", cmd.Name())
		}
		if usage := usageText(cmd, 100); strings.Contains(usage+"\n", ":\n\n") {
			t.Errorf("an empty heading:\n%s", usage)
		}
	}
}

func TestTheHelpNamesEachCommandInTheTableOfPurposesOrInAList(t *testing.T) {
	help := printed(t, "--help")
	for _, cmd := range newRoot(new(harness.Status)).Commands() {
		inTable := regexp.MustCompile(`  checker ` + cmd.Name() + `\s`).MatchString(help)
		inList := strings.Contains(help, "\n  "+cmd.Name()+"  ")
		if inTable == inList && !cmd.Hidden && cmd.GroupID != developGroup {
			t.Errorf("the help must have %s in either the table or a list:\n%s", cmd.Name(), help)
		}
	}
}

func TestTheSearchingCommandsDescribeTheirSharedFlagsAlike(t *testing.T) {
	described := func(command string) string {
		_, rest, _ := strings.Cut(printed(t, command+" --help-all"), sharedHeading)
		flags, _, _ := strings.Cut(rest, "\n\n")
		return regexp.MustCompile(` \(default \d+m0s\)`).ReplaceAllString(flags, "")
	}
	want := described("explore")
	for _, command := range []string{"simulate", "nightly"} {
		if got := described(command); got != want || !strings.Contains(got, "--budget") {
			t.Errorf("%s has%s\nbut explore has%s", command, got, want)
		}
	}
}

func TestTheHelpShowsFewFlagsAndHelpAllEveryOne(t *testing.T) {
	flagLine := regexp.MustCompile(`(?m)^  (-\w,|   ) --`)
	for _, cmd := range newRoot(new(harness.Status)).Commands() {
		short, all := printed(t, cmd.Name()+" --help"), printed(t, cmd.Name()+" --help-all")
		shown, total := len(flagLine.FindAllString(short, -1)), len(flagLine.FindAllString(all, -1))
		if shown > maxHelpFlags || total < len(usedFlags(cmd)) {
			t.Errorf("%s shows %d flags, and %d with --help-all", cmd.Name(), shown, total)
		}
		if strings.Contains(short, "more flags") != (shown < total) {
			t.Errorf("the help shows %d of %d flags:\n%s", shown, total, short)
		}
	}
	if help := printed(t, "--help"); strings.Contains(help, developGroup) {
		t.Errorf("the help lists the commands for developing Capsize:\n%s", help)
	}
}

func TestTheShortHelpListsTheFlagsOfItsExamplesButNoSettingOfASearch(t *testing.T) {
	ofSearch := strings.Fields("stagger swarm overtime outage-limit optional-faults extra-clients probe-each-node " +
		"ignore-indexes load idle key-distribution system-file agent-binary")
	flagWord := regexp.MustCompile(` --([a-z][a-z-]*)`)
	examined := 0
	for queue := newRoot(new(harness.Status)).Commands(); len(queue) > 0; queue = queue[1:] {
		queue = append(queue, queue[0].Commands()...)
		command := strings.TrimPrefix(queue[0].CommandPath(), "checker ")
		help := printed(t, command+" --help")
		lists := func(flag string) bool {
			return regexp.MustCompile(`(?m)^  (-\w,|   ) --` + flag + `\s`).MatchString(help)
		}
		for _, example := range regexp.MustCompile(`(?m)^ +checker `+command+` .*`).FindAllString(help, -1) {
			for _, found := range flagWord.FindAllStringSubmatch(example, -1) {
				examined++
				if !lists(found[1]) {
					t.Errorf("the help of %s lacks the flag --%s of its example", command, found[1])
				}
			}
		}
		if at := slices.IndexFunc(ofSearch, lists); at >= 0 {
			t.Errorf("the help of %s lists --%s", command, ofSearch[at])
		}
	}
	if examined == 0 {
		t.Error("no example was found")
	}
}

func TestTheHelpOfASearchShowsOnlyTheDefaultsThatItUses(t *testing.T) {
	const nodesOfARun = "number of hosts (default 5)"
	if help := printed(t, "run --help"); !strings.Contains(help, nodesOfARun) {
		t.Errorf("the help of run lacks %q:\n%s", nodesOfARun, help)
	}
	for _, command := range []string{"explore", "simulate"} {
		help := strings.Join(strings.Fields(printed(t, command+" --help")), " ")
		if strings.Contains(help, nodesOfARun) || !strings.Contains(help, "hosts (default: the search chooses) ") {
			t.Errorf("the help of %s shows the defaults of a run:\n%s", command, help)
		}
	}
}

func TestTheListsAreShortAndComplete(t *testing.T) {
	for line, names := range map[string][]string{"systems": harness.Systems(), "workloads": harness.Workloads()} {
		list := printed(t, line)
		for _, name := range names {
			if !regexp.MustCompile(`(?m)^` + name + ` +\S`).MatchString(list) {
				t.Errorf("checker %s does not describe %s", line, name)
			}
		}
	}
	if list := printed(t, "workloads --system ../docs/examples/etcd.yaml"); !strings.Contains(list, "\nregister ") ||
		strings.Contains(list, "\nbank ") {
		t.Errorf("the workloads of a store of registers:\n%s", list)
	}
	if list := printed(t, "faults"); strings.Count(list, "\n") > 30 || !strings.Contains(list, "pause, freeze") {
		t.Errorf("the faults:\n%s", list)
	}
	if flag, command := printed(t, "--version"), printed(t, "version"); flag != command {
		t.Errorf("--version prints %q, and version %q", flag, command)
	}
}

func TestQuietDiscardsTheProgress(t *testing.T) {
	for line, quiet := range map[string]bool{"run": false, "run -q": true, "--quiet run": true} {
		cmd, flags, err := newRoot(new(harness.Status)).Find(strings.Fields(line))
		if err := errors.Join(err, cmd.ParseFlags(flags)); err != nil {
			t.Fatal(err)
		}
		if discarded := progressTo(cmd, os.Stdout) != os.Stdout; discarded != quiet {
			t.Errorf("checker %s: quiet is %t", line, discarded)
		}
	}
}

func TestTheDefaultIsTheLatestRunWithOrWithoutItsLink(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("CAPSIZE_RUNS", "results")
	older, newer := filepath.FromSlash("results/b/20260101T000000Z"), filepath.FromSlash("results/a/20260102T000000Z")
	for _, dir := range []string{older, newer} {
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(harness.Directory(dir).Facts(), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if dir, err := runDirectory(new(cobra.Command), nil); string(dir) != newer {
		t.Errorf("without a link: %s, %v", dir, err)
	}
	if err := os.Symlink("b/20260101T000000Z", "results/latest"); err != nil {
		t.Fatal(err)
	}
	if dir, err := runDirectory(new(cobra.Command), nil); string(dir) != older {
		t.Errorf("with a link: %s, %v", dir, err)
	}
	if dir, err := runDirectory(new(cobra.Command), []string{"results/latest/"}); string(dir) != older {
		t.Errorf("with the link as the argument: %s, %v", dir, err)
	}
}

func TestTheSameMistakeIsWrongUsageInEveryCommand(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(os.Mkdir("empty", 0o700), os.WriteFile("bad.yaml", []byte("a: ["), 0o600)); err != nil {
		t.Fatal(err)
	}
	lines := []string{"report", "shrink", "help zzz", "completion zzz", "nightly merge", "nightly bad.yaml", "regress", "regress --corpus .",
		"serve --runs nowhere", "serve --runs empty --listen nonsense", "explore --budget -1s", "shrink --budget -1s",
		"rules --budget -1s", "nightly --system raftnode --budget -1s"}
	for _, command := range []string{"check %", "report %", "shrink %", "export % out", "trace % n1", "nightly merge %"} {
		lines = append(lines, strings.Replace(command, "%", "nowhere", 1), strings.Replace(command, "%", "empty", 1))
	}
	for _, command := range []string{"run", "explore", "simulate", "conform", "doctor", "config", "nightly", "workloads", "compare etcd"} {
		lines = append(lines, command+" --system bad.yaml", command+" --system nowhere.yaml", command+" --system zzz")
	}
	for _, line := range lines {
		if status := execute(strings.Fields(line)); status != harness.StatusUsage {
			t.Errorf("checker %s: exit status %d", line, status)
		}
	}
}

func TestABuildIsAnnouncedUnlessTheCommandIsQuiet(t *testing.T) {
	for flag, want := range map[string]string{"--quiet=false": "building a node\n", "--quiet": ""} {
		var said strings.Builder
		root := newRoot(new(harness.Status))
		root.AddCommand(&cobra.Command{Use: "builds", Run: func(cmd *cobra.Command, _ []string) {
			announce.Build(cmd.Context(), "a node")
		}})
		root.SetErr(&said)
		root.SetArgs([]string{"builds", flag})
		if err := root.ExecuteContext(t.Context()); err != nil || said.String() != want {
			t.Errorf("%s: %q, %v", flag, said.String(), err)
		}
	}
}
