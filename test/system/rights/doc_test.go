//go:build system

// Package rights tests what the clients of a port may see and do, with a program that runs alone and with two nodes.
//
// Each runs a flow that has a mark in its keys, its flags, its splits, its log, its waits and the error of its first
// attempt. The tests ask every route and every method of the node API with each kind of credentials. They want the
// marks for the full token, and none for the token of -view-token.
//
//	go test -tags system ./test/system/rights
package rights
