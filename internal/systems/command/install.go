package command

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/installs"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
)

// install runs the install command of the file, if it has one.
func (s *Spec) install(ctx context.Context) error {
	switch {
	case len(s.Install) == 0:
		return nil
	case s.Install[0] == "go":
		// Go compares the content of files, so it never reuses the results of another commit.
		return s.runInstall(ctx)
	}
	build := installs.Build{
		System: s.Name, Dir: s.Directory, Cache: scratch.CacheDir(), Products: s.products,
		Command: func() error { return s.runInstall(ctx) },
	}
	return build.Run(ctx)
}

// products returns the paths of the files that the nodes get, by their names on a node.
func (s *Spec) products() map[string]string {
	paths := make(map[string]string)
	for _, file := range s.Files {
		// The start of a node reports a file that is missing.
		found, _ := file.find(s.Directory)
		for _, f := range found {
			paths[f.Name] = f.Local
		}
	}
	return paths
}

func (s *Spec) runInstall(ctx context.Context) error {
	announce.Build(ctx, "%s with its install command", s.Name)
	argv := strings.Fields(os.Getenv(self.InstallPrefixVariable))
	argv = append(argv, secrets.Rewrite(s.Install, secrets.Expand)...)
	command := exec.CommandContext(ctx, argv[0], argv[1:]...)
	command.Dir = s.Directory
	out, err := command.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: install: %s: %w\n%s", s.Name, strings.Join(s.Install, " "), err,
			secrets.Hide(strings.TrimSpace(string(out))))
	}
	return nil
}
