#!/usr/bin/env bash
# PostgreSQL for tests and examples, on the loopback interface. $POSTGRES_VERSION chooses another version than 18, which
# needs a DIR of its own.
#
#   postgres.sh programs DIR   install it once, and print the directory of its programs, for POSTGRES_PROGRAMS
#   postgres.sh start DIR      start it unless it runs, and print its URL, for POSTGRES_URL
#   postgres.sh stop DIR       stop it and delete its data
#
# It needs micromamba, which installs it from conda-forge. The user postgres needs no password; other users need theirs.
#
# PostgreSQL refuses to run as root, so root runs it as nobody. That user cannot enter root's home. Root's programs are
# therefore in /var/cache/flyball, and the data is always in a temporary directory, to which DIR has a link.
set -euo pipefail
command=${1:?programs, start or stop} dir=${2:?a directory} version=${POSTGRES_VERSION:-18}
mkdir -p "$dir" && cd "$dir"
umask 022

prefix=$PWD/programs as_owner=()
if ((EUID == 0)); then
	prefix=/var/cache/flyball/postgres-$version
	as_owner=(setpriv --reuid=nobody --regid="$(id -g nobody)" --clear-groups)
fi

# run runs a program of PostgreSQL as the owner of the data.
run() { (cd / && "${as_owner[@]}" "$prefix/bin/$1" "${@:2}"); }
runs() { [[ -d data ]] && run pg_ctl status -D "$(readlink data)" >/dev/null 2>&1; }
listens() { (echo >"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

install() {
	[[ ! -e $prefix/installed ]] || return 0
	if ! type micromamba >/dev/null 2>&1; then
		echo "micromamba is missing; install it from https://mamba.readthedocs.io, or set POSTGRES_PROGRAMS" >&2
		exit 1
	fi
	micromamba create -q -y -p "$prefix" -c conda-forge "postgresql=$version" >&2
	touch "$prefix/installed"
}

stop() {
	! runs || run pg_ctl stop -s -m immediate -D "$(readlink data)"
	[[ ! -d data ]] || rm -rf "$(readlink data)"
	rm -f data port
}

start() {
	local data port=19300
	data=$(mktemp -d /tmp/flyball-postgres.XXXXXX)
	ln -s "$data" data
	((EUID != 0)) || chown nobody "$data"
	run initdb -D "$data" -U postgres -A trust -E UTF8 --locale=C --no-sync >/dev/null
	while listens $port; do port=$((port + 1)); done
	cat >>data/postgresql.conf <<-CONF
		port = $port
		listen_addresses = '127.0.0.1'
		unix_socket_directories = ''
		wal_level = logical
		max_connections = 300
		max_replication_slots = 100
		max_wal_senders = 100
		fsync = off
	CONF
	cat >data/pg_hba.conf <<-CONF
		host all,replication postgres 127.0.0.1/32 trust
		host all,replication all 127.0.0.1/32 scram-sha-256
	CONF
	if ! run pg_ctl start -s -w -t 120 -D "$data" -l "$data/log" </dev/null >&2; then
		tail -n 20 data/log >&2
		exit 1
	fi
	echo $port >port
}

case $command in
programs) install; echo "$prefix/bin" ;;
stop) stop ;;
start)
	install
	if ! runs; then
		stop
		start
	fi
	echo "postgres://postgres@127.0.0.1:$(<port)/postgres"
	;;
*) echo "unknown command $command" >&2 && exit 2 ;;
esac
