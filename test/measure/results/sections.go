package main

import "fmt"

// A section is a measurement with a part of the page.
type section struct {
	name        string
	minutes     int    // expected on two free cores
	command     string // for the shell; %s is full or quick
	full, quick string // quick is empty if there is no short form
	report      string // file that the command writes to its -out; empty if it prints its results
	digest      func(report string) string
}

func target(name string) string { return "make measure NAME=" + name + " FLAGS='%s'" }

const (
	queries       = "-query q0,q5,q8,q9,q18,q19,q20"
	places        = "-section spilled,nodes-spilled"
	quickFlink    = " -processes 1 -pairs 1 -warm 400000 -events 500000"
	quickGovernor = " -operator running -runs 1 -warm 1s -for 1s"
)

// sections has the headline figures first, each with at least five pairs.
var sections = []section{
	{"flink", 24, target("flink"), queries + " -short 5000000", "-query q5 -short 200000" + quickFlink,
		"", flinkDigest},
	{"kafka", 13, target("kafka"), "-rounds 5", "-rounds 1 -warm 2 -backlog 2 -paced 2", "", tables},
	{"flights", 2, "make measure NAME=flights IN=%s", `"$IN"`, "examples/flights/data/flights-sample.csv.gz",
		"", tables},
	{"hand", 3, target("hand"), "-pairs 5", "-pairs 1 -scale 0.02", "hand.md", tables},
	{"failover", 4, "make measure NAME=failover N=%s", "20", "3", "", tables},
	{"governor-due", 30, target("governor"), "-section due -runs 5 -warm 1500ms -for 3s",
		"-section due -quick" + quickGovernor, "governor.md", tables},
	{"hop", 1, target("governor"), "-section hop -operator running -runs 5 -warm 1s -for 3s",
		"-section hop" + quickGovernor, "governor.md", tables},
	{"governor", 11, target("governor"), "-section saturated -runs 5 -warm 3s -for 6s",
		"-section saturated" + quickGovernor, "governor.md", governorDigest},

	{"governor-nodes", 5, target("governor"), "-section nodes -runs 5 -warm 1500ms -for 2s",
		"-section nodes" + quickGovernor, "governor.md", governorDigest},
	{"governor-places", 7, target("governor"), places + " -runs 2 -warm 2s -for 4s", places + quickGovernor,
		"governor.md", governorDigest},
	{"flink-verbs", 4, target("flink"), "-query asof,within,pattern -processes 1 -pairs 3 -events 2000000",
		"-query within" + quickFlink, "", tables},
	{"bench", 6, "go test -C test/measure ./bench -run xxx -benchtime 1x -bench '%s'",
		"Plane|Checkpoints|Snapshot|Link", "Link/tls", "", benchDigest},
	{"state", 4, "go test ./dataflow/state -run xxx -benchtime 1x -bench Memory -count 3 -keys %s",
		"10000000", "100000", "", stateDigest},
	{"spatial", 1, "go test -C test/measure ./spatial -v -run xxx -bench . -benchtime %s", "3x", "1x",
		"", spatialDigest},
	{"compile", 2, "go run -C test/measure ./compile %s", "-program 'tutorial|joins|tables'",
		"-runs 1 -base HEAD -program tutorial", "", tables},
	{"replica", 1, target("replica"), "-runs 3 -log 128 -syncs 300 -checkpoints 3",
		"-runs 1 -log 32 -syncs 10 -checkpoints 1 -state 1", "digest.md", tables},
	{"tune", 9, target("tune"), "-section live", "", "digest.md", tables},
	{"tune-simulated", 1, target("tune"), "-section simulated -seeds 100", "-section simulated -seeds 1",
		"digest.md", tables},
	{"balance", 8, target("balance"), "-section throughput,latency -time 16s",
		"-section throughput,latency -hotspot zipf -runs 1 -warmup 2s -time 2s", "digest.md", tables},
	{"transfer", 5, target("transfer"), "-judge.pairs 3", "-judge.pairs 1 -judge 16", "", transferDigest},
	{"spill", 20, target("spill"), "-section queries,flink,tables", "-section queries,tables -only q19,zipf -quick",
		"digest.md", tables},
	{"tiers", 4, target("tiers"), "-size 1000", "-size 20", "tiers.md", tables},
}

func findSection(name string) (section, error) {
	var names []string
	for _, s := range sections {
		if s.name == name {
			return s, nil
		}
		names = append(names, s.name)
	}
	return section{}, fmt.Errorf("%q is not among %v", name, names)
}
