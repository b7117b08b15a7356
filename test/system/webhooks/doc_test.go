//go:build system

// Package webhooks tests a flow that takes webhooks and posts them on, while its processes are killed and its nodes
// lose their disks.
package webhooks
