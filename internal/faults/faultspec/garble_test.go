package faultspec

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestRarePacketsAreGarbledAmongFrequentOnes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var g Garbler
	hit := make(map[int]int)
	for i := range 2000 {
		size := 20
		if i%100 == 0 {
			size = 5000
		}
		packet := make([]byte, size)
		if g.Garble(random, 0, packet) {
			t.Fatal("a packet was garbled without a share")
		}
		garbled := g.Garble(random, 0.001, packet)
		if garbled == bytes.Equal(packet, make([]byte, size)) {
			t.Fatalf("reported %t for %v", garbled, packet)
		}
		if garbled {
			hit[size]++
		}
	}
	if hit[5000] == 0 || hit[20] > 30 {
		t.Errorf("hits by size: %v", hit)
	}
}
