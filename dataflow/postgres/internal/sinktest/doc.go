// Package sinktest has the tests of the sinks and of lookups on a real server.
package sinktest
