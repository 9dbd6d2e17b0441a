package cli

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
)

// resolved resolves a command line in an empty directory with the given configuration
// file and environment.
func resolved(t *testing.T, file string, env map[string]string, args ...string) (harness.Plan, error) {
	t.Helper()
	t.Chdir(t.TempDir())
	if file != "" {
		if err := os.WriteFile("capsize.yaml", []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, value := range env {
		t.Setenv(name, value)
	}
	cmd := &cobra.Command{Use: "run"}
	addPlanFlags(cmd)
	if err := cmd.ParseFlags(args); err != nil {
		t.Fatal(err)
	}
	return resolve(cmd)
}

func TestFlagsWinOverEnvironmentOverFileOverDefaults(t *testing.T) {
	const file = "time-limit: 1m\nconcurrency: 7\nkeys: 9\nnemesis: [pause, kill]\ncheck-memory: 512MiB\n"
	plan, err := resolved(t, file, map[string]string{"CAPSIZE_CONCURRENCY": "8", "CAPSIZE_KEYS": "11"}, "--keys=12")
	if err != nil {
		t.Fatal(err)
	}
	if plan.Keys != 12 || plan.Concurrency != 8 || plan.TimeLimit != time.Minute || plan.Nodes != 5 {
		t.Errorf("keys %d (flag 12), concurrency %d (environment 8), time limit %s (file 1m), nodes %d (default 5)",
			plan.Keys, plan.Concurrency, plan.TimeLimit, plan.Nodes)
	}
	if !slices.Equal(plan.Nemesis, []string{"pause", "kill"}) || plan.CheckMemory != 512<<20 {
		t.Errorf("nemesis %v, check memory %s", plan.Nemesis, plan.CheckMemory)
	}
}

func TestTheFileMayEndInYml(t *testing.T) {
	t.Chdir(t.TempDir())
	read := func() (harness.Plan, error) {
		cmd := &cobra.Command{Use: "run"}
		addPlanFlags(cmd)
		return resolve(cmd)
	}
	for _, name := range []string{"capsize.yml", "capsize.yaml"} {
		if err := os.WriteFile(name, []byte("---\nkeys: 9\n---\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if name == "capsize.yml" {
			if plan, err := read(); err != nil || plan.Keys != 9 {
				t.Errorf("keys %d, %v", plan.Keys, err)
			}
		}
	}
	if _, err := read(); err == nil || !strings.Contains(err.Error(), "capsize.yaml and capsize.yml") {
		t.Errorf("with both files: %v", err)
	}
}

// runs/latest points to the new run before the files of the plan are read.
func TestFilesOfAPlanAreFoundWithoutItsLink(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(dir, "latest")
	run := filepath.Join(dir, "run")
	if err := errors.Join(os.Mkdir(run, 0o700), os.Symlink("run", link),
		os.WriteFile(filepath.Join(run, "plan.yaml"), []byte("schedule: schedule.yaml\n"), 0o600),
		os.WriteFile(filepath.Join(run, "schedule.yaml"), []byte("steps: []\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	plan, err := resolved(t, "", nil, "--config", filepath.Join(link, "plan.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(link); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(plan.Schedule); err != nil {
		t.Error(err)
	}
}

func TestAListIsReadTheSameFromFlagEnvironmentAndFile(t *testing.T) {
	want := []string{"partition", "kill"}
	for _, c := range []struct {
		file string
		env  map[string]string
		args []string
	}{
		{file: "nemesis: [partition, kill]"},
		{file: "nemesis: partition, kill"},
		{env: map[string]string{"CAPSIZE_NEMESIS": "partition,kill"}},
		{args: []string{"--nemesis=partition,kill"}},
	} {
		plan, err := resolved(t, c.file, c.env, c.args...)
		if err != nil || !slices.Equal(plan.Nemesis, want) {
			t.Errorf("%+v: %v, %v", c, plan.Nemesis, err)
		}
	}
}

func TestInvalidInputIsReportedWithKeyValueAndRemedy(t *testing.T) {
	for name, c := range map[string]struct {
		file     string
		schedule string
		env      map[string]string
		args     []string
		want     []string
	}{
		"unknown key in the file":      {file: "time-limt: 30s", want: []string{"capsize.yaml: unknown key", "time-limt", "did you mean time-limit?"}},
		"unknown variable":             {env: map[string]string{"CAPSIZE_TIMELIMIT": "30s"}, want: []string{"CAPSIZE_TIMELIMIT", "CAPSIZE_TIME_LIMIT"}},
		"number without unit":          {file: "time-limit: 30", want: []string{"time-limit", "30", "unit"}},
		"bad duration in the variable": {env: map[string]string{"CAPSIZE_OP_TIMEOUT": "soon"}, want: []string{"CAPSIZE_OP_TIMEOUT", "soon", "duration"}},
		"a number for a switch":        {file: "swarm: 2", want: []string{"swarm", "true or false"}},
		"a negative seed":              {file: "seed: -1", want: []string{"seed", "-1", "integer"}},
		"a size without unit":          {file: "check-memory: 512", want: []string{"check-memory", "512", "unit"}},
		"an empty number":              {file: "rate: ''", want: []string{"rate", "a number"}},
		"a map for a list":             {file: "hosts: {a: b}", want: []string{"hosts", "a list"}},
		"half a node":                  {file: "nodes: 2.5", want: []string{"nodes", "2.5", "integer"}},
		"no such fault":                {args: []string{"--nemesis=partition,earthquake"}, want: []string{"nemesis", "earthquake", "partition, packet, pause"}},
		"none beside others":           {args: []string{"--nemesis=none,kill"}, want: []string{"nemesis", "alone"}},
		"no such cluster":              {args: []string{"--cluster=cloud"}, want: []string{"cluster", "cloud", "local, netns, docker, ssh"}},
		"no such workload":             {args: []string{"--workload=tetris"}, want: []string{"workload", "tetris", "register"}},
		"no such load":                 {args: []string{"--load=heavy"}, want: []string{"load", "heavy", "steady, ramp, bursts"}},
		"no regular expression":        {args: []string{"--log-ignore=("}, want: []string{"log-ignore", "regular expression"}},
		"a ramp to nowhere":            {args: []string{"--load=ramp", "--rate=0"}, want: []string{"load", "ramp", "rate"}},
		"too few to partition":         {args: []string{"--nodes=2"}, want: []string{"nodes", "2", "3"}},
		"ssh without hosts":            {args: []string{"--cluster=ssh"}, want: []string{"hosts", "ssh"}},
		"hosts without ssh":            {args: []string{"--hosts=a,b,c"}, want: []string{"hosts", "a,b,c", "ssh"}},
		"a name that escapes":          {args: []string{"--name=../../etc"}, want: []string{"name", "../../etc"}},
		"a file that is not there":     {args: []string{"--schedule=nowhere.yaml"}, want: []string{"schedule", "nowhere.yaml"}},
		"a node that is not there":     {schedule: "steps:\n- {at: 1s, duration: 1s, fault: pause, target: n9}\n", want: []string{"schedule", "n9", "n1"}},
		"a step beyond the end":        {schedule: "steps:\n- {at: 90s, duration: 1s, fault: pause, target: n1}\n", want: []string{"schedule", "1m30s"}},
		"two documents":                {file: "nodes: 3\n---\nnodes: 7\n", want: []string{"config", "capsize.yaml", "second document"}},
		"a file that is no YAML":       {file: "nodes: [", want: []string{"config", "capsize.yaml"}},
		"nothing can be enough":        {args: []string{"--min-ok=0"}, want: []string{"min-ok", "0"}},
		"a system without its file":    {args: []string{"--system=command"}, want: []string{"system-file", "docs/your-own-raft.md"}},
		"a file and another system":    {args: []string{"--system=raftnode", "--system-file=x.yaml"}, want: []string{"system-file", "x.yaml", "raftnode"}},
		"two files of systems":         {args: []string{"--system=y.yaml", "--system-file=x.yaml"}, want: []string{"x.yaml", "y.yaml"}},
		"no such file as a system":     {args: []string{"--system=nowhere.yaml"}, want: []string{"for --system:", "nowhere.yaml"}},
		"no such system":               {args: []string{"--system=mine"}, want: []string{"mine.yaml", "etcd"}},
		"no such file of a system":     {args: []string{"--system=command", "--system-file=nowhere.yaml"}, want: []string{"system-file", "nowhere.yaml"}},
		"no such release":              {args: []string{"--system=etcd", "--system-version=latest"}, want: []string{"system-version", "latest", "v3.5.2"}},
		"a release of ours":            {args: []string{"--system-version=v1.0.0"}, want: []string{"system-version", "raftnode has no versions"}},
		"no such consistency":          {args: []string{"--workload=register-transactions", "--consistency=casual"}, want: []string{"casual", "read-committed"}},
		"a consistency of others":      {args: []string{"--workload=lock", "--consistency=read-committed"}, want: []string{"consistency", "read-committed", "lock"}},
		"memory without unit":          {file: "check-memory: lots", want: []string{"check-memory", "lots", "MiB"}},
	} {
		t.Run(name, func(t *testing.T) {
			if c.schedule != "" {
				path := filepath.Join(t.TempDir(), "s.yaml")
				if err := os.WriteFile(path, []byte(c.schedule), 0o600); err != nil {
					t.Fatal(err)
				}
				c.args = []string{"--schedule=" + path}
			}
			_, err := resolved(t, c.file, c.env, c.args...)
			if _, ok := errors.AsType[*harness.UsageError](err); !ok {
				t.Fatalf("error %v is no usage error", err)
			}
			for _, want := range c.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("error %q does not mention %q", err, want)
				}
			}
		})
	}
}

func TestASystemFileIsNamedInEveryWay(t *testing.T) {
	dir := t.TempDir()
	mine, other, config := filepath.Join(dir, "mine.YML"), filepath.Join(dir, "other"), filepath.Join(dir, "plan.yaml")
	spec, err := os.ReadFile("../docs/examples/etcd.yaml")
	if err := errors.Join(err, os.WriteFile(mine, spec, 0o600), os.WriteFile(other, spec, 0o600),
		os.WriteFile(config, []byte("system: mine.YML"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ file, variable, args, want string }{
		"as the system":             {args: "--system " + mine, want: mine},
		"without an extension":      {args: "--system " + other, want: other},
		"as the file alone":         {args: "--system-file " + mine, want: mine},
		"with both flags":           {args: "--system command --system-file " + mine, want: mine},
		"in a variable":             {variable: mine, want: mine},
		"beside the configuration":  {args: "--config " + config, want: mine},
		"over the file of a plan":   {file: "system: command\nsystem-file: " + other, args: "--system " + mine, want: mine},
		"over the system of a plan": {file: "system: etcd", args: "--system-file " + mine, want: mine},
		"half in a plan":            {file: "system-file: " + mine, args: "--system command", want: mine},
		"a name over a plan's file": {file: "system-file: " + mine, args: "--system raftnode"},
	} {
		t.Run(name, func(t *testing.T) {
			plan, err := resolved(t, c.file, map[string]string{"CAPSIZE_SYSTEM": c.variable}, strings.Fields(c.args)...)
			if err != nil || plan.SystemFile != c.want || (plan.System == "command") != (c.want != "") {
				t.Errorf("system %q, file %q, %v; want the file %q", plan.System, plan.SystemFile, err, c.want)
			}
		})
	}
}

func TestASavedPlanIsAConfigurationThatResolvesToItself(t *testing.T) {
	plan, err := resolved(t, "", nil, "--seed=7", "--keys=3", "--nemesis=kill")
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "plan.yaml")
	if err := harness.SavePlan(&plan, path); err != nil {
		t.Fatal(err)
	}
	again, err := resolved(t, "", nil, "--config="+path)
	if err != nil {
		t.Fatal(err)
	}
	if again.Seed != 7 || again.Keys != 3 || !slices.Equal(again.Nemesis, plan.Nemesis) || again.CheckMemory != plan.CheckMemory {
		t.Errorf("resolved again to %+v", again)
	}
}

func TestThePrintedConfigurationRefersToItsSecrets(t *testing.T) {
	t.Chdir(t.TempDir())
	status, text := output(t, "config", "--node-env=PRINTED_TOKEN=invented-for-config")
	if status != harness.StatusValid || !strings.Contains(text, "PRINTED_TOKEN=secret(env:PRINTED_TOKEN)") {
		t.Errorf("exit status %d:\n%s", status, text)
	}
}

func TestWrongUsageExitsWith64(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, args := range [][]string{{"run", "--no-such-flag"}, {"fly"}, {"check"}, {"check", "nowhere"}, {"run", "--time-limit=soon"}, {"config", "--nodes=0"}, {"run", "extra"}} {
		if status := execute(args); status != harness.StatusUsage {
			t.Errorf("checker %v: exit status %d", args, status)
		}
	}
}

func TestHelpExitsWith0(t *testing.T) {
	for _, args := range [][]string{{"--help"}, {"run", "--help"}, {}} {
		if status := execute(args); status != harness.StatusValid {
			t.Errorf("checker %v: exit status %d", args, status)
		}
	}
}

func TestACommandLineOfMaelstromGetsOnlyTheFaultsThatItAsksFor(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("node", nil, 0o700); err != nil {
		t.Fatal(err)
	}
	for flags, want := range map[string]string{
		"-w echo --bin ./node --node-count 1":      "none",
		"-w echo --bin ./node --nemesis partition": "partition",
		"--workload echo --node-binary ./node":     "partition,pause,kill",
	} {
		var out, errOut strings.Builder
		root := newRoot(new(harness.Status))
		setArguments(root, strings.Fields("config --system maelstrom "+flags))
		root.SetOut(&out)
		root.SetErr(&errOut)
		if err := root.Execute(); err != nil {
			t.Fatal(err)
		}
		list := "nemesis:\n    - " + strings.ReplaceAll(want, ",", "\n    - ") + "\nnemesis-interval"
		if !strings.Contains(out.String(), list) || strings.Contains(errOut.String(), "no faults") != (want == "none") {
			t.Errorf("%s:\n%s%s", flags, &errOut, &out)
		}
	}
}

func TestAValueInAFileKeepsItsText(t *testing.T) {
	for _, text := range []string{"2.10", "0644", "1e3", "true", "0x1F", "2027-01-10"} {
		if plan, err := resolved(t, "log-pattern: "+text, nil); err != nil || plan.LogPattern != text {
			t.Errorf("%s has become %q: %v", text, plan.LogPattern, err)
		}
	}
	for _, text := range []string{"log-pattern: [a, b]", "log-pattern: {a: b}", "node-env: {A: b}", "node-args: [[a]]", "log-pattern: !fatal error"} {
		if _, err := resolved(t, "nodes: 3\n"+text, nil); err == nil || !strings.Contains(err.Error(), "line 2: ") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
