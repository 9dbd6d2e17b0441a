package clusters

import "context"

// Platform is an operating system and a processor architecture, with Go's names.
type Platform struct {
	OS   string // linux
	Arch string // amd64, arm64
}

// String returns a name such as linux/arm64.
func (p Platform) String() string { return p.OS + "/" + p.Arch }

type targetKey struct{}

// WithTarget returns a context in which a system builds its programs for hosts of another platform.
func WithTarget(ctx context.Context, platform Platform) context.Context {
	return context.WithValue(ctx, targetKey{}, platform)
}

// Target returns the platform of [WithTarget]. Without one, programs are built for this machine.
func Target(ctx context.Context) (platform Platform, foreign bool) {
	platform, foreign = ctx.Value(targetKey{}).(Platform)
	return platform, foreign
}
