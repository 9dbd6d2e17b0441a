package command

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/self"
)

// install runs the install command of the file, if it has one.
func (s *Spec) install(ctx context.Context) error {
	if len(s.Install) == 0 {
		return nil
	}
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
