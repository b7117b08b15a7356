// Package port reserves addresses for the servers that tests start.
//
// To listen at port 0 and close the listener is not enough. The kernel may hand out the port again, and a child that
// another test has forked keeps the listener open until its exec.
package port

import (
	"fmt"
	"testing"
)

// Reserve returns an address on 127.0.0.1 at which nothing listens. On Linux, the kernel gives its TCP port to nobody
// else during the test, also while the server is stopped.
func Reserve(t testing.TB) string {
	t.Helper()
	return fmt.Sprint("127.0.0.1:", Number(t))
}

// Several reserves n addresses.
func Several(t testing.TB, n int) (addresses []string) {
	t.Helper()
	for range n {
		addresses = append(addresses, Reserve(t))
	}
	return addresses
}

// Number is like [Reserve], but returns only the port.
func Number(t testing.TB) int {
	t.Helper()
	n, err := reserve(t)
	if err != nil {
		t.Fatalf("reserve a port: %v", err)
	}
	return n
}
