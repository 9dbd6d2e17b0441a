package search

// optional makes the unfinished operations of any states optional, without knowing which of them could help.
type optional struct{ states }

func (optional) placed(int)     {}
func (optional) taken(int)      {}
func (optional) worth(int) bool { return true }
