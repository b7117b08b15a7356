#!/usr/bin/env bash
# NATS, RabbitMQ, Mosquitto, Redis and MariaDB for tests, on the loopback interface.
#
#   brokers.sh start DIR                  start those that do not run, and print their addresses, for BROKERS:
#                                         nats=127.0.0.1:19400 rabbitmq=127.0.0.1:19403 …
#   brokers.sh stop DIR                   stop them and delete their data
#   brokers.sh install DIR KIND           install one server, and print the directory of its programs
#   brokers.sh run DIR KIND DATA PORT...  run one server in the foreground, with its data in DATA; see test/kit/broker
#
# Only run starts these kinds:
#
#   nats-oldest    the oldest NATS that is supported
#   redis-oldest   the oldest Redis that is supported
#   rabbitmq-mqtt  RabbitMQ with its MQTT plugin on the first port, and AMQP on the fourth
#   epmd           the port mapper that the nodes of a RabbitMQ cluster share
#   sentinel       Redis Sentinel
#   mysql          Oracle's MySQL
#
# NATS is built from its source, MariaDB and the oldest NATS are Debian's, and the others come from conda-forge by
# micromamba. No server needs a password, except RabbitMQ, whose user guest has the password guest.
#
# Each server has the settings that its page in docs/connectors demands, unless the file DATA/defaults exists. The
# lines of DATA/settings are added to its configuration, and those of DATA/environment to that of RabbitMQ's process.
set -euo pipefail
command=${1:?start, stop, install or run} dir=${2:?a directory}
self=$(realpath "${BASH_SOURCE[0]}")
kinds=(nats rabbitmq mosquitto redis mariadb)
nats_version=v2.15.4
mkdir -p "$dir" && cd "$dir"
dir=$PWD

fail() { echo "brokers.sh: $*" >&2 && exit 1; }
listens() { (echo -n >"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

from_conda() {
	type micromamba >/dev/null 2>&1 || fail "micromamba is missing; install it from https://mamba.readthedocs.io"
	micromamba create -q -y -p "$dir/programs/$1" -c conda-forge "$2" >&2
}

# from_debian unpacks a package instead of installing it, which would start a service.
from_debian() (
	mkdir -p "programs/$1" && cd "programs/$1"
	apt-get download -qq "$2" 2>/dev/null || { apt-get update -qq && apt-get download -qq "$2"; } >&2
	dpkg -x ./*.deb . && rm ./*.deb && ln -sfn usr/sbin bin
)

# package prints the name under which the programs of a kind are installed.
package() {
	case $1 in
	nats) echo "nats-$nats_version" ;;
	rabbitmq-mqtt | epmd) echo rabbitmq ;;
	sentinel) echo redis ;;
	*) echo "$1" ;;
	esac
}

install() (
	set -- "$(package "$1")"
	mkdir -p programs
	exec 9>"programs/$1.lock" && flock 9
	[[ ! -e programs/$1/installed ]] || return 0
	case $1 in
	nats-v*) GOBIN=$dir/programs/$1/bin GOWORK=off go install "github.com/nats-io/nats-server/v2@$nats_version" >&2 ;;
	nats-oldest) from_debian nats-oldest nats-server ;;
	rabbitmq) from_conda rabbitmq rabbitmq-server=4.2 ;;
	mosquitto) from_conda mosquitto mosquitto=2.0 ;;
	redis) from_conda redis redis-server=8 ;;
	redis-oldest) from_conda redis-oldest redis-server=7.0 ;;
	mysql) from_conda mysql mysql-server=9 ;;
	mariadb)
		[[ -x /usr/sbin/mariadbd && -x /usr/bin/my_print_defaults ]] ||
			fail "MariaDB is missing; run apt-get install mariadb-server-core mariadb-client-core"
		mkdir -p programs/mariadb && ln -sfn /usr/sbin programs/mariadb/bin
		;;
	*) fail "unknown server $1" ;;
	esac
	touch "programs/$1/installed"
)

# configure FILE LINE... writes a configuration: its input, the lines unless defaults are wanted, and the test's own.
configure() {
	{
		cat
		[[ -e defaults ]] || printf '%s\n' "${@:2}"
		[[ ! -e settings ]] || cat settings
	} >"$1"
}

run_nats() {
	configure nats.conf <<<"listen: 127.0.0.1:$1"
	exec nats-server -c nats.conf -js -sd "$PWD/store"
}

run_nats-oldest() { run_nats "$@"; }

# RabbitMQ takes two more ports, for Erlang's port mapper and its distribution.
run_rabbitmq() {
	configure rabbitmq.conf <<-CONF
		listeners.tcp.default = 127.0.0.1:$1
		distribution.listener.interface = 127.0.0.1
		log.console = true
		log.file = false
		${mqtt_listener:-}
	CONF
	[[ -e plugins ]] || echo '[].' >plugins
	export HOME=$PWD ERL_EPMD_ADDRESS=127.0.0.1 ERL_EPMD_PORT=$2 RABBITMQ_DIST_PORT=$3 \
		RABBITMQ_NODENAME=rabbit@localhost RABBITMQ_CONFIG_FILE=$PWD/rabbitmq.conf RABBITMQ_MNESIA_BASE=$PWD/store \
		RABBITMQ_LOG_BASE=$PWD RABBITMQ_ENABLED_PLUGINS_FILE=$PWD/plugins \
		RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='+sbwt none +sbwtdcpu none +sbwtdio none'
	if [[ -e environment ]]; then
		set -a && source ./environment && set +a
	else
		epmd &
	fi
	exec rabbitmq-server
}

run_rabbitmq-mqtt() {
	echo '[rabbitmq_mqtt].' >plugins
	mqtt_listener="mqtt.listeners.tcp.default = 127.0.0.1:$1"
	run_rabbitmq "$4" "$2" "$3"
}

run_epmd() { exec epmd -address 127.0.0.1 -port "$1"; }

run_mosquitto() {
	configure mosquitto.conf "max_queued_messages 10000000" "persistence true" "persistence_location $PWD/" <<-CONF
		user $(id -un)
		listener $1 127.0.0.1
		allow_anonymous true
	CONF
	exec mosquitto -c mosquitto.conf
}

# In a failover, Redis and Sentinel write their roles into their configurations, which a restart must keep.
is_rewritten() { grep -qs 'Generated by CONFIG REWRITE' "$1"; }

run_redis() {
	is_rewritten redis.conf || configure redis.conf "appendonly yes" "appendfsync always" <<-CONF
		bind 127.0.0.1
		port $1
		dir $PWD
	CONF
	exec redis-server ./redis.conf
}

run_redis-oldest() { run_redis "$@"; }

run_sentinel() {
	is_rewritten sentinel.conf || configure sentinel.conf <<-CONF
		bind 127.0.0.1
		port $1
		dir $PWD
	CONF
	exec redis-server ./sentinel.conf --sentinel
}

# configure_mysql writes the configuration that MariaDB and MySQL share.
configure_mysql() {
	configure my.cnf <<-CONF
		[mysqld]
		user = $(id -un)
		bind-address = 127.0.0.1
		port = $1
		datadir = $PWD/store
		tmpdir = $PWD
		socket = /tmp/flyball-mysql-$1.sock
		pid-file = $PWD/mysql.pid
	CONF
}

run_mariadb() {
	configure_mysql "$1"
	[[ -d store ]] ||
		mariadb-install-db --defaults-file="$PWD/my.cnf" --auth-root-authentication-method=normal --skip-test-db
	exec mariadbd --defaults-file="$PWD/my.cnf"
}

run_mysql() {
	configure_mysql "$1"
	[[ -d store ]] || mysqld --defaults-file="$PWD/my.cnf" --initialize-insecure
	exec mysqld --defaults-file="$PWD/my.cnf" --mysqlx=off
}

run() {
	install "$1"
	local programs
	programs=$dir/programs/$(package "$1")
	PATH=$programs/bin:$programs/sbin:$PATH
	cd "$2"
	"run_$1" "${@:3}"
}

# A server leads its process group. A file that was left behind may name another process by now.
runs() { [[ -e data/$1/pid && $(readlink "/proc/$(<"data/$1/pid")/fd/1") == "$dir/data/$1/log" ]]; }

stop() {
	! runs "$1" || kill -KILL -- "-$(<"data/$1/pid")"
	while runs "$1"; do sleep 0.1; done
	rm -rf "data/$1"
}

next_port=19400
start() {
	local ports=()
	while ((${#ports[@]} < 3)); do
		listens $next_port || ports+=("$next_port")
		next_port=$((next_port + 1))
	done
	mkdir -p "data/$1"
	echo "${ports[0]}" >"data/$1/port"
	setsid "$self" run "$dir" "$1" "$dir/data/$1" "${ports[@]}" </dev/null >"data/$1/log" 2>&1 &
	echo $! >"data/$1/pid"
}

await() {
	until listens "$(<"data/$1/port")"; do
		if ! kill -0 "$(<"data/$1/pid")" 2>/dev/null || ((SECONDS > 300)); then
			tail -n 20 "data/$1/log" >&2
			fail "$1 did not start"
		fi
		sleep 0.1
	done
}

case $command in
install) install "${3:?a server}"; echo "$dir/programs/$(package "$3")/bin" ;;
run) run "${@:3}" ;;
stop) for kind in "${kinds[@]}"; do stop "$kind"; done ;;
start)
	for kind in "${kinds[@]}"; do install "$kind"; done
	SECONDS=0
	for kind in "${kinds[@]}"; do
		if ! runs "$kind"; then
			stop "$kind"
			start "$kind"
		fi
	done
	addresses=()
	for kind in "${kinds[@]}"; do
		await "$kind"
		addresses+=("$kind=127.0.0.1:$(<"data/$kind/port")")
	done
	echo "${addresses[*]}"
	;;
*) echo "unknown command $command" >&2 && exit 2 ;;
esac
