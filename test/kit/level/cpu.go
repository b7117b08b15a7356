package main

import (
	"fmt"
	"strings"
)

// timing is the flag with which go test lets the shell report the CPU time of each test binary and its children.
const timing = `-exec=bash -c 'TIMEFORMAT="CPU time: %U %S"; time "$@"' -`

// cpuSecondsIn returns the time in a line of that report.
func cpuSecondsIn(line string) (seconds float64, ok bool) {
	times, ok := strings.CutPrefix(line, "CPU time: ")
	if !ok {
		return 0, false
	}
	var user, system float64
	_, err := fmt.Sscan(strings.ReplaceAll(times, ",", "."), &user, &system) // the shell follows the locale
	return user + system, err == nil
}

const (
	// maxShare limits the part of the gate's tests that one package may take in one level. Unlike a number of minutes,
	// a share of the CPU time is the same on fast and on busy machines.
	maxShare = 0.2
	// minPackages is the number of packages below which shares mean nothing.
	minPackages = 50
)

// overBudget returns a problem for each package that takes more than its share.
func (r *result) overBudget() (problems []string) {
	var total float64
	for _, p := range r.Packages {
		total += p.CPUSeconds
	}
	for _, p := range r.Packages {
		if len(r.Packages) >= minPackages && p.CPUSeconds > maxShare*total {
			problems = append(problems, fmt.Sprintf("%s: %s takes %.0f %% of the CPU time of all tests, and may take "+
				"%.0f %%; move cases to the deep tier with test/kit/long",
				p.Level, p.Package, 100*p.CPUSeconds/total, 100*maxShare))
		}
	}
	return problems
}
