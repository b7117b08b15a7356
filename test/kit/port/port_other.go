//go:build !linux

package port

import (
	"net"
	"testing"
)

// reserve returns a port that was free a moment ago. Here a bound socket would keep the server out, too.
func reserve(testing.TB) (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	return l.Addr().(*net.TCPAddr).Port, l.Close()
}
