package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/raftnode/disk"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

const (
	// joinTimeout limits a request to one member, which needs a majority to answer it.
	joinTimeout = 2 * time.Second
	joinPause   = 250 * time.Millisecond // between two rounds of requests
)

// identify returns this node's ID, and the members that it may have to connect to before it knows
// them from its log. They come from the configuration, the node's data, or the cluster that the
// node joins.
func identify(ctx context.Context, c *Config) (self uint64, known []replica.Member, err error) {
	known = c.initialMembers()
	if i := indexOf(known, c.Name); i >= 0 {
		return known[i].ID, known, nil
	}
	self, found, err := disk.Owner(c.FS, c.DataDir)
	if err != nil || found {
		return self, nil, err
	}
	return joinCluster(ctx, c)
}

// indexOf returns the index of the member with that name, or -1.
func indexOf(members []replica.Member, name string) int {
	return slices.IndexFunc(members, func(m replica.Member) bool { return m.Name == name })
}

// joinCluster asks the members for this node's ID until one of them lists it or ctx ends: members
// may be down or without a majority, or this node may not have been added yet.
func joinCluster(ctx context.Context, c *Config) (self uint64, known []replica.Member, err error) {
	for logged := ""; ; {
		known, err := askAll(ctx, c.joinAddresses(), c.Name)
		if err == nil {
			return known[indexOf(known, c.Name)].ID, known, nil
		}
		if ctx.Err() != nil {
			return 0, nil, fmt.Errorf("join the cluster of %s: %w", c.Join, ctx.Err())
		}
		if err.Error() != logged {
			logged = err.Error()
			c.Logf("join the cluster of %s: retrying every %s: %v", c.Join, joinPause, err)
		}
		wait.Sleep(ctx, joinPause)
	}
}

// askAll asks all members at once, and returns the first list that contains this node.
func askAll(ctx context.Context, addresses []string, name string) ([]replica.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	type answer struct {
		members []replica.Member
		err     error
	}
	answers := make([]chan answer, len(addresses))
	for i, address := range addresses {
		answers[i] = make(chan answer, 1)
		go func() {
			members, err := askMembers(ctx, address)
			if err == nil && indexOf(members, name) < 0 {
				err = fmt.Errorf("%s is not a member yet: add it with POST /v1/members on the leader", name)
			}
			if err == nil {
				cancel() // cancels the other requests
			} else {
				err = fmt.Errorf("%s: %w", address, err)
			}
			answers[i] <- answer{members, err}
		}()
	}
	var found []replica.Member
	var problems []error
	for _, each := range answers {
		a := <-each
		if a.err == nil {
			found = a.members
		}
		problems = append(problems, a.err)
	}
	if found != nil {
		return found, nil
	}
	return nil, errors.Join(problems...)
}

// askMembers asks a member for the current members. The request must be linearizable: a member that
// is behind may list this node under the ID that it had before it was removed. With that ID, and
// without its old data, the node could vote twice in a term.
func askMembers(ctx context.Context, address string) ([]replica.Member, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/v1/members?consistency="+
		linearizable, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set(HeaderTimeout, (joinTimeout / 2).String()) // shorter than ours, so that the response has the reason
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }() // it was read to its end
	data, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("response %s: %s", response.Status, strings.TrimSpace(string(data)))
	}
	var body membersBody
	if err := json.Unmarshal(data, &body); err != nil {
		return nil, fmt.Errorf("list of members: %w", err)
	}
	var members []replica.Member
	for _, m := range body.Members {
		members = append(members, replica.Member{ID: m.ID, Name: m.Name, Address: m.Address})
	}
	return members, nil
}
