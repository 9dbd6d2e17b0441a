package compat

import (
	"errors"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/capsize-raft/capsize/cli"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/programs/agent"
	"github.com/capsize-raft/capsize/internal/programs/raftnode"
	"github.com/capsize-raft/capsize/internal/systems/maelstrom/bridge"
)

// programVariable makes the test binary run one of the programs of cmd, so that the tests need not build them.
const programVariable = "COMPAT_PROGRAM"

func TestMain(m *testing.M) {
	switch os.Getenv(programVariable) {
	case "checker":
		cli.Main()
	case "raftnode":
		os.Exit(raftnode.Main(os.Args[1:]))
	case "agent":
		os.Exit(agent.Main(os.Args[1:]))
	case "maelstrom-bridge":
		os.Exit(bridge.Main(os.Args[1:]))
	}
	m.Run()
}

func execute(t *testing.T, env []string, argv ...string) (output string, status int) {
	t.Helper()
	return executeIn(t, t.TempDir(), env, argv...)
}

// executeIn runs a program of cmd with no other environment than env.
func executeIn(t *testing.T, dir string, env []string, argv ...string) (output string, status int) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	env = append(env, programVariable+"="+argv[0], "HOME="+dir)
	return outputOf(t, dir, env, append([]string{self}, argv[1:]...)...)
}

// outputOf runs a command line with no other environment than env.
func outputOf(t *testing.T, dir string, env []string, argv ...string) (output string, status int) {
	t.Helper()
	command := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	command.Dir = dir
	command.Env = append(env, "GORACE=atexit_sleep_ms=0")
	out, err := command.CombinedOutput()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		t.Fatal(err)
	}
	return string(out), command.ProcessState.ExitCode()
}

var (
	flagLine    = regexp.MustCompile(`(?m)^ {2,6}(?:-(\w), )?--?([a-z][\w-]*)( \w\S*)?(?:$|  |\t)`)
	commandLine = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) +[A-Z]`)
)

// flagsIn returns the flags in a help text of package flag or of cobra, and whether they take a value.
func flagsIn(command, help string) (lines []string) {
	if _, usage, ok := strings.Cut(help, "\nUsage:\n"); ok {
		help = usage // the description may have examples
	}
	for _, match := range flagLine.FindAllStringSubmatch(help, -1) {
		line := command + " --" + match[2]
		if match[3] != "" {
			line += " VALUE"
		}
		if lines = append(lines, line); match[1] != "" {
			lines = append(lines, command+" -"+match[1]+" for --"+match[2])
		}
	}
	return lines
}

// acceptedFlagsOfRun returns the keys of a plan as flags of a command, if it accepts all of them. Its help shows only
// those that it uses.
func acceptedFlagsOfRun(t *testing.T, command string) (lines []string) {
	argv := append(strings.Fields(command), "--help")
	for key, field := range yamlfile.Fields(reflect.TypeFor[harness.Plan]()) {
		flag := "--" + key
		if field.Type.Kind() == reflect.Bool || field.Type == reflect.TypeFor[*bool]() {
			argv, lines = append(argv, flag), append(lines, command+" "+flag)
		} else {
			argv, lines = append(argv, flag+"=0"), append(lines, command+" "+flag+" VALUE")
		}
	}
	if _, status := execute(t, nil, argv...); status != 0 {
		return nil
	}
	return lines
}

// knownHelp has the result of [helpTexts], which starts a process for each command.
var knownHelp struct {
	sync.Once
	texts map[string]string
}

// helpTexts returns the help of each program and of each of its commands. The caller must not change the result.
func helpTexts(t *testing.T) map[string]string {
	knownHelp.Do(func() { knownHelp.texts = readHelpTexts(t) })
	return knownHelp.texts
}

func readHelpTexts(t *testing.T) map[string]string {
	texts := make(map[string]string)
	for queue := []string{"checker", "raftnode", "agent", "maelstrom-bridge"}; len(queue) > 0; queue = queue[1:] {
		command := queue[0]
		help := "--help"
		if strings.HasPrefix(command, "checker") {
			help = "--help-all"
		}
		texts[command], _ = execute(t, nil, append(strings.Fields(command), help)...)
		_, usage, _ := strings.Cut(texts[command], "\nUsage:\n")
		for _, match := range commandLine.FindAllStringSubmatch(usage, -1) {
			if match[1] != "checker" && strings.Contains(usage, command+" [command]") {
				queue = append(queue, command+" "+match[1])
			}
		}
	}
	return texts
}

// flags returns the commands and flags of all programs.
func flags(t *testing.T) (lines []string) {
	for command, help := range helpTexts(t) {
		lines = append(append(lines, command), flagsIn(command, help)...)
		if command == "checker doctor" || command == "checker nightly" { // Their descriptions promise these flags.
			lines = append(lines, acceptedFlagsOfRun(t, command)...)
		}
	}
	// The names that Maelstrom has for some flags are translated, so no help text lists them.
	for _, flag := range []string{
		"-w=lin-kv", "--node-count=3", "--bin=/bin/sh", "--consistency-models=linearizable", "--key-count=2",
		"--max-writes-per-key=50", "--time-limit=20", "--concurrency=2n",
	} {
		if _, status := execute(t, nil, "checker", "config", "--system=maelstrom", "--node-binary=/bin/sh", flag); status == 0 {
			lines = append(lines, "checker run --system=maelstrom "+flag)
		}
	}
	for flag, values := range map[string][]string{
		"system": harness.Systems(), "workload": harness.Workloads(), "cluster": harness.Clusters(), "load": harness.Loads(),
	} {
		for _, value := range values {
			lines = append(lines, "checker run --"+flag+"="+value)
		}
	}
	return lines
}

// ruleNames returns the topics and the rules, which command lines and the scripts of saved schedules name.
func ruleNames(t *testing.T) (names []string) {
	list, _ := execute(t, nil, "checker", "rules", "--list")
	for line := range strings.Lines(list) {
		name, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		names = append(names, name)
	}
	return names
}

// variables returns the environment variables that set the keys of a plan, and those that the docs name.
func variables(t *testing.T) (lines []string) {
	var settings []string
	for _, key := range keysOf[harness.Plan]("") {
		name := "CAPSIZE_" + strings.ToUpper(strings.ReplaceAll(strings.TrimPrefix(key, " ."), "-", "_"))
		lines, settings = append(lines, name), append(settings, name+"=")
	}
	lines = append(append(lines, "CAPSIZE_CONFIG"), namedVariables(t)...)

	config := t.TempDir() + "/plan.yaml"
	write(t, config, "keys: 17\n")
	settings = append(settings, "CAPSIZE_CONFIG="+config, "CAPSIZE_TIME_LIMIT=47s", "CAPSIZE_NOTIFY=")
	plan, _ := execute(t, slices.Clip(settings), "checker", "config")
	if !strings.Contains(plan, "\nkeys: 17\n") || !strings.Contains(plan, "\ntime-limit: 47s\n") {
		t.Errorf("the variables are rejected or have no effect:\n%s", plan)
	}
	return lines
}
