//go:build !amd64 || purego

package plaintext

// findByVectors searches nothing on CPUs for which there is no assembly code.
func (*stopMemory) findByVectors([]byte, byte, byte) (n, searched int) { return 0, 0 }
