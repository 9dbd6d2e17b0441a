package systems

import "strconv"

// Groups describes the Raft groups of a system that has several on each node. The zero value describes a single group.
// The nodes report their groups in [histories.Status].Groups and [histories.State].Groups.
type Groups struct {
	// Names are the groups, without incarnations, and including those that hold no keys.
	Names []string
	// Of returns the name of the group that holds a key. Nil: that is unknown. It can be called concurrently.
	Of func(key string) string
	// Spanning is true if a transaction or a range may have keys of several groups.
	Spanning bool
	// FixedMembers is true if the system has no [Capabilities].Membership with these groups, although it has one without.
	FixedMembers bool
	// Max is the largest number of groups that a plan can ask for. 0: the number is fixed.
	Max int
}

// keyTries is the number of keys that are tried for each group. A uniform hash misses a group with probability e^-40.
const keyTries = 40

// Keys returns a key of each group that holds keys, by the name of the group. No workload uses these keys.
func (g Groups) Keys() map[string]string {
	keys := make(map[string]string)
	for i := 0; g.Of != nil && len(keys) < len(g.Names) && i < keyTries*len(g.Names); i++ {
		key := "capsize-group-" + strconv.Itoa(i)
		if name := g.Of(key); name != "" && keys[name] == "" {
			keys[name] = key
		}
	}
	return keys
}
