package control

// HasLostAgent reports whether the connection to some agent has broken. A nil controller has no agents.
func (c *Controller) HasLostAgent() bool {
	if c == nil {
		return false
	}
	for _, agent := range c.agents {
		if agent.Load().isBroken() {
			return true
		}
	}
	return false
}
