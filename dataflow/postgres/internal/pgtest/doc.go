// Package pgtest connects the tests of the connector to real servers.
package pgtest
