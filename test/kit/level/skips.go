package main

import (
	"os"
	"path"
	"slices"
	"strings"
)

// An excuse lets tests be skipped. Fields that are not set match all tests.
type excuse struct {
	Level   string // also covers the parts of the deep tier that are named Level-…
	Package string // its directory
	Test    string // a pattern of path.Match for the name of the test function
	Message string // a part of what the test logs
	NotRoot bool   // the excuse does not hold for root, who runs CI
	Why     string
}

// excuses has the skips that do not fail a level.
var excuses = []excuse{
	{Message: "make test runs this", Why: "long.Gate skips it only with -short, or in a build without tags"},
	{Message: "the deep tier runs this", Why: "its parts run each package that calls long.Only"},
	{Level: "race", Message: "the race detector crashes in virtual time",
		Why: "https://go.dev/issue/78156; the default level runs these tests"},
	{Level: "oldest", Message: "needs PostgreSQL", Why: "the gate runs these tests on the latest version"},

	{Package: "cluster/link", Test: "Fuzz*", Message: "not in the shortest form",
		Why: "such an input has no single encoding to compare with"},
	{Message: "connections never break", Why: "the contract has a part that does not apply to this network"},
	{Message: "the source is not replayable", Why: "the test kit has a part that does not apply to this source"},
	{Package: "dataflow/kafka", Test: "TestFailover", Message: "needs three brokers",
		Why: "it is run by hand; CONTRIBUTING.md has the command"},
	{Package: "dataflow/objects", Test: "TestWriteOnly", Message: "the server has one access key",
		Why: "the other store runs this test"},

	{Package: "dataflow/file", Message: "nothing is forbidden to root", Why: "permissions do not bind root"},
	{Package: "test/system/e2e", Test: "TestStateUnreadable", Message: "root may read all files",
		Why: "permissions do not bind root"},
	{Package: "test/system/e2e", Message: "only root may mount", NotRoot: true,
		Why: "full disks and power cuts need file systems of their own"},

	{Package: "actors/snapshot", Message: "the kernel does not support cachestat", Why: "it came with Linux 6.5"},
	{Package: "dataflow/file", Message: "the file system does not give inodes again",
		Why: "a test cannot choose the number of an inode"},
	{Package: "dataflow/transfer", Message: "pages of tmpfs are never clean", Why: "the manual names this limit"},

	{Package: "test/system/e2e", Test: "TestChaos", Why: "make stress NAME=chaos runs it"},
	{Package: "test/system/e2e", Test: "TestSpillMoves", Why: "make stress NAME=spill runs it"},
	{Package: "dataflow/http", Test: "TestShipper*", Why: "make stress NAME=shippers runs it"},
	{Package: "test/released", Test: "TestStore", Why: "it stores the state of a release"},
	{Package: "test/measure/balance", Test: "TestSurvey", Why: "make measure NAME=balance-virtual runs it"},
	{Package: "test/measure/bench", Test: "TestMemory", Why: "make measure NAME=memory runs it"},
	{Package: "test/measure/tune", Test: "TestLive", Why: "it is a measurement, which the flag -virtual starts"},
	{Package: "cluster/cmd/flyball-transfer", Test: "TestJudge",
		Why: "it is a measurement, which the flag -judge starts"},
}

// maySkip reports whether a test that has logged a string may be skipped in a level.
func maySkip(level string, t test, log string) bool {
	return slices.ContainsFunc(excuses, func(e excuse) bool { return e.covers(level, t, log, os.Geteuid() == 0) })
}

func (e excuse) covers(level string, t test, log string, root bool) bool {
	named, _ := path.Match(e.Test, t.top()) // a test checks the patterns
	family, _, _ := strings.Cut(level, "-")
	return (e.Level == "" || e.Level == family) && (e.Package == "" || e.Package == t.Package) &&
		(e.Test == "" || named) && strings.Contains(log, e.Message) && !(e.NotRoot && root)
}
