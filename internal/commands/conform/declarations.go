package conform

import (
	"context"
	"regexp"
)

// ofDeclarations comes after the faults, which cause elections and so give each pattern a line to match.
var ofDeclarations = guarantee{
	"declarations", "each selector, condition and pattern of the system file matches something", declarationsMatch,
}

// samples is the number of further answers of each kind, from which the system can tell that a selector is silent.
const samples = 12

func declarationsMatch(ctx context.Context, b *bench) (Outcome, string) {
	if outcome, seen := b.sample(ctx); outcome != Kept {
		return outcome, seen
	}
	if mistake := b.capabilities.Mistake; mistake != nil {
		if err := mistake(); err != nil {
			return result(Broken, "%v", err)
		}
	}
	for _, line := range []struct {
		key     string
		pattern *regexp.Regexp
	}{
		{"leader-line", b.capabilities.LeaderLine}, {"role-line", b.capabilities.RoleLine},
		{"vote-line", b.capabilities.VoteLine}, {"apply-line", b.capabilities.ApplyLine},
	} {
		needsNoVotes := line.key == "vote-line" && len(b.Cluster.Nodes()) == 1
		if line.pattern != nil && b.Log != nil && !needsNoVotes && !b.hasLogged(ctx, line.pattern) {
			return result(Broken, "%s: `%s` matches no line that a node has logged", line.key, line.pattern)
		}
	}
	return Kept, "none has stayed silent"
}

// sample sends the requests whose answers have optional values.
func (b *bench) sample(ctx context.Context) (Outcome, string) {
	return b.onFirstNode(ctx, func(c client, key string) (Outcome, string, error) {
		for range samples {
			key = b.keyForAnother(key)
			if _, err := c.put(ctx, key, b.value()); err != nil {
				return "", "", err
			}
			if b.marks.InRegisters() {
				_, _ = c.get(ctx, key) // Other guarantees judge the result.
			}
			if b.Status != nil {
				_, _ = b.leaders(ctx) // Likewise.
			}
		}
		return Kept, "", nil
	})
}

// hasLogged reports whether a pattern matches a line of any node.
func (b *bench) hasLogged(ctx context.Context, pattern *regexp.Regexp) (has bool) {
	for _, node := range b.Cluster.Nodes() {
		b.Log(ctx, node, func(line string) { has = has || pattern.MatchString(line) })
	}
	return has
}
