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
	quickFlink    = " -processes 1 -pairs 1 -warm 400000 -events 500000"
	quickDBSP     = " -n 20000 -short 10000 -rounds 1"
	quickGovernor = " -operator running -runs 1 -warm 1s -for 1s"
	fullCompany   = " -runs 3 -warm 1s -for 4s"
	quickCompany  = " -runs 1 -warm 500ms -for 1s"
)

// sections has the headline figures first. Each comparison has at least three pairs.
var sections = []section{
	{"fresh", 13, target("kafka"), "-section fresh -rounds 3",
		"-section fresh -rounds 1 -loads 1000,2000 -warm-up 1s -for 1s", "fresh.md", tables},
	{"flink", 11, target("flink"), queries + " -short 5000000 -processes 1 -pairs 3",
		"-query q5 -short 200000" + quickFlink, "", flinkDigest},
	{"kafka", 7, target("kafka"), "-rounds 3 -paced 15", "-rounds 1 -warm 2 -backlog 2 -paced 2", "", tables},
	{"sql", 5, target("sql"), "-format json", "-format json -query q2 -n 30000 -rounds 1 -warm 1", "",
		columns("query", "SQL / Go", "SQL / Flink")},
	{"dbsp", 3, target("dbsp"), "-section large", "-section large -query q4,load" + quickDBSP, "",
		columns("large steps", "CPU ÷ DBSP", "memory ÷ DBSP")},
	{"dbsp-more", 5, target("dbsp"), "-section changes,parsing,small", "-section parsing,small -query q4" + quickDBSP,
		"", tables},
	{"joins", 5, target("joins"), "-rounds 3", "-view lefts -n 60000 -orders 2 -rounds 1", "", tables},
	{"views", 2, target("views"), "-rounds 3", "-rounds 1 -scale 0.02", "views.md", tables},
	{"wait", 2, target("wait"), "-orders 1000000", "-orders 10000", "", tables},
	{"watch", 2, target("watch"), "-section fresh,crowd", "-section fresh -quick", "", tables},
	{"watch-list", 2, target("watch"), "-section list", "-section list -quick", "", tables},
	{"queues", 10, target("queues"), "-messages 100000", "-messages 1000 -benchtime 2x", "", queuesDigest},
	{"flights", 2, "make measure NAME=flights IN=%s", `"$IN"`, "examples/flights/data/flights-sample.csv.gz",
		"", tables},
	{"hand", 3, target("hand"), "-pairs 3", "-pairs 1 -scale 0.02", "hand.md",
		columns("query", "by hand", "Flyball", "ratio")},
	{"failover", 3, "make measure NAME=failover N=%s", "12", "3", "", tables},
	{"governor-company", 12, target("governor"), "-section company" + fullCompany,
		"-section neighbor,burst" + quickCompany, "digest.md", tables},
	{"governor-cluster", 5, target("governor"), "-section neighbor-nodes,savepoint-nodes,neighbor-kafka" + fullCompany,
		"-section neighbor-nodes,neighbor-kafka" + quickCompany, "digest.md", tables},
	{"governor", 5, target("governor"), "-section saturated -runs 3 -warm 2s -for 4s",
		"-section saturated" + quickGovernor, "governor.md", withoutMeans(governorDigest)},

	{"replica", 1, target("replica"), "-runs 3 -log 128 -syncs 300 -checkpoints 3",
		"-runs 1 -log 32 -syncs 10 -checkpoints 1 -state 1", "digest.md", tables},
	{"tune", 9, target("tune"), "-section live", "", "digest.md", tables},
	{"tune-simulated", 1, target("tune"), "-section simulated -seeds 100", "-section simulated -seeds 1",
		"digest.md", columns("method", "median of all runs", "time within 10 %")},
	{"balance", 4, target("balance"), "-section throughput -time 16s",
		"-section throughput -hotspot zipf -runs 1 -warmup 2s -time 2s", "digest.md", balanceDigest},
	{"transfer", 3, target("transfer"), "-judge.pairs 3 -judge 512", "-judge.pairs 1 -judge 16", "", transferDigest},
	{"spill", 4, target("spill"), "-section queries -only q18,q20", "-section queries -only q19 -quick",
		"digest.md", columns("query", "state, MiB", "÷ the same without a goal")},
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
