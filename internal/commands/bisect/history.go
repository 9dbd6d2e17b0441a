package bisect

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
)

// maxSubject limits the subject of a commit, which is text from others.
const maxSubject = 100

// unshallow is the advice for a clone that lacks commits.
const unshallow = "this clone is shallow, so fetch its history with git fetch --unshallow"

// A history has the commits that may have introduced the bug. They are the ancestors of the bad commit, including
// itself, that are not ancestors of the good one.
type history struct {
	// good is the merge base of bad and of named, which is the commit that the user has called good.
	good, bad, named string
	// order has the commits with each one before its parents, and with those of a branch together.
	order   []string
	parents map[string][]string
	// commits describes those in order, and their parents.
	commits map[string]Commit
}

// readHistory reads the commits between two revisions from a repository.
func readHistory(ctx context.Context, repository, good, bad string) (h *history, err error) {
	in := workcopy.Git{Dir: repository}
	shallow, err := in.Run(ctx, "rev-parse", "--is-shallow-repository")
	if err != nil {
		return nil, fmt.Errorf("read the repository %s: %w", repository, err)
	}
	isShallow := shallow == "true"
	lacks := func(what, advice string) error {
		if isShallow {
			advice = unshallow
		}
		return refuse("%s has no %s: %s", repository, what, advice)
	}
	h = &history{parents: make(map[string][]string), commits: make(map[string]Commit)}
	h.named, err = in.Commit(ctx, good)
	if err != nil {
		return nil, lacks(fmt.Sprintf("commit %q", good), "fetch it, or name another good commit")
	}
	h.bad, err = in.Commit(ctx, bad)
	if err != nil {
		return nil, lacks(fmt.Sprintf("commit %q", bad), "fetch it, or name another one with --bad")
	}
	h.good, err = in.Run(ctx, "merge-base", h.named, h.bad)
	if err != nil {
		return nil, lacks("common ancestor of "+short(h.named)+" and "+short(h.bad), "name another good commit")
	}
	if h.good == h.bad {
		return nil, refuse("the good commit %s already contains the bad commit %s: name an older one, or commit the "+
			"changes that the run has tested and name that commit with --bad", short(h.named), short(h.bad))
	}
	list, err := in.Run(ctx, "rev-list", "--topo-order", "--boundary", "--format=%m%x00%H%x00%P%x00%s", h.bad, "^"+h.good)
	if err != nil {
		return nil, fmt.Errorf("list the commits: %w", err)
	}
	h.add(list)
	if isShallow && slices.ContainsFunc(h.order, func(commit string) bool { return len(h.parents[commit]) == 0 }) {
		return nil, lacks("complete history between "+short(h.good)+" and "+short(h.bad), unshallow)
	}
	return h, nil
}

// add adds the commits that git rev-list has printed.
func (h *history) add(list string) {
	for line := range strings.Lines(list) {
		fields := strings.SplitN(line, "\x00", 4)
		if len(fields) < 4 {
			// Git prints a header before each commit.
			continue
		}
		mark, hash, parents, subject := fields[0], fields[1], fields[2], fields[3]
		h.commits[hash] = Commit{Hash: hash, Subject: words.SafeLine(strings.TrimSpace(subject), maxSubject)}
		if isBoundary := mark == "-"; !isBoundary {
			h.order = append(h.order, hash)
			h.parents[hash] = strings.Fields(parents)
		}
	}
}

// String gives the size and the ends of the history.
func (h *history) String() string {
	return fmt.Sprintf("%s (%s..%s)", words.Plural(len(h.order), "commit"), short(h.good), short(h.bad))
}

// has reports whether a commit may have introduced the bug.
func (h *history) has(commit string) bool {
	_, found := h.parents[commit]
	return found
}

// suspects returns a failing commit, followed by those of its ancestors that are neither good nor ancestors of a good
// one.
func (h *history) suspects(failing string, isGood func(commit string) bool) (suspects []string) {
	isAncestor := map[string]bool{failing: true}
	precedesGood := make(map[string]bool)
	for _, commit := range h.order {
		if !isAncestor[commit] {
			continue
		}
		isExcluded := precedesGood[commit] || isGood(commit)
		if !isExcluded {
			suspects = append(suspects, commit)
		}
		for _, parent := range h.parents[commit] {
			isAncestor[parent] = true
			precedesGood[parent] = precedesGood[parent] || isExcluded
		}
	}
	return suspects
}

// parentsOf returns the parents of some commits that are not among them.
func (h *history) parentsOf(commits []string) (parents []string) {
	isListed := lists.Set(commits)
	for _, commit := range commits {
		for _, parent := range h.parents[commit] {
			if !isListed[parent] {
				isListed[parent] = true
				parents = append(parents, parent)
			}
		}
	}
	return parents
}

// chain returns the bad commit, followed by ever older failing commits. Each is an ancestor of the one before it, and
// none precedes a commit that interrupts the failure. The last one may be a parent of the history.
func (h *history) chain(fails, interrupts func(commit string) bool) []string {
	chain := []string{h.bad}
	isAncestor := map[string]bool{h.bad: true} // of the last commit in the chain
	precedesGap := make(map[string]bool)
	for _, commit := range slices.Concat(h.order, h.parentsOf(h.order)) {
		if commit != h.bad && isAncestor[commit] && !precedesGap[commit] && fails(commit) {
			chain = append(chain, commit)
			isAncestor = map[string]bool{commit: true}
		}
		for _, parent := range h.parents[commit] {
			isAncestor[parent] = isAncestor[parent] || isAncestor[commit]
			precedesGap[parent] = precedesGap[parent] || precedesGap[commit] || interrupts(commit)
		}
	}
	return chain
}

// after returns the descendants of a commit, the newest first.
func (h *history) after(commit string) []string {
	isAfter := make(map[string]bool)
	for _, later := range slices.Backward(h.order) {
		isAfter[later] = slices.ContainsFunc(h.parents[later], func(p string) bool { return p == commit || isAfter[p] })
	}
	return lists.Filter(h.order, func(later string) bool { return isAfter[later] })
}
