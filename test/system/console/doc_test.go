//go:build system

// Package console tests the console in headless Chromium, on flows that run in processes of their own. The tests are in
// cluster/console/web/tests; the Go test builds the programs and runs them. They need Node, the tools that make console
// installs, and chromium in PATH or the path of a browser in CHROMIUM.
//
//	go test -tags system ./test/system/console -long
//	go test -tags system ./test/system/console -v -only timeline
//	go test -tags system ./test/system/console -pictures
//
// The last command makes the pictures of the manual instead.
package console
