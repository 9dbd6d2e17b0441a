package cli

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestOnlyTheFaultsOfAPlanThatAnOlderBuildSavedAreOptional(t *testing.T) {
	const written = "nemesis: [kill, maintenance]\n"
	const saved = written + "base-port: 0\nprobe-port: 47983\nagent-binary: ''\ncheck-memory: 1GiB\n"
	both := []string{"kill", "maintenance"}
	for name, c := range map[string]struct {
		file       string
		args, want []string
	}{
		"an older plan":         {file: saved, want: both},
		"saved on Windows":      {file: "\uFEFF" + strings.ReplaceAll(saved, "\n", "\r\n"), want: both},
		"with faults in a flag": {file: saved, args: []string{"--nemesis=maintenance"}},
		"a newer plan":          {file: saved + "require-complete: false\n"},
		"a person's file":       {file: written},
	} {
		t.Run(name, func(t *testing.T) {
			plan, err := resolved(t, c.file, nil, c.args...)
			if err != nil || !slices.Equal(plan.OptionalFaults, c.want) {
				t.Errorf("%q are optional, want %q: %v", plan.OptionalFaults, c.want, err)
			}
		})
	}
}

func TestNamedFaultsAreStaggeredUnlessTheyBelongToAStoredTest(t *testing.T) {
	const written = "nemesis: [pause, kill]\n"
	const stored = written + "seed: 7\n"
	t.Chdir(t.TempDir())
	for _, test := range []struct {
		file, flags string
		want        bool
	}{
		{"", "", false},
		{"", "--nemesis=kill", false},
		{"", "--nemesis=pause,kill --seed=7 --nemesis-overlap=3", true},
		{"", "--nemesis=pause,kill --stagger=false", false},
		{written, "", true},
		{stored, "", false},
		{stored, "--seed=7", false},
		{stored + "stagger: true\n", "", true},
	} {
		if err := os.WriteFile("capsize.yaml", []byte("nodes: 3\n"+test.file), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(printed(t, "config "+test.flags), "\nstagger: true\n"); got != test.want {
			t.Errorf("with the file %q and the flags %q, stagger is %t", test.file, test.flags, got)
		}
	}
}
