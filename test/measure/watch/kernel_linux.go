package main

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// shrinkBuffers gives a new socket a small receive buffer and small segments. With the segments of loopback, the
// server's send buffer would take megabytes, which are minutes of changes.
func shrinkBuffers(_, _ string, c syscall.RawConn) (err error) {
	controlErr := c.Control(func(fd uintptr) {
		err = errors.Join(unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, stalledBytes),
			unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, 1000))
	})
	return errors.Join(err, controlErr)
}
