package clusters

// Platform is an operating system and a processor architecture, with Go's names.
type Platform struct {
	OS   string // linux
	Arch string // amd64, arm64
}

// String returns a name such as linux/arm64.
func (p Platform) String() string { return p.OS + "/" + p.Arch }
