//go:build system || servers

// Package released checks that a release keeps the promises of earlier ones.
//
// Its tests with the build tag system build programs that were written for an earlier release, compare the exported
// API, the command line and the HTTP routes with the lists in testdata, and resume flows and clusters from state that
// an earlier release stored. Those with the tag servers build an earlier release from the history, interrupt it while
// it works with a broker and an object store, and resume with today's build.
//
// README.md in this directory describes the files and how to add a release.
package released
