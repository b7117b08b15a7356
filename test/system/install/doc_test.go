// Package install tests that Flyball can be installed without a clone, in each way that docs/start/install.md names.
//
// TestInstall needs servers and the build tag servers; make deep NAME=install runs it. It commits the working tree to a
// scratch repository and runs test/kit/pin there, so the checkout's own pins may be out of date. A local git URL stands
// in for the public repository, so the public module proxy and checksum database are not tested.
//
// TestPinsAreAncestors is a quick test. It finds pins that a rebase has cut off, which no user could download.
package install
