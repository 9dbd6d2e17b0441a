package reports

import (
	"testing"
)

func TestAPageKeepsItsWhiteSpaceButNoOtherControlCharacter(t *testing.T) {
	if got := string(Upright([]byte("a\x1bc\a\t\r\n"))); got != "a\uFFFDc\uFFFD\t\r\n" {
		t.Errorf("%q", got)
	}
}
