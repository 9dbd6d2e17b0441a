package histories

// InitialLearners returns the nodes that had not become voters when the clients began.
func InitialLearners(events []Event) (nodes []string) {
	for i := 0; i < len(events) && events[i].Process < 0; i++ {
		if e := &events[i]; e.F == Learner {
			nodes = append(nodes, e.Node)
		}
	}
	return nodes
}
