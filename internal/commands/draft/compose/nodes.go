package compose

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

var (
	// toolImage matches the names of images that accompany a cluster.
	toolImage = lazy.Compile(`prometheus|grafana|jaeger|all-in-one|zipkin|otel|opentelemetry|loki|promtail|^tempo\b|` +
		`exporter|alertmanager|cadvisor|kibana|nginx|haproxy|envoy|traefik|caddy|toxiproxy|swagger|adminer|curl|busybox`)
	// toolName matches the names of services that may have the image of the nodes, but are none.
	toolName = lazy.Compile(`(?i)(^|[^a-z])(client|cli|init|setup|bench|benchmark|loadgen|tests?|tester|ui|frontend|` +
		`dashboard|proxy|gateway|lb|monitor|prometheus|grafana|builder|base|docs)[\d_-]*$`)
	// ordinal matches what distinguishes the names of equal services: a number, or a last letter.
	ordinal = lazy.Compile(`[-_.]?\d+|[-_.][a-zA-Z]$|[A-Z]$|^[a-z]$`)
	nonHost = lazy.Compile(`[^\w.-]+`)
)

// Nodes returns the services that most likely form the cluster, in the order of their numbers. The score compares them
// with the nodes of another project. It is 0 if no service is a node.
func (p *Project) Nodes() (nodes []Service, score int) {
	candidates := lists.Filter(p.Services, Service.mayBeNode)
	byStem := make(map[string][]Service)
	for _, s := range candidates {
		byStem[s.stem()] = append(byStem[s.stem()], s)
	}
	for _, seed := range candidates {
		if byStem[seed.stem()][0].Name != seed.Name {
			continue
		}
		group := lists.Filter(candidates, func(s Service) bool {
			return s.stem() == seed.stem() || len(byStem[s.stem()]) == 1 && s.resembles(seed)
		})
		if usual := lists.Filter(group, func(s Service) bool { return !s.IsOptional }); len(usual) > 1 {
			group = usual
		}
		if linked := lists.Filter(group, func(s Service) bool { return s.isLinked(group) }); len(linked) > 1 {
			group = lists.Filter(group, func(s Service) bool { return s.isLinked(group) || s.stem() == linked[0].stem() })
		}
		if points := rate(group); points > score {
			nodes = group
			score = points
		}
	}
	sortNodes(nodes)
	return nodes, score
}

// Doubt returns why other services than the result of [Project.Nodes] may form the cluster, or else "".
func (p *Project) Doubt(nodes []Service) string {
	rivals := lists.Filter(p.Services, func(s Service) bool {
		isNode := slices.ContainsFunc(nodes, func(node Service) bool { return node.Name == s.Name })
		hasTwin := slices.ContainsFunc(p.Services, func(o Service) bool { return o.Name != s.Name && o.stem() == s.stem() })
		return !isNode && s.mayBeNode() && (hasTwin || s.isLinked(nodes))
	})
	switch {
	case len(rivals) > 0:
		return "it may also need " + lists.Join(rivals, " and ", func(s Service) string { return s.Name })
	case len(nodes) == 1 && nodes[0].Replicas < 2:
		return "that is one service, so first give each node its own identity and its peers"
	case !haveOneStem(nodes):
		return "their names suggest different roles"
	}
	return ""
}

func (s Service) mayBeNode() bool {
	isTool := s.Build.Context == "" && toolImage.MatchString(path.Base(s.Image))
	return !isTool && !toolName.MatchString(s.Name) && s.Image+s.Build.Context != ""
}

// isLinked reports whether the service needs one of a group, or is needed by one.
func (s Service) isLinked(group []Service) bool {
	needsIt := func(other Service) bool { return len(other.Needed([]Service{s})) > 0 }
	return len(s.Needed(group)) > 0 || slices.ContainsFunc(group, needsIt)
}

func haveOneStem(services []Service) bool { return lists.AllEqual(lists.Map(services, Service.stem)) }

// stem identifies the services that have the same program, and the same name except for an ordinal.
func (s Service) stem() string { return s.program() + " " + ordinal.ReplaceAllString(s.Name, "") }

func (s Service) program() string {
	return ordinal.ReplaceAllString(cmp.Or(s.Build.Context+s.Build.Dockerfile+s.Build.Target, s.Image), "")
}

// resembles reports whether two services run the same program, and have at least half of their settings in common.
func (s Service) resembles(other Service) bool {
	own := s.settingNames()
	others := other.settingNames()
	shared := len(own) + len(others) - len(lists.Union(own, others))
	return s.program() == other.program() && 2*shared >= max(len(own), len(others))
}

// settingNames returns the names of the variables and the flags, and the first word of the command line.
func (s Service) settingNames() (names []string) {
	for i, word := range strings.Fields(strings.Join(slices.Concat(s.Entrypoint, s.Command), " ")) {
		if i == 0 || strings.HasPrefix(word, "-") {
			name, _, _ := strings.Cut(word, "=")
			names = append(names, name)
		}
	}
	return lists.Union(names, slices.Collect(maps.Keys(s.Env)))
}

// Needed returns the names of those other services on which the service depends, or whose hosts it names.
func (s Service) Needed(services []Service) (names []string) {
	values := strings.Join(slices.Concat(s.Entrypoint, s.Command, slices.Collect(maps.Values(s.Env))), " ")
	mentioned := lists.Set(append(nonHost.Split(values, -1), s.DependsOn...))
	for _, other := range services {
		if other.Name != s.Name && slices.ContainsFunc(other.Hosts, func(host string) bool { return mentioned[host] }) {
			names = append(names, other.Name)
		}
	}
	return names
}

// rate returns how much speaks for a group of services as the cluster.
func rate(group []Service) (score int) {
	last := group[len(group)-1]
	score = []int{1: 0, 2: 8, 3: 12}[min(max(len(group), last.Replicas), 3)]
	if len(last.Needed(group)) > 0 {
		score += 4
	}
	if last.Build.Context != "" {
		score += 5
	}
	return score
}

// sortNodes orders services by their ordinals if their names have nothing else to tell them apart. Otherwise it keeps
// the order of the file, except that a node which needs no other comes first.
func sortNodes(nodes []Service) {
	if haveOneStem(nodes) {
		slices.SortFunc(nodes, func(a, b Service) int {
			return cmp.Or(len(a.Name)-len(b.Name), strings.Compare(a.Name, b.Name))
		})
		return
	}
	needsNone := make(map[string]bool)
	for _, s := range nodes {
		needsNone[s.Name] = len(s.Needed(nodes)) == 0
	}
	slices.SortStableFunc(nodes, func(a, b Service) int { return lists.TrueFirst(needsNone[a.Name], needsNone[b.Name]) })
}
