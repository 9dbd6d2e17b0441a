package compat

import (
	"flag"
	"os"
	"testing"
)

const behaviour = "testdata/behaviour"

var otherChecker = flag.String("checker", "", "absolute `path` of another build for the tests of behaviour")

// checker returns the program whose behaviour is tested.
func checker(t *testing.T) string {
	if *otherChecker != "" {
		return *otherChecker
	}
	self, err := os.Executable()
	must(t, err)
	return self
}

// executeChecker runs a command line that starts [checker], directly or through other programs.
func executeChecker(t *testing.T, dir string, env []string, argv ...string) (output string, status int) {
	t.Helper()
	return outputOf(t, dir, append(env, programVariable+"=checker"), argv...)
}
