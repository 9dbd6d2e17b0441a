package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/systems/release"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// restoreTool is the name on a node of etcdutl, or of etcdctl before 3.5. Both restore with the same arguments.
const restoreTool = "etcd-restore"

// restore follows https://etcd.io/docs/v3.6/op-guide/recovery/.
func (s *System) restore() *systems.Restore {
	r := &systems.Restore{Backup: s.backUp, Prepare: s.restoreData, KeepsRevisions: true}
	find := func(ctx context.Context) (string, error) { return buildRestoreTool(ctx, s.builder, s.version) }
	if s.version == "" {
		var installed string
		installed, r.Unavailable = findRestoreTool(s.binary)
		find = func(context.Context) (string, error) { return installed, r.Unavailable }
	}
	r.Tools = func(ctx context.Context) ([]clusters.File, error) {
		tool, err := find(ctx)
		return []clusters.File{{Local: tool, Name: restoreTool, Mode: 0o755}}, err
	}
	return r
}

// findRestoreTool returns the tool beside the program. One elsewhere may be of a release with another format.
func findRestoreTool(binary string) (string, error) {
	for _, name := range []string{"etcdutl", "etcdctl"} {
		if tool, err := exec.LookPath(filepath.Dir(binary) + string(filepath.Separator) + name); err == nil {
			return filepath.Abs(tool)
		}
	}
	return "", fmt.Errorf("neither etcdutl nor etcdctl is beside %s: install it (Debian: apt-get install etcd-client), "+
		"or name a release with --system-version", binary)
}

// buildRestoreTool builds the tool of a release.
func buildRestoreTool(ctx context.Context, builder release.Builder, version string) (string, error) {
	source, err := sourceOf(version)
	if err != nil {
		return "", err
	}
	source.Name = "etcdutl"
	if _, old := older[version]; old {
		source.Name = "etcdctl"
		source.Package = source.Module + "/etcdctl"
	} else {
		source.Module = toolModule
	}
	if workcopy.Is(version) {
		source.Version = filepath.Join(filepath.Dir(source.Version), "etcdutl")
		if workcopy.ModuleIn(source.Version) != toolModule { // the working copy has only the server
			source.Version = releaseOf(version)
		}
	}
	return builder.Build(ctx, source)
}

// backUp returns a snapshot of a node's database. It ends with a checksum, as that of etcdctl snapshot save does.
func (s *System) backUp(ctx context.Context, c clusters.Cluster, node, _ string) ([]byte, error) {
	request, err := web.NewRequest(ctx, http.MethodPost, baseOf(c, node)+"/v3/maintenance/snapshot", struct{}{})
	if err != nil {
		return nil, err
	}
	response, err := s.web.Stream(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }() // only read
	return readSnapshot(response.Body)
}

// readSnapshot joins the parts in the stream of a snapshot.
func readSnapshot(stream io.Reader) ([]byte, error) {
	snapshot := []byte{}
	for parts := json.NewDecoder(stream); len(snapshot) <= systems.MaxBackup; {
		var part struct {
			Result *struct {
				Blob []byte `json:"blob"`
			} `json:"result"`
			Error json.RawMessage `json:"error"`
		}
		err := parts.Decode(&part)
		switch {
		case errors.Is(err, io.EOF):
			return snapshot, nil
		case err != nil:
			return nil, fmt.Errorf("read the snapshot: %w", err)
		case part.Result == nil:
			return nil, fmt.Errorf("the snapshot ends with an error: %.200s", part.Error)
		}
		snapshot = append(snapshot, part.Result.Blob...)
	}
	return nil, fmt.Errorf("the snapshot has more than %d bytes", systems.MaxBackup)
}

// restoreData makes the data directory of a member of a new cluster. Its token, and so each ID, differs from that of
// every earlier cluster.
func (s *System) restoreData(ctx context.Context, c clusters.Cluster, node, file string) error {
	run := s.runCommand.Load()
	if run == nil {
		return errors.New("this run cannot execute commands on the nodes")
	}
	dir := c.Host(node).Dir()
	initial := lists.Join(c.Nodes(), ",", func(peer string) string { return peer + "=" + peerURL(c, peer) })
	_, err := (*run)(ctx, node, []string{
		path.Join(dir, restoreTool), "snapshot", "restore", file, "--name", node, "--data-dir", path.Join(dir, dataDir),
		"--initial-cluster", initial, "--initial-advertise-peer-urls", peerURL(c, node),
		"--initial-cluster-token", strings.TrimPrefix(file, dir+"/"),
	})
	return err
}

// survivor returns the command line that makes a node the only member of its cluster.
func (s *System) survivor(c clusters.Cluster, node string) clusters.Process {
	process := s.process(c, node, []string{node}, "new")
	process.Argv = append(process.Argv, "--force-new-cluster")
	return process
}
