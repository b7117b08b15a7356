// Package emulated runs the examples on arm64 under qemu-user, and compares their output with that on this machine,
// which the examples' own tests compare with oracles.
//
//	make deep NAME=arm64
//
// An emulator shows other code and other rounding, but not Arm's weaker order of memory accesses.
package emulated
