// Package long keeps the levels of tests short. A test that takes minutes runs only with the flag -long, and other
// tests run more cases with it.
//
//	func TestSoak(t *testing.T) {
//		long.Only(t)
//		for range long.Cases(5, 15, 50) { … }
//	}
//
// `make stress NAME=long` runs all packages whose tests import this one with the flag.
package long
