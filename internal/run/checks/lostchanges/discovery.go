package lostchanges

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

const (
	// maxRounds bounds the chain of requests that a change can depend on, and maxEarlier bounds their number.
	maxRounds  = 4
	maxEarlier = 8
	// maxPairs bounds the pairs of one run. The seed chooses among more.
	maxPairs = 12
	// samples is the number of values that a pair must show at the same time.
	samples = 12
	// showTime is how long a value may take to appear.
	showTime = time.Second
	// searchTime is the time after which no further combination of requests is tried.
	searchTime = 10 * time.Second
	// fixedKey is a key of the workload "application", so every application accepts it.
	fixedKey = "k1"
)

// discovery finds the pairs among the requests of an application, on a cluster without faults.
type discovery struct {
	*client
	requests []declared.Request
	began    time.Duration
	// remarks say why changes have no pair, and unconfirmed holds the changes among them that name one.
	remarks     []string
	unconfirmed []declared.Request
	// alwaysShown holds the candidates whose read cannot fail to show a value.
	alwaysShown []*pairs.Pair

	used pairs.Number
	// hasServer is true once a value has appeared, which proves that the client's server performs changes.
	hasServer bool
	// consuming holds the reads that remove what they show.
	consuming map[string]bool
	// reasons says for each change why it has no pair so far.
	reasons map[string]string
}

// attempt is a request that a node has accepted for a new register, after some earlier ones.
type attempt struct {
	pairs.Pair
	node string
}

func (d *discovery) run(ctx context.Context) []*pair {
	d.consuming = make(map[string]bool)
	d.reasons = make(map[string]string)
	found := d.verifyAll(ctx, d.search(ctx, ""))
	if len(found) == 0 && d.env.Groups.Count <= 1 {
		found = d.verifyAll(ctx, d.search(ctx, fixedKey))
	}
	for _, r := range lists.Filter(d.requests, declared.Request.MayBeShown) {
		if d.reasons[r.Name] == "" || slices.ContainsFunc(found, func(p *pair) bool { return p.Change.Name == r.Name }) {
			continue
		}
		d.remarks = append(d.remarks, fmt.Sprintf("the change %s %s", r.Name, d.reasons[r.Name]))
		if r.ShownBy != "" {
			d.unconfirmed = append(d.unconfirmed, r)
		}
	}
	return found
}

// search returns the pairs that have shown one value. It first sends each request alone. In later rounds, a change that
// no read has shown follows the requests that have succeeded meanwhile.
func (d *discovery) search(ctx context.Context, sharedKey string) (found []*pairs.Pair) {
	left := lists.Filter(d.requests, func(r declared.Request) bool { return !r.IsRead || len(r.Keeps) > 0 })
	chains := [][]pairs.Step{nil}
	// creating holds all requests that have succeeded and that seem to create something.
	var creating []pairs.Step
	hasSucceeded := make(map[string]bool)
	for round := 0; round < maxRounds && slices.ContainsFunc(left, declared.Request.MayBeShown); round++ {
		attempts, shown := d.tryAll(ctx, left, chains, sharedKey)
		found = append(found, shown...)
		chains = nil
		for _, a := range attempts {
			// A change may have been accepted without an effect before, so the chain with which it was shown counts too.
			isShown := slices.ContainsFunc(shown, func(p *pairs.Pair) bool { return p.Sample == a.Sample })
			if hasSucceeded[a.Change.Name] && !isShown {
				continue
			}
			hasSucceeded[a.Change.Name] = true
			chains = append(chains, append(slices.Clone(a.Earlier), a.Change))
			if a.Change.UsesValue || len(a.Change.Keeps) > 0 {
				creating = append(creating, a.Change)
			}
		}
		if len(chains) > 0 && len(creating) > 1 {
			chains = append(chains, creating)
		}
		left = lists.Filter(left, func(r declared.Request) bool {
			return !hasSucceeded[r.Name] || r.MayBeShown() && !hasChange(found, r.Name)
		})
	}
	return found
}

func hasChange(all []*pairs.Pair, name string) bool {
	return slices.ContainsFunc(all, func(p *pairs.Pair) bool { return p.Change.Name == name })
}

// tryAll sends each request after each chain, until a read shows it. The values that are not shown at once share the
// time to appear.
func (d *discovery) tryAll(
	ctx context.Context, all []declared.Request, chains [][]pairs.Step, sharedKey string,
) (attempts []attempt, found []*pairs.Pair) {
	isOpen := func(a attempt) bool { return a.Change.MayBeShown() && !hasChange(found, a.Change.Name) }
	read := func(attempts []attempt) bool {
		for _, a := range attempts {
			if isOpen(a) {
				found = append(found, d.readsThatShow(ctx, a)...)
			}
		}
		return !slices.ContainsFunc(attempts, isOpen)
	}
	// The changes without a value come first, because they may remove values that have not appeared yet.
	all = slices.SortedStableFunc(slices.Values(all), func(a, b declared.Request) int {
		return lists.TrueFirst(b.MayBeShown(), a.MayBeShown())
	})
	for _, r := range all {
		for _, chain := range chains {
			chain = lists.Filter(chain, func(s pairs.Step) bool { return s.Name != r.Name })
			isLate := len(chain) > 0 && r.ShownBy == "" && d.env.Clock.Now() > d.began+searchTime
			if hasChange(found, r.Name) || len(chain) > maxEarlier || isLate {
				continue
			}
			accepted := d.try(ctx, pairs.Pair{Earlier: chain, Change: pairs.Step{Request: r}, SharedKey: sharedKey})
			attempts = append(attempts, accepted...)
			read(accepted)
		}
	}
	for pause := showTime / 64; pause < showTime && slices.ContainsFunc(attempts, isOpen); pause *= 2 {
		if !d.env.Sleep(ctx, pause) || read(attempts) {
			break
		}
	}
	return attempts, found
}

// try sends the requests of a candidate to the nodes, until one has accepted them that is known to perform changes. A
// follower may reject a change with any status, also with 200.
func (d *discovery) try(ctx context.Context, p pairs.Pair) (accepted []attempt) {
	reason := "did not succeed with a key like " + pairs.FirstOfDiscovery.Key()
	for _, node := range d.env.NodesFrom(slices.Index(d.env.Nodes, d.server)) {
		p.Sample = d.unused()
		err := d.ask(ctx, node, func(ctx context.Context, client declared.Client) error {
			_, err := sendAll(ctx, client, &p, p.Sample)
			return err
		})
		if errors.Is(err, errOnlyAccepted) {
			reason = err.Error()
		}
		if err != nil {
			continue
		}
		accepted = append(accepted, attempt{p, node})
		reason = "has a value that no read shows twice"
		if d.hasServer && node == d.server {
			break
		}
	}
	if p.SharedKey == "" && (len(accepted) > 0 || d.reasons[p.Change.Name] == "") {
		d.reasons[p.Change.Name] = reason
	}
	return accepted
}

func (d *discovery) unused() pairs.Number {
	d.used++
	return pairs.FirstOfDiscovery + d.used - 1
}

var errOnlyAccepted = errors.New("gets the status 202, which promises nothing unless the change has `shown-by` and " +
	"`answers: [{status: 202, means: ok}]`")

// sendAll sends the earlier requests and the change, and returns their answers.
func sendAll(ctx context.Context, client declared.Client, p *pairs.Pair, n pairs.Number) ([]declared.Answer, error) {
	var all []declared.Answer
	for i, step := range append(slices.Clone(p.Earlier), p.Change) {
		value := n.Value()
		if i < len(p.Earlier) {
			value = n.EarlierValue(i)
		}
		answer, err := client.Send(ctx, step.Name, p.KeyOf(n), value)
		if err != nil {
			return nil, err
		}
		if answer.Status == http.StatusAccepted && (answer.IsAssumed || p.Change.ShownBy == "") {
			return nil, errOnlyAccepted
		}
		all = append(all, answer)
	}
	return all, nil
}

// readsThatShow returns a pair for each read that shows the value of an attempt twice.
func (d *discovery) readsThatShow(ctx context.Context, a attempt) (found []*pairs.Pair) {
	for _, read := range d.requests {
		p := a.Pair
		p.Read = read
		if !read.IsRead || d.consuming[read.Name] || p.Change.ShownBy != "" && !p.IsNamed() {
			continue
		}
		if d.await(ctx, &p, p.Sample, 0) != nil {
			continue
		}
		d.server = a.node
		d.hasServer = true
		if !errors.Is(d.await(ctx, &p, p.Sample, 0), errNotShown) {
			found = append(found, &p)
			continue
		}
		// The value is gone, so the other reads need a new one.
		d.consuming[read.Name] = true
		if again := d.try(ctx, a.Pair); len(again) > 0 {
			a = again[0]
		}
	}
	if len(found) > 0 && a.SharedKey == "" {
		delete(d.reasons, a.Change.Name)
	}
	return found
}

// verifyAll returns the candidates that show many values at the same time. A candidate that fails may have removed the
// values of the others, which are therefore verified again.
func (d *discovery) verifyAll(ctx context.Context, candidates []*pairs.Pair) (found []*pair) {
	if len(candidates) > maxPairs {
		random := rand.New(rand.NewPCG(d.env.Seed, 0))
		random.Shuffle(len(candidates), func(i, j int) { candidates[i], candidates[j] = candidates[j], candidates[i] })
		candidates = candidates[:maxPairs]
	}
	for {
		found = nil
		for _, candidate := range candidates {
			p, err := d.verify(ctx, *candidate)
			if err == nil {
				found = append(found, p)
			} else if candidate.SharedKey == "" {
				d.reasons[candidate.Change.Name] = err.Error()
			}
		}
		if len(found) == len(candidates) {
			return found
		}
		candidates = lists.Map(found, func(p *pair) *pairs.Pair { return p.Pair })
	}
}

// verify writes some values, learns the forms of the answers, and reads the values back. It takes a copy of the pair.
func (d *discovery) verify(ctx context.Context, p pairs.Pair) (*pair, error) {
	p.Earlier = slices.Clone(p.Earlier)
	if err := d.learnEcho(ctx, &p); err != nil {
		return nil, fmt.Errorf("has a read %s that gives no answer for a value that was never written", p.Read.Name)
	}
	var written []pairs.Number
	for range samples {
		n, err := d.writeSample(ctx, &p)
		if errors.Is(err, errNotShown) && p.Echo != nil {
			d.alwaysShown = append(d.alwaysShown, &p)
			return nil, fmt.Errorf("has an ID that the read %s repeats in the same way for a value that was never written",
				p.Read.Name)
		}
		if err != nil {
			return nil, fmt.Errorf("did not succeed %d times with a value that the read %s shows", samples, p.Read.Name)
		}
		written = append(written, n)
	}
	p.Sample = written[0]
	d.learnAbsence(ctx, &p)
	d.learnFollowers(ctx, &p)
	if !lists.All(written, func(n pairs.Number) bool { return d.learnPresence(ctx, &p, n, showTime/4) == nil }) {
		return nil, fmt.Errorf("has values of which the read %s does not show %d at the same time", p.Read.Name, samples)
	}
	return &pair{Pair: &p, oldest: written[1:]}, nil
}

// writeSample writes a new value. Its answers count as usual only if the value appears.
func (d *discovery) writeSample(ctx context.Context, p *pairs.Pair) (n pairs.Number, err error) {
	var got []declared.Answer
	d.server, err = d.offer(ctx, d.server, 3*showTime, func(ctx context.Context, client declared.Client) (err error) {
		n = d.unused()
		got, err = sendAll(ctx, client, p, n)
		return err
	})
	if err != nil {
		return 0, err
	}
	if err := d.learnPresence(ctx, p, n, showTime); err != nil {
		return 0, err
	}
	for i := range p.Earlier {
		p.Earlier[i].Form.Add(got[i])
	}
	p.Change.Form.Add(got[len(p.Earlier)])
	return n, nil
}
