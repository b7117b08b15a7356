# Flyball's named actions. `make` or `make help` lists them.
SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DELETE_ON_ERROR:
MAKEFLAGS += --no-builtin-rules --no-print-directory --warn-undefined-variables
.DEFAULT_GOAL := help

# CONNECTORS are the modules whose tests use servers, the slowest first. Enter a new connector here and in go.work.
CONNECTORS := dataflow/kafka dataflow/postgres dataflow/objects cluster/cmd/flyball-transfer examples/orders \
	dataflow/parquet test/lake examples/regions examples/service dataflow/registry dataflow/aws test/queues \
	dataflow/brokers dataflow/nats test/databases examples/sensors test/failover

# SQL are more such modules. Their tests start hundreds of flows, so only `make stress NAME=sql` has the race detector.
SQL := dataflow/sql cluster/cmd/flyball-sql

# MODULES are the directories of all Go modules. The console's sources have a go.mod only to stay out of the root's.
MODULES = $(patsubst %/go.mod,%,$(shell find . \( -name testdata -o -name web -o -name out \) -prune -o -name go.mod -print))

# importers lists the packages $(3) in whose field $(1) go list has an import that matches $(2).
importers = $(shell go list -e -tags system -f '{{.ImportPath}} {{range $(1)}}{{.}} {{end}}' $(3) | awk '/$(2) / { print $$1 }')

# packages expands patterns to directories, such as ./actors/host.
packages = $(patsubst github.com/flyball-stream/flyball/%,./%,$(shell go list -e -find -tags system,servers $(1)))

# RACED are the packages that `race` tests: those of the engine in which goroutines share the most memory. The deep
# tier has the others.
RACED := ./actors ./actors/host ./actors/internal/task ./actors/snapshot ./cluster/link ./cluster/replica \
	./cluster/internal/control ./cluster/internal/member

# UNRACED are their tests that take longest under the detector.
UNRACED := SplitsAreReadTogether SplitsAreReadTogetherAfterFailures RestoreRefusesOrphans HeldBack \
	SourceHearsOfCheckpoints MicroBatchesTellWhatTheySaved SplitHotKeysResumes AllSplitsAreRead Replica Fetch Retain \
	CollectAgainstModel ManySegments SendQueue Resets AnyDamage Rejoin OwnerEnds LatestIsACut AssignScattersKeys \
	LongSegments PageCacheStaysSmall CollectUnreadableManifest NumbersAfterLoss CutOffAnywhere Damage Faults FetchFaults \
	CollectAfterCrash DamageWhileRunning WipedDisk Minority

# RACED_NODE are the tests of cluster/node that `race` runs. Under the detector they wait in real time.
RACED_NODE := JobLife Rescale Drain NodeRestarts LeaderChanges StateOutlivesDisks CloseDuringSubmission \
	NothingOutlivesClose ManyRequestsAtOnce StreamThroughAnotherNode InspectThroughAnyNode Failure

# tests returns the pattern of -run for some tests, which are named without the prefix Test.
tests = ^Test($(shell echo $(1) | tr ' ' '|'))$$

# UNSHARED packages start no goroutine, so `race` checks only their pointers.
UNSHARED := ./dataflow/state/...

# long lists those of the packages $(1) whose tests run more cases with the flag -long.
long = $(sort $(foreach field,.TestImports .XTestImports,$(call importers,$(field),test\/kit\/long,$(1))))

# Tools are run at these versions and stay out of go.mod.
STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
ACTIONLINT := github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
GOVULNCHECK := golang.org/x/vuln/cmd/govulncheck@v1.11.0
BENCHSTAT := golang.org/x/perf/cmd/benchstat@v0.0.0-20260929162123-406019bb8b68

# WEB has the sources of the console. Npm writes WEB_TOOLS when it has installed their tools.
WEB := cluster/console/web
WEB_TOOLS := $(WEB)/node_modules/.package-lock.json
BUF := $(WEB)/node_modules/.bin/buf

# The command line may set the following variables.

# NAME selects what `deep`, `stress` and `measure` run. The last two pass FLAGS on to it.
NAME :=
FLAGS :=
# BASE is the branch or commit with which `check` and `deep` compare the working tree.
BASE := origin/main
# N is the number of faults or seeds of `stress`, SEED the first seed, and TIME a duration. Each NAME has its defaults.
N :=
SEED := 1
TIME :=
# IN is the full file of flights.
IN :=
# OLD is an earlier out/bench.txt to compare with.
OLD :=
# SERVERS is the directory in which servers are installed.
SERVERS ?= $(HOME)/.cache/flyball/servers
# VERSION is the number of a release, such as v0.7.0.
VERSION :=
# RECORD is a file to which each level appends its result.
RECORD :=

# All checks build in one environment, so that daily work and the gate share the build cache.
#
#   -tags=invariants   every test checks the engine's invariants
#   -trimpath          checkouts share compiled packages
#   -buildvcs=false    a checkout that belongs to another user cannot be stamped
#   -dwarf=false       saves a sixth of the compiler's time
#   -toolexec          the compiler collects less garbage; tests must not get GOGC
#   -vet=off           lint runs vet
#   CGO_ENABLED=0      as in the Dockerfile; only the race detector gets cgo
CHECK_FLAGS := $(shell go env GOFLAGS) -tags=invariants -trimpath -buildvcs=false -gcflags=all=-dwarf=false \
	'-toolexec=env GOGC=400' -vet=off -timeout=20m
CHECKS := env check lint test race system connectors deep stress release
$(CHECKS) deep/% stress/%: export GOFLAGS := $(CHECK_FLAGS)
$(CHECKS) deep/% stress/%: export CGO_ENABLED := 0

# Programs and measurements check no invariants, even in a shell that has the variables of `make env`.
build measure: export GOFLAGS := $(shell go env GOFLAGS) -tags=

# list prints the targets that match a pattern with their comments.
list = awk -F ':.*\#\# ' '/^$(1)[a-z-]+:.*\#\# / { sub(/.*\//, "", $$1); printf "%-16s %s\n", $$1, $$2 }' Makefile

.PHONY: help build $(CHECKS) vuln generate console leaderboard servers measure pin data

help: ## List the targets
	@$(call list,)

build: ## Compile every package, and the commands into bin/
	@mkdir -p bin
	go build work
	go list -f '{{if eq .Name "main"}}{{.ImportPath}}{{end}}' ./... | xargs go build -o bin/
	go build -C test/measure -o "$(CURDIR)/bin/measure/" ./...

env: ## Print the environment of the checks; after eval "$(make -s env)", go test shares their build cache
	@for name in GOFLAGS CGO_ENABLED; do printf 'export %s=%q\n' $$name "$${!name}"; done

check: ## Check one change in a few minutes: format, vet and tests of the packages that differ from BASE, and the house rules
	@test/kit/check "$(BASE)" "$(SERVERS)"

# The levels of the gate, in the order of .ci/run. `go doc ./test/kit/level` explains the commands.

LEVEL = go run ./test/kit/level -record "$(RECORD)"
WITH_SERVERS = test/servers/with.sh "$(SERVERS)"
# The cache of results does not know of programs that tests build, nor of servers.
TEST := -count=1 -parallel 4
# When the address of a server changes, hashicorp/raft reads its unchanged ID without the lock, so that package is left
# out. By default a process waits a second at its end.
RACE := -race -gcflags=github.com/hashicorp/raft=-race=false
export GORACE ?= atexit_sleep_ms=0

lint: $(WEB_TOOLS) ## Check format, the house rules, links, schemas, workflows, web pages, modules, vet and staticcheck
	STATICCHECK=$(STATICCHECK) BUF=$(BUF) ACTIONLINT=$(ACTIONLINT) test/kit/lint $(MODULES)

test: ## Run go test ./... with checked invariants and more cases
	$(LEVEL) test 'go test ./...'

race: ## Run short tests of the engine under the race detector; needs gcc
	$(LEVEL) race 'go test $(RACE) -short -run . -skip $(call tests,$(UNRACED)) $(RACED)' \
		then 'go test $(RACE) -short -run $(call tests,$(RACED_NODE)) ./cluster/node' \
		'go test -gcflags=./dataflow/...=-d=checkptr -short -skip ^TestMemoryOf $(UNSHARED)'

system: $(WEB_TOOLS) ## Run the tests of the language and examples, and those with processes, kills, disk errors and a power cut; needs strace, Chromium, nginx, and root for some
	$(LEVEL) system \
		'go test -tags system $(TEST) ./test/system/e2e ./test/released ./...' \
		'go test -C test/draw/lake $(TEST) .'

connectors: ## Test the connectors and SQL on real servers; needs Java, Maven, micromamba, Python, PgBouncer and MariaDB
	@$(WITH_SERVERS) $(LEVEL) -p 2 connectors \
		$(foreach m,$(CONNECTORS) $(SQL),'go test -C $m $(TEST) ./...') \
		'go test -tags servers $(TEST) $(filter-out $(BUILDS_RELEASES),$(call packages,./...))'

include test/deep.mk

deep: ## Run a part of the deep tier: NAME=upgrade, NAME=changed [BASE=origin/main] or NAME=all; without NAME, list the parts
	@$(DEEP) -base "$(BASE)" $(if $(NAME),run $(NAME),list)

vuln: ## Look for known vulnerabilities in the code that users get; asks vuln.go.dev
	GOBIN="$(CURDIR)/bin/tools" go install $(GOVULNCHECK)
	for m in $(filter-out ./test/%,$(MODULES)); do bin/tools/govulncheck -C $$m $(FLAGS) ./...; done

generate: $(WEB_TOOLS) ## Regenerate Go from the schemas in proto/; needs Node 26
	$(BUF) generate --template proto/buf.gen.yaml

console: $(WEB_TOOLS) ## Format the sources of the console, and build cluster/console/dist from them; needs Node 26
	npm --prefix $(WEB) run -s format
	npm --prefix $(WEB) run -s build

leaderboard: $(WEB_TOOLS) ## Format the page of examples/leaderboard, and build its JavaScript; needs Node 26
	test/kit/leaderboard build

$(WEB_TOOLS): $(WEB)/package-lock.json
	npm --prefix $(WEB) ci --loglevel error

servers: ## Start the servers that tests of connectors and examples use, on loopback; needs Java, Maven and micromamba
	@brokers=$$(test/servers/kafka.sh start "$(SERVERS)/kafka"); echo "export KAFKA_BROKERS=$$brokers"
	@stores=$$(test/servers/objects.sh start "$(SERVERS)/objects"); echo "export OBJECT_STORES='$$stores'"
	@brokers=$$(test/servers/brokers.sh start "$(SERVERS)/brokers"); echo "export BROKERS='$$brokers'"
	@python=$$(test/servers/pyarrow.sh "$(SERVERS)/pyarrow"); echo "export PYARROW_PYTHON=$$python"
	@python=$$(test/servers/webhooks.sh "$(SERVERS)/webhooks"); echo "export WEBHOOKS_PYTHON=$$python"
	@url=$$(test/servers/postgres.sh start "$(SERVERS)/postgres"); echo "export POSTGRES_URL=$$url"
	@programs=$$(test/servers/postgres.sh programs "$(SERVERS)/postgres"); echo "export POSTGRES_PROGRAMS=$$programs"

stress: ## Search for rare faults: NAME=crash [N=500 SEED=1]; without NAME, list the searches
measure: ## Measure speed or memory: NAME=flink [FLAGS=-quick]; without NAME, list the measurements
stress measure:
	@if [[ -z "$(NAME)" ]]; then $(call list,$@\/); \
	elif ! $(call list,$@\/) | cut -d ' ' -f 1 | grep -Fx -e "$(NAME)" >/dev/null; then \
		echo "make $@: unknown NAME \"$(NAME)\"; make $@ lists the names" >&2; exit 2; fi
	@$(if $(NAME),$(MAKE) $@/$(NAME))

pin: ## Commit the versions at which the modules require each other, so that they install from this branch
	test/kit/pin

release: ## Make the release VERSION=v0.7.0 once the deep tier has passed: date the changelog, pin the modules to it, and tag them
	@[[ -n "$(VERSION)" ]] || { echo "set VERSION to the number of the release, such as v0.7.0" >&2; exit 2; }
	@test/kit/pin -n "$(VERSION)"
	@$(DEEP) verify
	test/kit/pin "$(VERSION)"

data: ## Recut the sample of flights from IN=flights-3m.csv.gz
	@$(NEEDS_IN)
	go run ./test/kit/sample -in "$(IN)" -out examples/flights/data/flights-sample.csv.gz

NEEDS_IN = [[ -n "$(IN)" ]] || { echo "set IN to the path of the full file of flights" >&2; exit 2; }

# Searches for rare faults. They check invariants, which measurements do not.

TAGS := system
stress/%: TAGS := system,invariants
SEARCH = go test -tags $(TAGS) -count=1 -timeout 0
E2E = $(SEARCH) -v ./test/system/e2e -seed=$(SEED)
SERVICE = programs=$$(test/servers/postgres.sh programs "$(SERVERS)/postgres"); \
	POSTGRES_PROGRAMS="$$programs" go test -C examples/service -count=1 -timeout 0 .
MANY = $(or $(N),500)

stress/crash: ## Kill a running flow N (500) times and compare its output with the oracle
	$(E2E) -run 'TestCrash$$' -trials=$(MANY) -spread=3 $(FLAGS)

stress/replicas: ## Take three replicas of examples/service through 50 deploys, kills and outages; needs micromamba
	$(SERVICE) -tags $(TAGS) -v -long -seed=$(SEED) $(FLAGS)

stress/endure: ## Kill a running flow again and again for TIME (10m)
	$(E2E) -run 'TestCrash$$' -crash.time=$(or $(TIME),10m) $(FLAGS)

stress/faults: ## Let N (500) system calls of a flow fail, one in each trial; needs strace
	$(SEARCH) ./actors/snapshot -run 'TestFaults$$' -faults.all
	$(E2E) -run 'TestDiskErrors$$' -trials=$(MANY) $(FLAGS)

stress/powercut: ## Cut the power of a flow N (500) times and resume from its disk; needs root and loop devices
	$(E2E) -run 'TestPowerCut$$' -trials=$(MANY) $(FLAGS)

stress/nodes: ## Kill, stop, wipe and cut off nodes of a cluster N (500) times while jobs run
	$(E2E) -run 'TestCluster$$' -trials=$(MANY) $(FLAGS)

stress/chaos: ## Cause N (500) faults of all kinds on five nodes, with certificates if FLAGS=-chaos.tls; needs root
	$(E2E) -run 'TestChaos$$' -trials=$(MANY) -chaos $(FLAGS)

stress/moves: ## Rescale, balance, drain and join N (200) times, with faults in every phase
	$(E2E) -run 'TestMoves$$' -long -trials=$(or $(N),200) $(FLAGS)

stress/spill: ## With state on disk: N (50) kills, two failed reads and a move for every five, and a full disk
	$(E2E) -run 'TestSpill' -long -trials=$(or $(N),50) $(FLAGS)

stress/bucket: ## On real stores and Kafka, kill a process N (30) times and a cluster 5 times, each with all disks deleted
	$(WITH_SERVERS) go test -C examples/orders -count=1 -timeout 0 -v -run TestBucket . -long \
		-kills=$(or $(N),30) -cluster-kills=5 -outage=$(or $(TIME),1m) -seed=$(SEED) $(FLAGS)

stress/postgres: ## Copy pgbench through N (100) kills, moves, restarts and promotions, and a transaction of 10 M rows
	go test -C dataflow/postgres -count=1 -timeout 0 -v -parallel 1 -run 'TestPgbench|TestLargeTransaction' \
		./internal/judge -long -faults=$(or $(N),100) -seed=$(SEED) -rows=10000000 $(FLAGS)

stress/migrations: ## Put twenty kept views through N (500) drawn migrations and deploys under writes
	$(WITH_SERVERS) go test -C cluster/cmd/flyball-sql -count=1 -timeout 0 -v -run TestKeepDrawnMigrations . \
		-migrations=$(or $(N),500) -migration-seed=$(SEED) $(FLAGS)

stress/failover: ## Put keep, examples/service and other flows through N (60) drawn failovers of PostgreSQL; needs PgBouncer
	programs=$$(test/servers/postgres.sh programs "$(SERVERS)/postgres"); POSTGRES_PROGRAMS="$$programs" \
		go test -C test/failover -count=1 -timeout 0 -v -parallel 4 -run TestSeeds . \
		-seeds=$(or $(N),60) -from=$(SEED) $(FLAGS)

stress/month: ## Play N (1) months of migrations, releases and accidents on PostgreSQL, with their days in drawn order
	go test -C dataflow/postgres -count=1 -timeout 0 -v -parallel 2 ./internal/month -long \
		-months=$(or $(N),1) -seed=$(SEED) -orders=300000 -kills=3 $(FLAGS)

stress/postgres-sink: ## Write two tables through N (500) faults, and wait for a server that is away for TIME (5m)
	go test -C dataflow/postgres -count=1 -timeout 0 -v -run 'TestTransfers|TestServerAway' ./internal/sinktest \
		-faults=$(MANY) -outage=$(or $(TIME),5m) $(FLAGS)

stress/sql: ## Compare N (100) drawn runs of 20 queries with PostgreSQL, and move money 10 million times; needs POSTGRES_URL
	CGO_ENABLED=1 go test -C dataflow/sql $(RACE) -count=1 -timeout 0 ./...
	go test -C dataflow/sql -count=1 -timeout 0 -v -run 'TestDrawn|TestTime|TestInternalConsistency' . \
		-seeds=$(or $(N),100) -from=$(SEED) -transfers=10000000 $(FLAGS)

stress/consistency: ## Move money between accounts through N (500) kills, and look for a total other than 0
	$(SEARCH) -v ./test/system/consistency -trials=$(MANY) -seed=$(SEED) -spread=3 $(FLAGS)

stress/webhooks: ## Take webhooks and post them on, through N (50) kills and three lost disks of a cluster
	$(SEARCH) -v ./test/system/webhooks -kills=$(or $(N),50) -disks=3 -seed=$(SEED) $(FLAGS)

stress/shippers: ## Let the OpenTelemetry collector's exporter and Prometheus send to the HTTP source; needs micromamba
	SHIPPERS=$$(test/servers/shippers.sh "$(SERVERS)/shippers") \
		go test -tags servers,invariants -count=$(or $(N),1) -v ./dataflow/http -run TestShipper $(FLAGS)

stress/draw: ## Play N (5000) drawn runs in virtual time, a fifth as many each with changes and with watchers, and a tenth each with slow savepoints and the sinks of other modules
	$(SEARCH) ./test/draw -run TestRuns -seeds=$(or $(N),5000) -from=$(SEED) $(FLAGS)
	$(SEARCH) ./test/draw -run TestSavepointsAmidCommits -seeds=$$(($(or $(N),5000) / 10)) -from=$(SEED) $(FLAGS)
	$(SEARCH) ./test/draw -run TestChanges -seeds=$$(($(or $(N),5000) / 5)) -from=$(SEED) $(FLAGS)
	$(SEARCH) ./test/draw -run TestWatchedRuns -seeds=$$(($(or $(N),5000) / 5)) -from=$(SEED) $(FLAGS)
	go test -C test/draw/lake -count=1 -timeout 0 . -run TestRuns -seeds=$$(($(or $(N),5000) / 10)) -from=$(SEED) $(FLAGS)

stress/stack: ## Run whole nodes under faults in virtual time, with N (500) seeds, and a fifth as many with watchers
	$(SEARCH) ./test/system/stack -v -run 'TestSeeds$$' -seeds=$(MANY) -from=$(SEED) $(FLAGS)
	$(SEARCH) ./test/system/stack -run TestWatchedStories -seeds=$$(($(MANY) / 5)) -from=$(SEED) $(FLAGS)

ENGINE := ./actors/...,./dataflow/state,./cluster/node,./cluster/link,./cluster/replica
ENGINE := $(ENGINE),./cluster/internal/control,./cluster/internal/place,./cluster/internal/stores

stress/coverage: ## List the functions of the engine that N (100) seeds of test/draw and test/system/stack never run
	profile=$$(mktemp) && trap 'rm $$profile' EXIT && \
		$(SEARCH) -coverpkg $(ENGINE) -coverprofile $$profile ./test/draw ./test/system/stack \
		-run 'TestRuns|TestChanges|TestSeeds$$' -seeds=$(or $(N),100) -from=$(SEED) $(FLAGS); status=$$?; \
		go tool cover -func $$profile | awk '$$3 == "0.0%" || $$1 == "total:"'; exit $$status

stress/planted: ## Show for each planted bug of test/draw and test/system/stack the first of N (100) seeds that finds it
	$(SEARCH) ./test/draw -v -run 'TestRuns|TestChanges|TestWatchedRuns' -planted -seeds=$(or $(N),100) \
		-from=$(SEED) $(FLAGS)
	$(SEARCH) ./test/system/stack -v -run 'TestSeeds$$' -planted -seeds=$(or $(N),100) -from=$(SEED) \
		-replays=$(or $(REPLAYS),10) $(FLAGS)

stress/switches: ## Move key groups, splits and tasks through all kinds of steps and faults, with N (500) seeds
	$(SEARCH) ./actors -run 'TestMovesKeepResults|TestMovesWithFaults' -move-seeds=$(MANY) $(FLAGS)

stress/leaders: ## Change the leader of a cluster N (40) times while a job runs
	$(SEARCH) -v ./cluster/node -run 'TestLeaderChanges$$' -leaders=$(or $(N),40) $(FLAGS)

stress/long: ## Run all cases of the tests that run only some by default
	$(SEARCH) $(call long,./...) -long $(FLAGS)

stress/fuzz: ## Fuzz every target for TIME (5s)
	@grep -rHo --include='*_test.go' --exclude-dir=testdata '^func Fuzz[A-Za-z0-9_]*' . | sort -u \
	| while IFS=: read -r file decl; do \
		target=$${decl#func }; echo "== $$target in $${file%/*}"; \
		go test -C "$${file%/*}" -run '^$$' -fuzz "^$$target\$$" -fuzztime $(or $(TIME),5s) $(FLAGS) </dev/null; \
	done

# Measurements. FLAGS=-help lists the flags of those that are programs.

# program builds a program of test/measure and runs it here, where it finds its data.
program = go build -C test/measure -o "$(CURDIR)/bin/measure/" ./$(1) && bin/measure/$(1)

# BROKER starts Kafka for the rest of a command line. It leaves the broker of `make servers` alone.
BROKER = trap 'test/servers/kafka.sh stop "$(SERVERS)/kafka-measure"' EXIT; \
	KAFKA_BROKERS=$$(test/servers/kafka.sh start "$(SERVERS)/kafka-measure" 19292); export KAFKA_BROKERS

measure/results: ## Measure and write all tables and charts behind docs/background/results.md; resumes; needs IN=file (two hours)
	export IN="$(IN)"; $(call program,results) $(FLAGS)

measure/bench: ## Run the benchmarks, in out/bench.txt; with FLAGS='-count 6' OLD=file, compare with an earlier run
	@mkdir -p out
	go test -C test/measure ./bench/... -run '^$$' -bench . -timeout 60m $(FLAGS) | tee out/bench.txt
	go test ./dataflow/internal/steps/window -run '^$$' -bench Aggregate $(FLAGS) | tee -a out/bench.txt
	@$(if $(OLD),go run $(BENCHSTAT) "$(OLD)" out/bench.txt)

measure/compile: ## Time the compiler on flows
	go run -C test/measure ./compile $(FLAGS)

measure/idle: ## Measure the CPU time and memory of 200 idle jobs on three nodes, in out/idle (5 minutes)
	$(call program,idle) $(FLAGS)

measure/watch: ## Time watchers beside lookups, and commits beside 1,000 watchers and listings, in out/watch (4 minutes)
	$(call program,watch) $(FLAGS)

measure/nexmark: ## Measure the queries of Nexmark, in out/nexmark (half an hour)
	$(call program,nexmark) -n 3000000 -long 20000000 $(FLAGS)

measure/hand: ## Compare queries of Nexmark with hand-written programs that take checkpoints, in out/hand (3 minutes)
	$(call program,hand) $(FLAGS)

measure/flink: ## Compare queries of Nexmark with Apache Flink, in out/flink.md (15 minutes); needs Java and Maven
	@mkdir -p out
	$(call program,flink) $(FLAGS) | tee out/flink.md

measure/sql: ## Compare Nexmark in SQL with Go flows and Flink SQL, in out/sql.md (6 minutes); needs Java and Maven
	@mkdir -p out
	$(call program,sql) $(FLAGS) | tee out/sql.md

measure/dbsp: ## Compare flyball-sql with DBSP, in out/dbsp.md (8 minutes after the first build); needs Rust
	@mkdir -p out
	$(call program,dbsp) $(FLAGS) | tee out/dbsp.md

measure/joins: ## Compare the orders in which joins are written, and two planners of SQL, in out/joins.md (5 minutes)
	@mkdir -p out
	$(call program,joins) $(FLAGS) | tee out/joins.md

measure/views: ## Compare the first load of flyball-sql keep with REFRESH MATERIALIZED VIEW, in out/views (2 minutes)
	go build -C cluster/cmd/flyball-sql -o "$(CURDIR)/bin/" .
	POSTGRES_PROGRAMS=$${POSTGRES_PROGRAMS:-$$(test/servers/postgres.sh programs "$(SERVERS)/postgres")}; \
		POSTGRES_URL=$${POSTGRES_URL:-$$(test/servers/postgres.sh start "$(SERVERS)/postgres")}; \
		export POSTGRES_PROGRAMS POSTGRES_URL; $(call program,views) $(FLAGS)

measure/wait: ## Compare the time until a write shows in a kept view with that of a refresh (2 minutes)
	programs=$$(test/servers/postgres.sh programs "$(SERVERS)/postgres"); POSTGRES_PROGRAMS="$$programs" \
		go test -C cluster/cmd/flyball-sql -count=1 -v -run TestKeepSpeed . -long -orders 1000000 -waits 500 $(FLAGS)

measure/keep: ## Compare the WAL and the waits of flyball-sql keep with those of release 0.6.0 (9 minutes)
	programs=$$(test/servers/postgres.sh programs "$(SERVERS)/postgres"); POSTGRES_PROGRAMS="$$programs" \
		go test -tags servers -count=1 -timeout 0 -v -run 'TestKeepWrites|TestKeepWaits' ./test/released -long $(FLAGS)

measure/kafka: ## Compare a flow from Kafka to Kafka with Flink's, in out/kafka.md; needs Java and Maven
	@mkdir -p out
	$(BROKER); $(call program,kafka) -brokers "$$KAFKA_BROKERS" $(FLAGS) | tee out/kafka.md

measure/queues: ## Compare reading NATS, RabbitMQ, MQTT and Redis with their bare consumers (10 minutes)
	trap 'test/servers/brokers.sh stop "$(SERVERS)/brokers-measure"' EXIT; \
		BROKERS=$$(test/servers/brokers.sh start "$(SERVERS)/brokers-measure") \
		go test -C test/queues -v -run '^$$' -bench Read -benchtime $(or $(N),5)x -timeout 0 . -messages 100000 $(FLAGS)

measure/flights: ## Compare the example flights on IN=file with a loop, DuckDB and Polars; needs Python
	@$(NEEDS_IN)
	python=$$(test/servers/polars.sh "$(SERVERS)/polars"); PATH="$$python/bin:$$PATH" \
		go test -C test/measure ./bench -v -run '^$$' -bench Flights -benchtime 1x -flights.in="$(abspath $(IN))" $(FLAGS)

measure/failover: ## Kill one of three nodes N (20) times, and measure the time until new output is committed
	$(E2E) -run 'TestFailover$$' -long -trials=$(or $(N),20) -failover.keys=100000 $(FLAGS)

measure/replicas: ## Measure latency, handovers with N (10) MB of state, and the WAL of examples/service (5 minutes)
	$(SERVICE) -run '^$$' -bench Latency -benchtime 500x -count 3 $(FLAGS)
	$(SERVICE) -run '^$$' -bench Handover -benchtime 5x -mb $(or $(N),10) $(FLAGS)
	$(SERVICE) -run '^$$' -bench Idle -benchtime 1x $(FLAGS)

measure/wide: ## Run parallelism 256 on three nodes, and compare the CPU time at 64 with that at 6 and 2 (5 minutes)
	$(E2E) -run 'TestWide' -long -wide.tasks=256 -wide.rounds=300
	$(call program,nexmark) -wide 64 -query q5,q18,q20 -n 6000000 $(FLAGS)

measure/scale: ## Run a job on N (10,30,100) nodes in virtual time, lose a node and a zone, and print what a node pays
	go test -tags system -count=1 -timeout 0 ./test/system/stack -v -run 'TestScale$$' -long -nodes=$(or $(N),$(SIZES)) $(FLAGS)
measure/scale: SIZES = 10,30,100

measure/transfer: ## Compare moving 2 GB of files through Kafka with OpenMSIStream; needs Java, Maven and Python
	$(BROKER); python=$$(test/servers/openmsistream.sh "$(SERVERS)/openmsistream"); OPENMSISTREAM="$$python" \
		go test -C cluster/cmd/flyball-transfer -count=1 -timeout 1h -v -run TestJudge -judge 2048 $(FLAGS)

measure/spill: ## Measure state that is larger than memory, in out/spill (half an hour); its section flink needs Java
	$(call program,spill) $(FLAGS)

measure/tiers: ## Compare simulate, calibrated at 100 MB, with runs at 1 GB, in out/tiers (4 minutes)
	$(call program,tiers) $(FLAGS)

measure/resume: ## Compare resuming from a bucket with a plain download plus a local restore, on real stores
	$(WITH_SERVERS) go test -C examples/orders -run '^$$' -bench Resume -benchtime 3x . -long $(FLAGS)

measure/governor: ## Measure latency beside competing work, and compare three policies, in out/governor (three hours)
	$(if $(WITH_KAFKA),$(BROKER);) $(call program,governor) -in "$(IN)" $(WITH_KAFKA) $(FLAGS)
measure/governor: WITH_KAFKA = $(if $(findstring neighbor-kafka,$(FLAGS)),-brokers "$$KAFKA_BROKERS")

measure/soak: ## Overload the governor for TIME (30m), with a sink that stalls, within 1 GiB
	$(call program,governor) -soak $(or $(TIME),30m) $(FLAGS)

measure/tune: ## Compare the tuner with static settings, PID and other searches, in out/tune (half an hour)
	$(call program,tune) $(FLAGS)

measure/replica: ## Compare copies of state in another process with calls for each block, in out/replica (7 minutes)
	$(call program,replica) $(FLAGS)

measure/balance: ## Compare a spatial flow that balances itself with a static grid, in out/balance (15 minutes)
	$(call program,balance) $(FLAGS)

measure/balance-virtual: ## The same in virtual time, and 1,000 simulated nodes with 1,000 seeds (15 minutes)
	go test ./governor/workload -count=1 -timeout 1h -v -run TestThousandNodes -seeds 1000
	go test -C test/measure ./balance -count=1 -timeout 1h -v -run TestSurvey -survey \
		-data "$(CURDIR)/examples/quakes/data/quakes.csv.gz" $(FLAGS)

measure/elastic: ## Measure rescale, drain, SIGTERM and a new build on three nodes with a million keys (5 minutes)
	$(E2E) -run 'TestElastic$$' -long -elastic.keys=1000000 -elastic.rate=300000 -elastic.interval=1s \
		-elastic.rounds=2 $(FLAGS)

measure/spatial: ## Compare spatial results with a judge on many streams, and their speed with an R-tree in a loop
	$(SEARCH) ./test/system/spatial -seeds 24
	go test -C test/measure ./spatial -run '^$$' -bench . -benchtime 5x $(FLAGS)

measure/memory: ## Run the flights of IN=file through a sink slowed to 1/100, memory in out/memory.csv (minutes)
	@$(NEEDS_IN)
	@mkdir -p out
	go test -C test/measure ./bench -count=1 -timeout 60m -v -run TestMemory \
		-memory.in="$(abspath $(IN))" -memory.out="$(CURDIR)/out/memory.csv" $(FLAGS)

measure/why: ## Plant bottlenecks and ask each ten times what holds the flow back, in real time (3 minutes)
	$(SEARCH) -v ./test/system/why -run TestComputing -why.live -why.period 100ms $(FLAGS)
