//go:build !purego

package plaintext

import "golang.org/x/sys/cpu"

var hasVectors = cpu.X86.HasAVX2 && cpu.X86.HasBMI1 && cpu.X86.HasPOPCNT

// findByVectors finds the stops at the beginning of a block. It returns their number, and the bytes searched.
func (m *stopMemory) findByVectors(text []byte, a, b byte) (n, searched int) {
	searched = min(len(text), len(m)) &^ 63
	if !hasVectors || searched == 0 {
		return 0, 0
	}
	return findStopsAVX2(m, &text[0], searched, a, b), searched
}

// findStopsAVX2 returns the number of stops in size bytes, a positive multiple of 64. It may overwrite all of m[:size].
//
//go:noescape
func findStopsAVX2(m *stopMemory, text *byte, size int, a, b byte) int
