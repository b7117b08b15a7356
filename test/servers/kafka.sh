#!/usr/bin/env bash
# Kafka brokers for tests and examples, on the loopback interface.
#
#   kafka.sh start DIR [PORT [N]]   install Kafka below DIR once, start N brokers, wait until they answer and print their
#                                   addresses; port 19092 and one broker by default
#   kafka.sh stop DIR               stop them
#   kafka.sh restart DIR            stop them and start them again with their data
#   kafka.sh libs DIR               install Kafka once, and print the directory of its jars, for $KAFKA_LIBS
#
# It needs Java 25 and Maven, which downloads Kafka. The data goes with the next start.
#
# Topics have a replica on each of up to three brokers. Several brokers have the directories DIR/broker1 and so on, which
# stop and restart also take, and each has the four ports after those of the one before.
#
# PORT takes anyone, who may do anything. PORT+2 wants a user, PORT+3 a user and TLS with a certificate that no
# authority has signed. The users alice and bob have their names as passwords, by any mechanism, and may do what ACLs
# allow them.
set -euo pipefail
command=${1:?start, stop, restart or libs} dir=${2:?a directory} port=${3:-19092} brokers=${4:-1}
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
mkdir -p "$dir" && cd "$dir"

# A file that was left behind may name another process by now.
runs() { [[ -e pid && $(ps -o comm= -p "$(<pid)") == java ]]; }
stop() {
	! runs || kill -s "$signal" "$(<pid)"
	while runs; do sleep 0.1; done
	rm -f pid
}

# configure ID PORT. Transactions that have timed out end within a second, so tests can see it. Records never expire:
# tests write event times of past years, and by default the broker would delete those every five minutes.
configure() {
	local id=$1 port=$2 user='user_alice="alice" user_bob="bob"' security=org.apache.kafka.common.security
	local replicas=$((brokers < 3 ? brokers : 3)) in_sync=$((brokers < 3 ? 1 : 2))
	cat >server.properties <<EOF
process.roles=broker,controller
node.id=$id
broker.rack=rack$id
replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector
controller.quorum.voters=$voters
listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$((port + 1)),USER://127.0.0.1:$((port + 2)),TLS://127.0.0.1:$((port + 3))
advertised.listeners=PLAINTEXT://127.0.0.1:$port,USER://127.0.0.1:$((port + 2)),TLS://127.0.0.1:$((port + 3))
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USER:SASL_PLAINTEXT,TLS:SASL_SSL
log.dirs=$PWD/data
default.replication.factor=$replicas
min.insync.replicas=$in_sync
offsets.topic.replication.factor=$replicas
transaction.state.log.replication.factor=$replicas
transaction.state.log.min.isr=$in_sync
share.coordinator.state.topic.replication.factor=$replicas
share.coordinator.state.topic.min.isr=$in_sync
group.initial.rebalance.delay.ms=0
log.retention.ms=-1
transaction.abort.timed.out.transaction.cleanup.interval.ms=1000
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER
ssl.keystore.location=$PWD/broker.p12
ssl.keystore.password=changeit
ssl.keystore.type=PKCS12
EOF
	for listener in user tls; do
		cat >>server.properties <<EOF
listener.name.$listener.plain.sasl.jaas.config=$security.plain.PlainLoginModule required $user;
listener.name.$listener.scram-sha-256.sasl.jaas.config=$security.scram.ScramLoginModule required;
listener.name.$listener.scram-sha-512.sasl.jaas.config=$security.scram.ScramLoginModule required;
listener.name.$listener.oauthbearer.sasl.jaas.config=$security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";
EOF
	done
}

java=(java -Xmx512m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp 'libs/*')
format() {
	local scram=()
	for name in alice bob; do
		for mechanism in SCRAM-SHA-256 SCRAM-SHA-512; do
			scram+=(--add-scram "$mechanism=[name=$name,password=$name]")
		done
	done
	rm -rf data
	"${java[@]}" kafka.tools.StorageTool format --cluster-id="$cluster" -c server.properties "${scram[@]}" >log 2>&1
}

install() {
	if ! cmp -s "$here/kafka.xml" pom.xml; then
		rm -rf libs
		mvn -q -B -f "$here/kafka.xml" dependency:copy-dependencies -DoutputDirectory="$PWD/libs" >&2
		cp "$here/kafka.xml" pom.xml
	fi
	[[ -e broker.p12 ]] || keytool -genkeypair -keystore broker.p12 -storetype PKCS12 -storepass changeit \
		-alias broker -keyalg EC -validity 3650 -dname CN=localhost -ext san=dns:localhost,ip:127.0.0.1 >log 2>&1
}

# create gives each broker a directory with its configuration and empty data. Each is also a controller.
create() {
	local id home voters= cluster
	cluster=$(head -c 16 /dev/urandom | base64 | tr '+/' '-_' | cut -c 1-22)
	for id in $(seq "$brokers"); do
		voters+=${voters:+,}$id@127.0.0.1:$((port + 4 * id - 3))
	done
	rm -rf broker[0-9]*
	for id in $(seq "$brokers"); do
		home=.
		if ((brokers > 1)); then
			home=broker$id
			mkdir "$home"
			ln -s ../libs ../pom.xml ../broker.p12 "$home"
		fi
		(
			cd "$home"
			configure "$id" $((port + 4 * id - 4))
			format
		)
	done
}

launch() {
	setsid nohup "${java[@]}" kafka.Kafka server.properties >log 2>&1 </dev/null &
	echo $! >pid
}

# await prints the address of a broker when it answers.
await() {
	port=$(sed -n 's|^advertised.listeners=PLAINTEXT://127.0.0.1:\([0-9]*\),.*|\1|p' server.properties)
	for _ in $(seq 3000); do # after a crash, the broker reads its data first
		if (echo >"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then
			echo "127.0.0.1:$port"
			return
		fi
		kill -0 "$(<pid)" 2>/dev/null || break # its name is java only after a moment
		sleep 0.2
	done
	tail -n 20 log >&2
	return 1
}

# each runs a function in the directory of each broker.
each() {
	local home homes=(.)
	[[ ! -d broker1 ]] || homes=(broker[0-9]*)
	for home in "${homes[@]}"; do
		(
			cd "$home"
			"$1"
		)
	done
}

if [[ $command == libs ]]; then
	install
	echo "$PWD/libs"
	exit 0
fi

# Brokers that stop together lose their quorum, and would wait for it for minutes.
signal=TERM
[[ ! -d broker1 ]] || signal=KILL
each stop
case $command in
stop) exit 0 ;;
restart) ;;
start)
	install
	create
	;;
*) echo "unknown command $command" >&2 && exit 2 ;;
esac
each launch
each await | paste -s -d ,
