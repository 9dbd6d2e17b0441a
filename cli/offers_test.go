package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// The tests in this file take the names from what the help and the lists print, and try each of them.

// refusalOf returns the error with which checker config refuses some flags, or nil.
func refusalOf(flags ...string) error {
	cmd := &cobra.Command{Use: "config"}
	cmd.SetErr(new(strings.Builder))
	addPlanFlags(cmd)
	if err := cmd.ParseFlags(flags); err != nil {
		return err
	}
	_, err := resolve(cmd)
	return err
}

// firstColumn returns the names in a list with a heading.
func firstColumn(list string) []string {
	rows := strings.Split(strings.TrimSpace(list), "\n")[1:]
	return lists.Map(rows, func(row string) string { return strings.Fields(row)[0] })
}

// namesAfter returns the list of names with which a line of a text ends.
func namesAfter(t *testing.T, text, label string) []string {
	t.Helper()
	_, rest, found := strings.Cut(text, label)
	if !found {
		t.Fatalf("no line has %q:\n%s", label, text)
	}
	line, _, _ := strings.Cut(rest, "\n")
	return strings.Split(line, ", ")
}

func TestNemesisAcceptsWhatTheListOfFaultsSays(t *testing.T) {
	list := printed(t, "faults")
	table, _, _ := strings.Cut(list, "\n\n")
	names := regexp.MustCompile(`[a-z-]+`).FindAllString(table, -1)
	names = lists.Union(names, namesAfter(t, list, "Scenarios: "))
	if len(names) < len(schedule.FaultNames()) {
		t.Fatalf("the list has only %q", names)
	}
	scheduled, upgrading := namesAfter(t, list, onlyScheduled), namesAfter(t, list, onlyWithRelease)
	for _, name := range names {
		err := refusalOf("--nemesis", name)
		isException := slices.Contains(scheduled, name) || slices.Contains(upgrading, name)
		if (err != nil) != isException {
			t.Errorf("--nemesis %s: %v, but the list says otherwise", name, err)
		}
		if printed(t, "faults "+name) == "" {
			t.Errorf("checker faults %s prints nothing", name)
		}
	}
	for _, name := range upgrading {
		if err := refusalOf("--nemesis", name, "--system=etcd", "--upgrade-to=v3.6.0"); err != nil {
			t.Errorf("--nemesis %s with --upgrade-to: %v", name, err)
		}
	}
	for _, name := range scheduled {
		if _, isFault := schedule.Named(name); !isFault {
			t.Errorf("no step of a schedule can have the fault %s", name)
		}
	}
}

func TestEachListedSystemIsAcceptedWithWhatItsRowAsksFor(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range firstColumn(printed(t, "systems")) {
		flags := []string{"--system", name}
		switch {
		case strings.Contains(aboutSystems[name], "--node-binary"):
			flags = append(flags, "--node-binary", program)
		case strings.Contains(aboutSystems[name], "--system mine.yaml"):
			flags = []string{"--system", "../docs/examples/etcd.yaml"}
		}
		if err := refusalOf(flags...); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestEachListedWorkloadIsAcceptedWithWhatItsRowAsksFor(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range firstColumn(printed(t, "workloads")) {
		flags := []string{"--workload", name}
		if strings.Contains(aboutWorkloads[name], "Maelstrom") {
			flags = append(flags, "--system=maelstrom", "--node-binary", program)
		}
		err := refusalOf(flags...)
		needsFile := err != nil && strings.Contains(err.Error(), "in a system file")
		if needsFile != strings.Contains(aboutWorkloads[name], "system file") || err != nil && !needsFile {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, name := range firstColumn(printed(t, "workloads --system etcd")) {
		if err := refusalOf("--system=etcd", "--workload", name); err != nil {
			t.Errorf("%s with etcd: %v", name, err)
		}
	}
}

func TestEachListedRuleAndTopicCanBeSelected(t *testing.T) {
	for line := range strings.Lines(printed(t, "rules --list")) {
		if _, err := search.SelectRules(strings.Fields(line)[:1]); err != nil {
			t.Error(err)
		}
	}
}

func TestEachKindOfSchemaInTheHelpIsPrinted(t *testing.T) {
	sentence := regexp.MustCompile(`KIND is (.*?)\. `).FindStringSubmatch(printed(t, "schema --help"))[1]
	for _, kind := range choicesIn(sentence) {
		if !strings.Contains(printed(t, "schema "+kind), `"$schema"`) {
			t.Errorf("checker schema %s prints no schema", kind)
		}
	}
}

// choicesIn returns the names in a text such as "a (its meaning), b or c".
func choicesIn(text string) []string {
	text = regexp.MustCompile(` \([^)]*\)`).ReplaceAllString(text, "")
	return regexp.MustCompile(`, | or | and `).Split(text, -1)
}

func TestEachValueInTheHelpOfAFlagIsAccepted(t *testing.T) {
	besides := map[string][]string{
		"ssh": {"--hosts=127.0.0.1,127.0.0.2,127.0.0.3"}, "virtual": {"--system=etcd-raft"},
		"restricted": {"--cluster=kubernetes"}, "network": {"--cluster=kubernetes"}, "privileged": {"--cluster=kubernetes"},
	}
	for _, key := range []*plankey.Key{
		plankey.Cluster, plankey.Load, plankey.KeyDistribution, plankey.KubePrivileges, plankey.ProbeFaults,
	} {
		help := regexp.MustCompile(` \([^)]*\)`).ReplaceAllString(key.Help, "")
		offered := choicesIn(help[strings.LastIndex(help, ": ")+2:])
		for _, value := range offered {
			if err := refusalOf(append(besides[value], "--"+key.Name, value)...); err != nil {
				t.Errorf("--%s %s: %v", key.Name, value, err)
			}
		}
		if missing := schedule.Without(values(key), offered); len(missing) > 0 {
			t.Errorf("the help of --%s lacks %q", key.Name, missing)
		}
	}
}

func TestEachCommandFlagAndPageThatTheHelpMentionsExists(t *testing.T) {
	commandLine := regexp.MustCompile(`(?m)^  (?:[a-z].*  )?checker ([^|>#\n]+)`)
	var accepted []string
	root := newRoot(new(harness.Status))
	helps := map[string]string{"checker": printed(t, "--help-all")}
	for _, cmd := range root.Commands() {
		helps[cmd.Name()] = printed(t, cmd.Name()+" --help-all")
		accepted = append(accepted, regexp.MustCompile(`(?m)^  (?:-\w,|   ) --[\w-]+`).FindAllString(helps[cmd.Name()], -1)...)
	}
	for name, help := range helps {
		for _, example := range commandLine.FindAllStringSubmatch(help, -1) {
			cmd, words, err := root.Find(strings.Fields(example[1]))
			if err == nil {
				err = cmd.ParseFlags(words)
			}
			isSynopsis := strings.Contains(example[1], "[")
			if err == nil && !isSynopsis {
				err = cmd.ValidateArgs(cmd.Flags().Args())
			}
			if err != nil {
				t.Errorf("the help of %s has checker %s: %v", name, example[1], err)
			}
		}
		for _, flag := range regexp.MustCompile(`\s--[a-z][\w-]*\w[\s.,;:]`).FindAllString(help, -1) {
			flag = flag[1 : len(flag)-1]
			if flag != "--version" && !slices.ContainsFunc(accepted, func(line string) bool { return strings.HasSuffix(line, flag) }) {
				t.Errorf("the help of %s mentions %s, which no command has", name, flag)
			}
		}
		for _, page := range regexp.MustCompile(`docs/[\w/-]+\.md`).FindAllString(help, -1) {
			if _, err := os.Stat(filepath.Join("..", page)); err != nil {
				t.Errorf("the help of %s: %v", name, err)
			}
		}
	}
}

func TestTheCommandsInTheListsSurviveANarrowTerminal(t *testing.T) {
	for line, want := range map[string]string{"systems": "--system mine.yaml", "faults": "checker faults NAME"} {
		for width := minWidth; width <= maxWidth; width++ {
			if list := reports.Wrap(printed(t, line), width); !strings.Contains(list, want) {
				t.Fatalf("%d columns break %q:\n%s", width, want, list)
			}
		}
	}
}
