package kubectl

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Policy is what a namespace demands of a pod besides a Pod Security Standard. The zero value demands nothing.
type Policy struct {
	// assignsIDs: the namespace chooses the user and the groups, as OpenShift does.
	assignsIDs bool
	// quota has the resources that each container must state, such as "limits.memory". Nothing is stated unasked, because
	// that would replace the defaults of a LimitRange, and because a throttled node misses its timeouts.
	quota []string
}

// Size is what a container states if a quota demands it, by the name of the resource: "cpu" and "memory".
type Size struct{ Requests, Limits map[string]string }

var (
	refusedIDs = lazy.Compile(`runAsUser|runAsGroup|fsGroup`)
	// A quota says "must specify limits.cpu for: load,node; memory for: node", or just lists the resources.
	unstated     = lazy.Compile(`failed quota: .*must specify (.*)`)
	resourceName = lazy.Compile(`\b(limits\.|requests\.)?(cpu|memory)\b`)
)

// Negotiate asks for pods in dry runs until the namespace admits one, and returns what that took. It asks for pods,
// because the API server accepts a Job whose pods it will refuse. Each call of template returns a new template.
//
// A quota that is used up is no refusal, because the Job waits for room. It is the last check of a pod.
func (c Client) Negotiate(ctx context.Context, name string, size Size, template func() Object) (Policy, error) {
	var policy Policy
	for { // each round adds one of a few demands
		trial := template()
		policy.Apply(trial, size)
		maps.Copy(trial, Object{"apiVersion": "v1", "kind": "Pod"})
		trial["metadata"].(Object)["name"] = name
		err := c.create(ctx, "server", []Object{trial})
		if err == nil || strings.Contains(err.Error(), "exceeded quota: ") {
			return policy, nil
		}
		learned := policy.learn(err.Error(), isRestricted(trial))
		if !learned {
			return Policy{}, err
		}
	}
}

// learn adds the demands of a refusal, and reports whether one of them is new. Only a restricted pod can do without its
// IDs, because the others need root.
func (p *Policy) learn(refusal string, restricted bool) bool {
	if restricted && !p.assignsIDs && refusedIDs.MatchString(refusal) {
		p.assignsIDs = true
		return true
	}
	known := len(p.quota)
	if match := unstated.FindStringSubmatch(refusal); match != nil {
		for _, name := range resourceName.FindAllString(match[1], -1) {
			if !slices.Contains(p.quota, name) {
				p.quota = append(p.quota, name)
			}
		}
	}
	return len(p.quota) > known
}

// Apply changes the template of a pod so that it meets the policy.
func (p Policy) Apply(template Object, size Size) {
	if p.assignsIDs {
		delete(template["spec"].(Object)["securityContext"].(Object), "fsGroup")
	}
	for _, container := range containersOf(template) {
		if p.assignsIDs {
			delete(container["securityContext"].(Object), "runAsUser")
			delete(container["securityContext"].(Object), "runAsGroup")
		}
		if len(p.quota) > 0 {
			container["resources"] = Object{"requests": size.Requests, "limits": p.limits(size)}
		}
	}
}

// limits returns the limits that the quota demands.
func (p Policy) limits(size Size) map[string]string {
	limits := maps.Clone(size.Limits)
	maps.DeleteFunc(limits, func(resource, _ string) bool { return !slices.Contains(p.quota, "limits."+resource) })
	return limits
}

// Describe returns a sentence for each demand that changes how the pods behave.
func (p Policy) Describe(size Size) (notes []string) {
	if p.assignsIDs {
		notes = append(notes, "the namespace chooses the user of the pods")
	}
	limits := p.limits(size)
	for _, resource := range slices.Sorted(maps.Keys(limits)) {
		notes = append(notes, "a quota demands a limit, so each pod has "+resource+"="+limits[resource])
	}
	return notes
}

func containersOf(template Object) []Object {
	spec := template["spec"].(Object)
	first, _ := spec["initContainers"].([]Object)
	return slices.Concat(first, spec["containers"].([]Object))
}

func isRestricted(template Object) bool {
	return containersOf(template)[0]["securityContext"].(Object)["runAsNonRoot"] == true
}
