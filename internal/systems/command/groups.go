package command

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/systems"
)

// byHash is the value of group-by that spreads the keys evenly over all groups.
const byHash = "hash"

const maxGroups = 10_000

var usesGroup = lazy.Compile(`\{\{[^}]*\.Group\b`)

// keyView is the data of the template group-by.
type keyView struct {
	Key    string
	Groups int // their number
}

// Layout returns the Raft groups of the system. It has no names if the file only gives their number, because the nodes
// may then call them anything.
func (s *Spec) Layout() systems.Groups {
	layout := systems.Groups{Spanning: s.SpanGroups, Max: s.MaxGroups}
	layout.FixedMembers = s.changesMembers() && !s.changesOneGroup() && s.groupCount() > 1
	if len(s.names) < 2 {
		return layout
	}
	layout.Names = s.names
	if s.GroupBy != "" {
		layout.Of = func(key string) string {
			name, _ := s.groupOf(key) // the client reports the error
			return name
		}
	}
	return layout
}

// WithGroups is like [Spec.SetGroups], but changes a copy. The copy is decoded from the text, because a shallow one
// would share the requests whose templates are compiled again.
func (s *Spec) WithGroups(groups int) (*Spec, error) {
	if groups == s.Groups {
		return s, nil
	}
	other := &Spec{text: s.text, origin: s.origin}
	if err := yamlfile.DecodeSaved(s.text, &document{other}); err != nil {
		return nil, err
	}
	if err := other.compileAll(); err != nil {
		return nil, err
	}
	other.Directory = s.Directory
	other.CopyOf = s.CopyOf
	return other, other.SetGroups(groups)
}

// SetGroups chooses the number of Raft groups, and validates again the keys that concern them.
func (s *Spec) SetGroups(groups int) error {
	s.Groups = groups
	for _, compile := range []func() error{s.compileLines, s.compileGroups, s.compileRequests} {
		if err := compile(); err != nil {
			return err
		}
	}
	return s.tryFirstNodes()
}

// groupCount returns the number of Raft groups on a node.
func (s *Spec) groupCount() int { return cmp.Or(s.Groups, len(s.GroupNames), 1) }

// compileGroups validates the keys that name the groups and assign keys to them.
func (s *Spec) compileGroups() (err error) {
	count := s.groupCount()
	switch most := max(count, s.MaxGroups); {
	case s.Groups < 0 || s.MaxGroups < 0 || most > maxGroups:
		return fmt.Errorf("groups, max-groups: want the number of Raft groups on a node, up to %d", maxGroups)
	case s.MaxGroups > 0 && count > s.MaxGroups:
		return fmt.Errorf("groups: %d: want at most max-groups, %d", count, s.MaxGroups)
	case len(s.GroupNames) > 0 && len(s.GroupNames) < most:
		return fmt.Errorf("group-names: want a name for each of %d groups", most)
	}
	taken := make(map[string]bool)
	for _, name := range s.GroupNames {
		if taken[name] || !plainName.MatchString(name) {
			return fmt.Errorf("group-names: %q: want different names of letters, digits, dot and dash", name)
		}
		taken[name] = true
	}
	s.names = s.GroupNames[:min(count, len(s.GroupNames))]
	perGroup := s.Status != nil && s.Status.PerGroup || s.State != nil && s.State.PerGroup
	if len(s.names) == 0 && (s.GroupBy != "" || perGroup) {
		s.names = make([]string, count)
		for i := range s.names {
			s.names[i] = strconv.Itoa(i)
		}
	}
	if s.groupBy, err = parseTemplate("group-by", s.GroupBy); err != nil {
		return err
	}
	for i := range 100 { // several keys, because each can take another branch of the template
		if _, err := s.groupOf("k" + strconv.Itoa(i)); err != nil {
			return err
		}
	}
	return s.compilePort()
}

// compilePort validates client.port, and that the group of a key is known if a request needs it.
func (s *Spec) compilePort() (err error) {
	c := &s.Client
	if c.port, err = parseRequestTemplate("client.port", c.Port); err != nil {
		return err
	}
	groups := s.names
	if len(groups) == 0 {
		groups = []string{""}
	}
	for _, group := range groups {
		if _, err := s.portOf(operation{Group: group}); err != nil {
			return err
		}
	}
	if s.GroupBy == "" && c.useGroup() {
		return errors.New("group-by: want hash or a template, because the client's requests use .Group")
	}
	return nil
}

// useGroup reports whether a request depends on the group of its key.
func (c *Requests) useGroup() bool {
	requests := []*Request{c.Get, c.GetStale, c.Put, c.CAS}
	for _, ofWorkload := range c.Operations {
		requests = slices.AppendSeq(requests, maps.Values(ofWorkload))
	}
	return slices.ContainsFunc(requests, func(r *Request) bool {
		return r != nil && usesGroup.MatchString(c.Port+r.Path+r.Body)
	})
}

// groupOf returns the name of the group that holds a key; "" if the file does not say.
func (s *Spec) groupOf(key string) (string, error) {
	if s.Recreate != nil && strings.HasPrefix(key, systems.ScratchPrefix) {
		return s.Recreate.name(), nil
	}
	switch s.GroupBy {
	case "":
		return "", nil
	case byHash:
		return s.names[crc32.ChecksumIEEE([]byte(key))%uint32(len(s.names))], nil
	}
	name, err := s.groupBy.fill(keyView{key, len(s.names)})
	if err != nil {
		return "", fmt.Errorf("group-by: %w", explainTemplateError(err, keyView{}))
	}
	if name = strings.TrimSpace(name); !slices.Contains(s.names, name) {
		return "", fmt.Errorf("group-by: %q for the key %s: want hash, or a template that gives the name of a group; "+
			"%.200s", name, key, mistakes.ThereAre(s.names))
	}
	return name, nil
}

// portOf returns the name of the port to which a request is sent.
func (s *Spec) portOf(o operation) (string, error) {
	if s.Client.Port == "" {
		return "client", nil
	}
	name, err := s.Client.port.fill(o)
	if port, known := s.Ports[name]; err == nil && (!known || port.Peer && name != "client") {
		err = fmt.Errorf("client.port: %q for the group %q: want the name of a port without peer: true", name, o.Group)
	}
	return name, err
}
