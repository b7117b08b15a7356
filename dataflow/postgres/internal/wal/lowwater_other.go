//go:build !linux

package wal

import "net"

func setLowWater(net.Conn, int) {}
