package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// surfaces are what users rely on besides the Go API. Each function returns the lines of one golden file.
var surfaces = map[string]func(*testing.T) []string{
	"flags": flags, "variables": variables, "keys": configurationKeys, "routes": routes, "statuses": exitStatuses,
	"fields": jsonFields, "defaults": defaults, "simulation": simulationDefaults, "rules": ruleNames,
}

func TestEverythingThatWasReleasedStillExists(t *testing.T) {
	if *update {
		write(t, withdrawalsFile, withdrawalsHeader)
	}
	rows, err := parseWithdrawals(read(t, withdrawalsFile))
	must(t, err)
	steps := read(t, filepath.Join(root, "CHANGELOG.md"))
	for name, surface := range surfaces {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path, present := filepath.Join("testdata", name+".txt"), surface(t)
			if *update {
				slices.Sort(present)
				present = slices.Compact(present)
				write(t, path, strings.Join(present, "\n")+"\n")
			}
			golden := read(t, path)
			if strings.Count(golden, "\n") < 10 {
				t.Errorf("%s is almost empty", path)
			}
			for _, problem := range breaches(golden, present, rows[name], steps) {
				t.Error(problem)
			}
		})
	}
}

// missing returns the lines of a golden file that are not present.
func missing(golden string, present []string) (lines []string) {
	for line := range strings.Lines(golden) {
		if line = strings.TrimRight(line, "\r\n"); !slices.Contains(present, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

func TestARemovedFlagIsReportedAndAnAddedOneIsNot(t *testing.T) {
	t.Parallel()
	help, _ := execute(t, nil, "checker", "run", "--help-all")
	golden := strings.Join(flagsIn("checker run", help), "\n")
	for edit, want := range map[[2]string][]string{
		{"  --nodes int", "  --members int"}: {"checker run --nodes VALUE"},
		{"  -c, --config", "      --config"}: {"checker run -c for --config"},
		{"  --swarm ", "  --swarm int "}:     {"checker run --swarm"},
		{"\n  -c,", "\n      --new\n  -c,"}:  nil,
	} {
		edited := strings.Replace(help, edit[0], edit[1], 1)
		if got := missing(golden, flagsIn("checker run", edited)); edited == help || !slices.Equal(got, want) {
			t.Errorf("replacing %q with %q is reported as %q, want %q", edit[0], edit[1], got, want)
		}
	}
}

func TestARemovedFieldIsReportedAndAnAddedOneIsNot(t *testing.T) {
	type inner struct{ A, B int }
	golden := strings.Join(fieldsOf[struct{ List []inner }](t, "f"), "\n")
	if got := missing(golden, fieldsOf[struct{ List []struct{ A, B, C int } }](t, "f")); len(got) > 0 {
		t.Errorf("an added field is reported as %q", got)
	}
	got := missing(golden, fieldsOf[struct{ List []struct{ A string } }](t, "f"))
	if slices.Sort(got); !slices.Equal(got, []string{"f .List[].A number", "f .List[].B number"}) {
		t.Errorf("a removed field and one of another type are reported as %q", got)
	}
}

// exitStatuses runs the programs in a way that leads to each of their statuses.
func exitStatuses(t *testing.T) (lines []string) {
	const written = "{:type :invoke, :f :write, :value 1, :process 0}\n{:type :ok, :f :write, :value 1, :process 0}\n"
	const read = "{:type :invoke, :f :read, :process 1}\n{:type :ok, :f :read, :value 1, :process 1}\n"
	dir := t.TempDir()
	write(t, filepath.Join(dir, "valid.edn"), written+read)
	write(t, filepath.Join(dir, "invalid.edn"), written+strings.Replace(read, ":value 1", ":value 2", 1))
	write(t, filepath.Join(dir, "nothing-ok.edn"), strings.Replace(written, ":ok", ":fail", 1))
	must(t, os.CopyFS(filepath.Join(dir, "damaged-run"), os.DirFS(unpack(t, "3128328/run-valid.zip"))))
	write(t, filepath.Join(dir, "damaged-run", "history.jsonl"), "not a history\n")
	for _, command := range []string{
		"checker version", "checker check valid.edn", "checker check invalid.edn", "checker check nothing-ok.edn",
		"checker check damaged-run", "checker check", "checker no-such-command", "checker run --no-such-flag",
		"checker config --nodes 0", "raftnode --help", "raftnode --no-such-flag", "agent --version", "agent --no-such-flag",
		"maelstrom-bridge --no-such-flag",
	} {
		_, status := executeIn(t, dir, nil, strings.Fields(command)...)
		lines = append(lines, command+" exits with "+strconv.Itoa(status))
	}
	return lines
}
