package cli

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
)

// initIn creates files in a new repository, and runs a command line in its directory store.
func initIn(t *testing.T, existing map[string]string, args ...string) error {
	t.Helper()
	t.Chdir(t.TempDir())
	err := errors.Join(os.Mkdir(".git", 0o755), os.Mkdir("store", 0o755))
	for name, text := range existing {
		err = errors.Join(err, os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir("store")
	root := newRoot(new(harness.Status))
	root.SetArgs(args)
	root.SetOut(new(bytes.Buffer))
	return root.Execute()
}

func wantInFile(t *testing.T, name string, parts ...string) {
	t.Helper()
	text, err := os.ReadFile(name)
	for _, part := range parts {
		if !strings.Contains(string(text), part) {
			t.Errorf("%s lacks %q: %v\n%.2000s", name, part, err, text)
		}
	}
}

const capsizeAddress = "--repository=git@example.org:capsize.git"

func TestInitWritesTheWorkflowIntoTheRootOfTheRepository(t *testing.T) {
	if err := initIn(t, nil, "init", `--system=a "b": #c`, "--ci=GitHub", capsizeAddress, "--ref=1234e5"); err != nil {
		t.Fatal(err)
	}
	wantInFile(t, `a "b": #c`, "# yaml-language-server: $schema=system.schema.json\n")
	wantInFile(t, "system.schema.json", string(schemaOf("system")))
	wantInFile(t, "../.github/workflows/capsize.yml", `system: "./store/a \"b\": #c"`, `ref: "1234e5"`)
	wantInFile(t, "../.github/actions/capsize/action.yml", "using: composite")
}

// A test binary does not know its commit.
func TestInitSaysThatAWorkflowFollowsHEAD(t *testing.T) {
	for ref, want := range map[string]bool{"": true, "v1.2.0": false} {
		t.Chdir(t.TempDir())
		var out strings.Builder
		ci := workflow{platform: "github", Repository: "git@example.org:capsize.git", Ref: ref}
		err := createProject(&out, "system.yaml", nil, ci, false)
		if err != nil || strings.Contains(out.String(), "the ref HEAD") != want {
			t.Errorf("--ref %q: %v\n%s", ref, err, &out)
		}
	}
}

func TestInitKeepsASystemFileAndThePipelineOfAProject(t *testing.T) {
	for pipeline, stage := range map[string]string{
		"build: {script: [make]}":                       "test",
		"stages: [build, test, deploy]":                 "test",
		"spec: {}\n---\nstages: [build, verify, .post]": "verify",
	} {
		existing := map[string]string{".gitlab-ci.yml": pipeline, "store/system.yaml": "name: mine"}
		if err := initIn(t, existing, "init", "--ci=gitlab", capsizeAddress); err != nil {
			t.Fatal(err)
		}
		wantInFile(t, "system.yaml", "name: mine")
		wantInFile(t, "../.gitlab-ci.yml", pipeline)
		wantInFile(t, "../.gitlab/capsize.yml", `stage: "`+stage+`"`)
	}
}

func TestInitWritesNothingAfterAMistake(t *testing.T) {
	existing := map[string]string{"store/old.yaml": "nam: x", ".github/workflows/capsize.yml": "mine"}
	for line, want := range map[string]string{
		"old.yaml":                        "does not exist yet",
		"nowhere/new.yaml":                "a directory that exists",
		"old.yaml --node=127.0.0.1:1":     `unknown key "nam"`,
		"a.yaml --system=b.yaml":          "either",
		"--ci=gitlab":                     "there is no default",
		capsizeAddress:                    "missing --ci",
		"--ci=jenkins " + capsizeAddress:  "github or gitlab",
		"--ci=github " + capsizeAddress:   "capsize.yml exists",
		"--ci=gitlab --repository=${{a}}": "--repository",
		"--ci=gitlab --repository=https://me:secret@example.org/c": "has a user or a token",
		"--ci=gitlab --ref=--help " + capsizeAddress:               "a tag, a branch",
		"$HOME.yaml --ci=gitlab " + capsizeAddress:                 "without $",
		"../../out.yaml --ci=gitlab " + capsizeAddress:             "in the repository",
	} {
		err := initIn(t, existing, strings.Fields("init "+line)...)
		if !errors.As(err, new(*harness.UsageError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want a usage error with %q", line, err, want)
		}
		if left, _ := os.ReadDir("."); len(left) != 1 {
			t.Errorf("%s: it leaves %v", line, left)
		}
	}
}

func TestTheManualHasAPageForEachCommand(t *testing.T) {
	if err := initIn(t, nil, "manual", "man1"); err != nil {
		t.Fatal(err)
	}
	wantInFile(t, "man1/checker.1", `.BR checker\-run (1)`)
	wantInFile(t, "man1/checker-run.1", `\fB\-\-time\-limit\fR`, "(default 30s)", ".SH EXAMPLES")
	wantInFile(t, "man1/checker-nightly-merge.1", `.BR checker\-nightly (1)`)
	if got, want := roff(".a\n.b \\n 'c'"), "\\&.a\n\\&.b \\en \\(aqc\\(aq"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestInitTestsTheCheckoutOfABuiltInSystem(t *testing.T) {
	const library, server = "module go.etcd.io/raft/v3\n", "module github.com/rqlite/rqlite/v8\n"
	for _, c := range []struct {
		existing   map[string]string
		line, file string
		want       []string
	}{
		{map[string]string{"go.mod": library}, "--system=etcd-raft --ci=github", ".github/workflows/capsize.yml", []string{
			`system: "etcd-raft"` + "\n        command: simulate", "submodules: recursive", "fetch-depth: 0",
			"command: nightly\n        arguments: --search --budget 1h --system-version . --known shipped\n",
		}},
		{map[string]string{"store/go.mod": library}, "etcd-raft --system-version=. --ci=gitlab", ".gitlab-ci.yml", []string{
			`simulate --system "$CHECKER_SYSTEM" --runs capsize-runs --budget 5m --system-version ./store --known shipped`,
			`nightly --system "$CHECKER_SYSTEM" --runs capsize-runs --search --budget 1h`, "GIT_SUBMODULE_STRATEGY: recursive",
			`GIT_DEPTH: "0"`,
		}},
		{map[string]string{"go.mod": server}, "rqlite --system-version=.. --ci=github", ".github/workflows/capsize.yml", []string{
			"command: rules\n        arguments: --system-version . --known shipped\n        sudo: true", "--budget 1h",
		}},
	} {
		if err := initIn(t, c.existing, append(strings.Fields("init "+c.line), capsizeAddress)...); err != nil {
			t.Fatalf("%s: %v", c.line, err)
		}
		wantInFile(t, "../"+c.file, c.want...)
		if created, _ := filepath.Glob("*[^d]"); len(created) > 0 { // anything but go.mod
			t.Errorf("%s: it creates %q", c.line, created)
		}
	}
	outside := t.TempDir()
	if err := os.WriteFile(filepath.Join(outside, "go.mod"), []byte(library), 0o644); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"--system=etcd-raft":                                "missing --ci",
		"--system=etcd-raft --client=go":                    "are for a system file",
		"hashicorp-raft --system-version=.. --ci=github":    "but it has go.etcd.io/raft/v3",
		"etcd-raft --system-version=v3.6.0 --ci=github":     "a directory",
		"mine.yaml --system-version=.. --ci=github":         "the built-in system",
		"etcd-raft --ci=github --system-version=" + outside: "in the repository",
	} {
		err := initIn(t, map[string]string{"go.mod": library}, append(strings.Fields("init "+line), capsizeAddress)...)
		if !errors.As(err, new(*harness.UsageError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want a usage error with %q", line, err, want)
		}
	}
}

func TestInitDoesNotTakeABuiltInSystemForANewFile(t *testing.T) {
	args := []string{"init", "--ci=github", "--ref=v2", capsizeAddress, "--system"}
	err := initIn(t, nil, append(args, "dragonboat")...)
	if !errors.As(err, new(*harness.UsageError)) || !strings.Contains(err.Error(), "--system-version") {
		t.Errorf("the error is %v, want a usage error that names --system-version", err)
	}
	for _, path := range []string{"dragonboat", "../.github"} {
		if _, err := os.Stat(path); err == nil {
			t.Errorf("the refused command has created %s", path)
		}
	}
	if err := initIn(t, nil, append(args, "rowboat")...); err != nil {
		t.Fatal(err)
	}
	wantInFile(t, "rowboat", "start:")
	wantInFile(t, "../.github/workflows/capsize.yml", "store/rowboat")
}

func TestInitDraftsFromTheComposeFileThatItIsGiven(t *testing.T) {
	existing := map[string]string{
		"store/compose.yaml": "services: {a1: {image: usual}, a2: {image: usual}}",
		"store/other.yaml":   "services: {a1: {image: chosen}, a2: {image: chosen}}",
	}
	for line, want := range map[string]string{
		"init": "image: usual", "init other.yaml": "image: chosen", "init --client=go": "\ninstall: [go, build",
	} {
		if err := initIn(t, existing, strings.Fields(line)...); err != nil {
			t.Fatal(err)
		}
		wantInFile(t, "system.yaml", want, "FILL-IN(")
	}
}

func TestInitLeadsAStudentToLabAndDraftsOnlyForAServer(t *testing.T) {
	course := map[string]string{
		"store/src/raft/raft.go": "package raft\nfunc Make() {}", "store/src/labrpc/labrpc.go": "package labrpc",
		"store/src/go.mod": "module course", "store/src/scratch.go": "package main\nfunc main() {}",
	}
	for line, wantsFile := range map[string]bool{"init": false, "init system.yaml": true} {
		err := initIn(t, course, strings.Fields(line)...)
		if _, missing := os.Stat("system.yaml"); err != nil || (missing == nil) != wantsFile {
			t.Errorf("%s: %v, and the file: %v", line, err, missing)
		}
	}
	course["store/compose.yaml"] = "services: {a1: {image: a}, a2: {image: a}}"
	if err := initIn(t, course, "init"); err != nil {
		t.Fatal(err)
	}
	wantInFile(t, "system.yaml", "image: a")
	var out strings.Builder
	if leadToLab(&out); !strings.Contains(out.String(), " lab\n") {
		t.Errorf("init does not name checker lab:\n%s", out.String())
	}
}

func TestAFileThatHasAnInstallCommandIsNotOfferedAnother(t *testing.T) {
	client := clientPrograms["go"]
	for text, wantsKey := range map[string]bool{"name: a\ninstall: [make]\n": false, "name: a\n# install: [make]\n": true} {
		path := filepath.Join(t.TempDir(), "system.yaml")
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		keys := client.keysFor(path)
		if strings.Contains(keys, "\ninstall:") != wantsKey || !strings.Contains(keys, "capsize-client/main.go") {
			t.Errorf("%q is offered:\n%s", text, keys)
		}
	}
}
