package histories

// FaultTitle returns the name of a fault for people. The fault "term" is "SIGTERM", since texts also have Raft's terms.
func FaultTitle(name string) string {
	if name == "term" {
		return "SIGTERM"
	}
	return name
}
