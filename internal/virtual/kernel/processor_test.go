//go:build linux

package kernel

import (
	"testing"
	"time"
)

func TestALimitDelaysTheSameFewBlocksWhileItLasts(t *testing.T) {
	const blocks = 3200
	first := &starvation{seed: 1, longest: time.Second}
	second := &starvation{seed: 2, longest: time.Second}
	var unlimited *starvation
	delayed, shared := 0, 0
	for block := range blocks {
		d := first.delayOf(block)
		if d != first.delayOf(block) || d > time.Second || unlimited.delayOf(block) != 0 {
			t.Fatalf("block %d takes %s", block, d)
		}
		if d > 0 {
			delayed++
		}
		if d > 0 && second.delayOf(block) > 0 {
			shared++
		}
	}
	if delayed < 70 || delayed > 130 || shared > 15 {
		t.Errorf("%d of %d blocks take time, and %d of them under another limit too", delayed, blocks, shared)
	}
}
