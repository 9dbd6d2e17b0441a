package virtual

import "testing"

func TestTheBuildTagsAreThoseOfInstall(t *testing.T) {
	for want, commands := range map[string][][]string{
		"": {nil, {"go", "build", "-o", "my-tags", "."}},
		"a,b": {
			{"go", "build", "-tags", "a,b", "."}, {"go", "build", "--tags", "a b"}, {"go", "build", "-tags=a,b", "."},
			{"sh", "-c", "go build -tags 'a b' . && true"}, {"env", "GOFLAGS=-tags=a,b", "make"},
		},
	} {
		for _, argv := range commands {
			if got := buildTags(argv); got != want {
				t.Errorf("%q: %q", argv, got)
			}
		}
	}
}
