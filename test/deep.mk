# The deep tier: checks that are too slow for the gate. The Makefile includes this file, and `make deep` lists its parts.
#
# A part has an entry in PARTS, a summary in about.NAME, the paths that call for it in paths.NAME, and a target
# deep/NAME. Paths are git's pathspecs, in which * also matches a slash. A summary must not contain " or |.

DEEP = go run ./test/kit/deep $(foreach p,$(PARTS),-part "$p|$(about.$p)|$(paths.$p)")
PARTS :=

# PART runs commands as a level that has the part's name.
PART = $(LEVEL) $(@F)
# With an empty cache, some tests compile the engine for several versions.
SLOW := $(TEST) -timeout 1h

# Earlier releases and the installation.

# BUILDS_RELEASES are the packages whose tests with the tag servers run here and not in the gate.
BUILDS_RELEASES := ./test/released ./test/system/install
UPGRADES = $(call tests,Upgrade UpgradeAndBack HistoryIsIgnored)

PARTS += upgrade
about.upgrade := Upgrade clusters of earlier releases node by node, and roll them and a process back
paths.upgrade := go.mod proto actors/message actors/snapshot actors/wire cluster/link cluster/node cluster/replica \
	cluster/internal/control cluster/internal/history cluster/internal/member cluster/internal/stores \
	actors/internal/commitlog actors/internal/commits \
	dataflow/codec dataflow/internal/stored dataflow/state test/released
deep/upgrade:
	$(PART) 'go test -tags servers $(SLOW) -run $(UPGRADES) ./test/released'

PARTS += states
about.states := Resume all stored states and clusters of earlier releases
paths.states := $(paths.upgrade) actors/restore
deep/states:
	$(call all_cases,./test/released)

PARTS += released
about.released := Resume the transactions and uploads that earlier releases have left open on servers
paths.released := go.mod actors/restore actors/snapshot dataflow/codec dataflow/http dataflow/internal/container \
	dataflow/kafka dataflow/objects dataflow/outbox dataflow/parquet dataflow/postgres dataflow/transfer \
	dataflow/nats dataflow/sqldb cluster/cmd/flyball-sql cluster/cmd/flyball-transfer test/released
deep/released:
	$(WITH_SERVERS) $(PART) 'go test -tags servers $(SLOW) -skip $(UPGRADES) ./test/released'

PARTS += install
about.install := Pin and release in a scratch repository, and install each module from it
paths.install := *go.mod go.work docs/start/install.md test/kit/pin test/system/install
deep/install:
	$(WITH_SERVERS) $(PART) 'go test -tags servers $(SLOW) ./test/system/install -long'

PARTS += sql-tables
about.sql-tables := Follow and keep tables of PostgreSQL that have no key, through kills
paths.sql-tables := dataflow/postgres dataflow/internal/changes cluster/cmd/flyball-sql/internal/connect
deep/sql-tables:
	$(WITH_SERVERS) $(PART) \
		'go test -C cluster/cmd/flyball-sql $(SLOW) -run "Bag|Target|UpdatesKeepWorking|ChangedRows" . ./internal/connect -long'

# Other builds and modules.

PARTS += platforms
about.platforms := Check the types of all packages and tests for macOS, Windows and Linux on arm64
paths.platforms := $(foreach s,linux nolinux unix darwin bsd windows amd64 arm64 other,*_$s.go) *.s *go.mod \
	actors/spill/unlink.go dataflow/codec/prefetch.go *_test.go test/kit
deep/platforms:
	go run ./test/kit/typecheck -tags system,servers darwin/arm64 windows/amd64 linux/arm64

PARTS += arm64
about.arm64 := Run the main examples, SQL and the tests of arithmetic on arm64; needs qemu-user
paths.arm64 := *_arm64.go *_amd64.go *.s dataflow/agg dataflow/codec dataflow/spatial dataflow/sql/internal/expr \
	dataflow/sql/internal/row test/system/emulated
deep/arm64:
	$(PART) 'go test -tags system $(SLOW) ./test/system/emulated -qemu qemu-aarch64'
	$(WITH_SERVERS) env GOARCH=arm64 go test -exec qemu-aarch64 -short $(SLOW) ./dataflow/agg ./dataflow/spatial \
		./dataflow/sql/internal/expr

PARTS += plain
about.plain := Run go test ./... and kill a flow, in the build that users get: without invariants
paths.plain := dataflow/invariants dataflow/internal/raw dataflow/state
deep/plain:
	GOFLAGS+=" -tags=" $(PART) 'go test -count=1 ./...' \
		then 'go test -tags system $(TEST) -run $(call tests,Crash) ./test/system/e2e'

PARTS += measure
about.measure := Test the programs that measure, and compare their rows with those of Flink
paths.measure := test/measure test/kit/nexmark
deep/measure:
	$(WITH_SERVERS) $(PART) 'go test -C test/measure $(TEST) ./...' 'go test -C test/measure -tags servers $(TEST) ./...'

PARTS += demos
about.demos := Run the README's command for each of the six research systems, and check its results
paths.demos := README.md $(addprefix test/measure/,demo rig governor replica tune balance transfer tiers)
deep/demos:
	$(PART) 'go test -C test/measure -tags system $(SLOW) ./demo'

PARTS += kubernetes
about.kubernetes := Decode the manifests, and replay them with processes as pods; needs root
paths.kubernetes := docs/deploy docs/operating/kubernetes.md test/system/kubernetes
deep/kubernetes:
	$(PART) 'go test -C test/system/kubernetes -tags system $(TEST) .'

# The race detector, for the tests that `make race` leaves out. `make stress NAME=sql` has SQL.

# raced runs few cases of all tests of the packages $(1), except $(2), under the race detector.
raced = @$(PART) 'go test $(RACE) -count=1 -timeout 1h -short -run . $(filter-out $(2),$(call packages,$(1)))'

PARTS += race-node
about.race-node := Run all short tests of nodes under the race detector
paths.race-node := cluster/node
deep/race-node:
	$(call raced,./cluster/node,)

PARTS += race-engine
about.race-engine := Run the packages of actors and cluster under the race detector
paths.race-engine := actors cluster/*.go :!cluster/node :!cluster/cmd/flyball-*
deep/race-engine:
	$(call raced,./actors/... ./cluster/...,./cluster/node)

# RACED_FLOWS are the packages of dataflow that share memory.
RACED_FLOWS = $(call importers,.Imports, sync(\/atomic)?,./dataflow/...) ./dataflow/file/... ./dataflow/codec/... \
	./dataflow/internal/process ./dataflow/internal/raw ./dataflow/internal/steps/... ./dataflow/transfer/...

PARTS += race-dataflow
about.race-dataflow := Run the verbs and the connectors of the root module under the race detector
paths.race-dataflow := dataflow $(addprefix :!,$(filter dataflow/%,$(CONNECTORS) $(SQL)))
deep/race-dataflow:
	$(call raced,$(RACED_FLOWS),)

PARTS += race-flows
about.race-flows := Run whole flows with calls and findings under the race detector
paths.race-flows := dataflow/internal/steps/call dataflow/internal/steps/share examples/fraud test/language/calls \
	test/system/why
deep/race-flows:
	$(PART) 'go test $(RACE) -tags system -count=1 -short ./examples/fraud ./test/language/calls ./test/system/why'

# connector_part defines the part $(1) for the module $(2).
define connector_part
PARTS += $(1)
about.$(1) := Test the module on real servers under the race detector
paths.$(1) := $(2)
deep/$(1):
	$$(WITH_SERVERS) $$(PART) 'go test -C $(2) $$(RACE) $$(TEST) ./...'
endef
$(foreach m,$(CONNECTORS),$(eval $(call connector_part,race-$(notdir $m),$m)))

# Other servers.

OLDEST = POSTGRES_VERSION=14 test/servers/postgres.sh $(1) "$(SERVERS)/postgres-14"

PARTS += oldest
about.oldest := Test the connector on PostgreSQL 14, the oldest supported version
paths.oldest := dataflow/postgres test/kit/pgserver
deep/oldest:
	trap '$(call OLDEST,stop)' EXIT; url=$$($(call OLDEST,start)); programs=$$($(call OLDEST,programs)); \
		POSTGRES_URL=$$url POSTGRES_PROGRAMS=$$programs $(PART) 'go test -C dataflow/postgres $(TEST) ./...'

PARTS += pooled
about.pooled := Run the tests of sinks, lookups and the store through PgBouncer in transaction mode
paths.pooled := $(paths.oldest)
deep/pooled:
	$(WITH_SERVERS) $(PART) 'go test -C dataflow/postgres $(TEST) ./internal/sinktest ./internal/blobs -pooled'

PARTS += failover
about.failover := Play 40 new seeds of failovers of PostgreSQL
paths.failover := actors/restore actors/snapshot/remote cluster/cmd/flyball-sql/internal/keep dataflow/postgres \
	examples/service test/failover test/kit/pgserver
deep/failover:
	$(MAKE) stress/failover N=40 SEED=$(NEW_SEED) FLAGS=

PARTS += patroni
about.patroni := Take keep and examples/service through five failovers of Patroni; needs HAProxy
paths.patroni := $(paths.failover) test/servers/patroni.sh
deep/patroni:
	programs=$$(test/servers/postgres.sh programs "$(SERVERS)/postgres"); \
		patroni=$$(test/servers/patroni.sh "$(SERVERS)/patroni"); \
		POSTGRES_PROGRAMS=$$programs PATRONI_PROGRAMS=$$patroni \
		$(PART) 'go test -C test/failover $(SLOW) -run TestPatroni . -patroni'

PARTS += keep-tools
about.keep-tools := Run Django, Alembic and dbt on a database whose views are kept
paths.keep-tools := $(addprefix cluster/cmd/flyball-sql/,internal/keep keep_tools_test.go testdata/tools) \
	test/servers/tools.sh
deep/keep-tools:
	programs=$$(test/servers/postgres.sh programs "$(SERVERS)/postgres"); \
		tools=$$(test/servers/tools.sh "$(SERVERS)/tools"); \
		POSTGRES_PROGRAMS=$$programs TOOLS_PROGRAMS=$$tools \
		$(PART) 'go test -C cluster/cmd/flyball-sql $(SLOW) -run TestTools . -tools'

# More cases.

# all_cases runs the tagged and untagged tests of some packages with -long.
all_cases = $(PART) 'go test -tags system $(SLOW) -run . $(1) -long'

PARTS += hosts
about.hosts := Run all tests of jobs on three hosts, with scattered key groups
paths.hosts := actors/host actors/internal/channel actors/message actors/wire dataflow/codec/column
deep/hosts:
	$(PART) 'go test ./actors -short -run . -hosts 3 -scatter'

PARTS += console
about.console := Run all tests of the console in a browser; needs Node 26 and Chromium
paths.console := cluster/console cluster/internal/api cluster/internal/overview test/system/console
deep/console: $(WEB_TOOLS)
	$(call all_cases,./test/system/console)

PARTS += memory
about.memory := Compare the resident memory of all kinds of flows with their bounds
paths.memory := actors/memory actors/spill dataflow/state test/system/memory
deep/memory:
	$(call all_cases,./test/system/memory)

PARTS += manual
about.manual := Follow all pages of the manual, of which the gate follows the tutorial and a sample
paths.manual := docs/connectors docs/guides docs/recipes docs/start cluster/command dataflow/*.go test/system/manual
deep/manual:
	$(WITH_SERVERS) $(PART) 'go test -tags system,servers $(SLOW) -run . ./test/system/manual -long'

PARTS += runners
about.runners := Run all tests of the programs that run the gate and the deep tier
paths.runners := Makefile test/deep.mk test/kit/deep test/kit/level
deep/runners:
	$(call all_cases,./test/kit/deep ./test/kit/level)

PARTS += long-node
about.long-node := Run all tests of nodes, and simulate every kind of fault
paths.long-node := cluster/node cluster/replica cluster/internal/control cluster/internal/place cluster/internal/stores
deep/long-node:
	$(call all_cases,./cluster/node ./test/system/stack)

PARTS += keep
about.keep := Keep views through kills and migrations, and read 10,000 times after flyball_wait
paths.keep := cluster/cmd/flyball-sql/internal cluster/command/driver.go
deep/keep:
	$(WITH_SERVERS) $(PART) 'go test -C cluster/cmd/flyball-sql $(SLOW) -run TestKeep . -long'

PARTS += long-connectors
about.long-connectors := Crash a broker, play a month on PostgreSQL, and run each test of objects on both stores
paths.long-connectors := dataflow/kafka dataflow/objects dataflow/postgres cluster/cmd/flyball-transfer examples/orders \
	examples/service test/lake
deep/long-connectors:
	$(WITH_SERVERS) $(call all_cases,$(call long,$(patsubst %,./%/...,$(filter-out $(BROKERED),$(CONNECTORS)) $(SQL))))

# BROKERED are the modules whose long tests have parts of their own.
BROKERED := dataflow/brokers dataflow/nats test/databases test/queues

PARTS += brokers
about.brokers := Freeze, fill and restart NATS, RabbitMQ, Mosquitto and Redis, and show what their defaults lose
paths.brokers := dataflow/brokers dataflow/nats test/kit/broker test/servers/brokers.sh
deep/brokers:
	$(WITH_SERVERS) $(call all_cases,$(call long,./dataflow/brokers/... ./dataflow/nats))

PARTS += queues
about.queues := Put NATS and each queue through 30 faults, and through a backlog of a million messages
paths.queues := $(paths.brokers) dataflow/queue test/queues
deep/queues:
	$(WITH_SERVERS) $(PART) 'go test $(SLOW) -run ^TestFaults ./test/queues -long' \
		then 'go test $(SLOW) -run Memory ./test/queues -long'

PARTS += queue-clusters
about.queue-clusters := Put NATS and each queue through 30 faults of a cluster, and restart flows on bad messages
paths.queue-clusters := $(paths.queues)
deep/queue-clusters:
	$(WITH_SERVERS) $(PART) 'go test $(TEST) -timeout 2h -run ClusterFaults ./test/queues -long'

PARTS += databases
about.databases := Test the sink on SQLite, MariaDB and MySQL with 30 faults for each, and all sinks of tables
paths.databases := dataflow/sqldb dataflow/postgres/fill.go dataflow/postgres/replaced.go dataflow/outbox test/databases
deep/databases:
	$(WITH_SERVERS) $(call all_cases,./test/databases)

PARTS += long
about.long := Run all cases of the tests of packages, which run only some by default
paths.long := test/kit/long
deep/long:
	$(call all_cases,$(filter-out $(call long,./cluster/node ./test/system/... ./test/released),$(call long,./...)))

PARTS += long-system
about.long-system := Run all cases of the other tests in test/system
paths.long-system := test/kit/long test/system/e2e
deep/long-system:
	$(call all_cases,$(filter-out %/console %/manual %/memory %/stack,$(call long,./test/system/...)))

PARTS += planted
about.planted := Check that the drawn runs and the simulator find each planted bug
paths.planted := test/system/stack/*.go test/system/stack/testdata/planted test/kit/simnet test/kit/planted \
	test/draw/*.go test/draw/watch test/draw/testdata/planted
deep/planted:
	$(MAKE) stress/planted N=100 SEED=1 FLAGS= REPLAYS=0

# NEW_SEED depends on the day, so that weekly runs play other seeds. The commands print it.
NEW_SEED = $(shell date -u +%y%j)000

PARTS += seeds
about.seeds := Play new seeds: 500 drawn runs, and 50 clusters in the simulator
paths.seeds := test/draw test/system/stack/*.go
deep/seeds:
	$(MAKE) stress/draw N=500 SEED=$(NEW_SEED) FLAGS=
	$(MAKE) stress/stack N=50 SEED=$(NEW_SEED) FLAGS=

.PHONY: $(addprefix deep/,$(PARTS)) deep-names

# deep-names gives the weekly workflow its matrix.
deep-names:
	@printf '%s\n' $(PARTS)
