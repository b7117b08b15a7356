package main

import (
	"maps"
	"slices"
)

// deepTests has the tests of test/INVARIANTS.md that the gate does not run, each with the part of the deep tier that
// does. A part is a level of that name.
var deepTests = map[string]string{
	"cluster/node.TestDrainBehindSlowCalls":          "long-node",
	"cluster/node.TestHistorySurvivesItsLeader":      "long-node",
	"cluster/node.TestJobsMoveToIdleNode":            "long-node",
	"cluster/node.TestNodeIsLostInTransfer":          "long-node",
	"cluster/node.TestNodesReserveTheirParts":        "long-node",
	"cluster/node.TestRollingBuild":                  "long-node",
	"cluster/node.TestSpareNodeReturns":              "long-node",
	"dataflow/postgres.TestOtherServers":             "long-connectors",
	"dataflow/postgres.TestRestoredVolume":           "long-connectors",
	"dataflow/postgres/internal/judge.TestPgbench":   "long-connectors",
	"dataflow/postgres/internal/month.TestMonth":     "long-connectors",
	"dataflow/postgres/internal/sinktest.TestBackup": "long-connectors",
	"test/failover.TestPatroni":                      "patroni",
	"test/released.TestUpgrade":                      "upgrade",
	"test/system/e2e.TestMoves":                      "long-system",
	"test/system/e2e.TestSpillFailedReads":           "long-system",
	"test/system/e2e.TestWide":                       "long-system",
	"test/system/kubernetes.TestReplay":              "kubernetes",

	"cluster/cmd/flyball-sql.TestKeepFollowsLateNames": "keep",
	"cluster/cmd/flyball-sql.TestKeepLosesSchema":      "keep",
	"cluster/cmd/flyball-sql.TestKeepSuspendsOneView":  "keep",

	"dataflow/postgres/internal/truth.TestLargeResultIsOneTransaction":        "long-connectors",
	"dataflow/postgres/internal/truth.TestPublishedTablesAreTrueOnThreeNodes": "long-connectors",
}

// requireDeepTests adds a problem for each test that the gate leaves to this level, unless it has passed.
func (r *result) requireDeepTests() {
	proven := map[string]bool{}
	r.addProven(proven)
	for _, name := range slices.Sorted(maps.Keys(deepTests)) {
		if deepTests[name] == r.Level && !proven[name] {
			r.problem("%s has not passed, and test/kit/level/deep.go leaves it to this part", name)
		}
	}
}
