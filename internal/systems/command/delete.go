package command

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// Deletes reports whether clients can delete keys.
func (s *Spec) Deletes() bool { return s.Client.Delete != nil || s.Client.Deletes }

// compileDelete validates the request that deletes a key. If a delete without an effect had a revision, the checkers
// would miss its change, and accuse a correct system.
func (c *Requests) compileDelete() error {
	if c.Delete == nil {
		return nil
	}
	if err := c.Delete.compileOperation("client.delete", nothing); err != nil {
		return err
	}
	selectsRevision := slices.ContainsFunc(c.Delete.Answers, func(a Answer) bool { return a.Revision != "" })
	notFound := slices.IndexFunc(c.Delete.Answers, func(a Answer) bool { return a.Means == meansNotFound })
	if selectsRevision && (notFound < 0 || c.Delete.Answers[notFound].Revision != "") {
		return errors.New("client.delete.answers: only the delete of an existing key has a revision: want a rule with " +
			"means: not-found and no revision for a missing key, or no revision at all")
	}
	return nil
}

// CanDelete reports whether the file has a request for it.
func (c *client) CanDelete() bool { return c.spec.Deletes() }

// Delete deletes a key.
func (c *client) Delete(ctx context.Context, key string) (histories.Reply, error) {
	if !c.CanDelete() {
		return histories.Reply{}, histories.InHarness(fmt.Errorf("the file of %s has no delete request", c.spec.Name))
	}
	return c.perform(ctx, c.spec.Client.Delete, operation{Key: key})
}

// CanDelete reports whether the file says that the program does.
func (c *programClient) CanDelete() bool { return c.spec.Deletes() }

// Delete deletes a key.
func (c *programClient) Delete(ctx context.Context, key string) (histories.Reply, error) {
	reply, err := c.perform(ctx, request{F: "delete", Key: key})
	return histories.Reply{Revision: reply.Revision}, err
}
