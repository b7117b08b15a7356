#!/usr/bin/env bash
# Runs a command with all servers that tests use.
#
#   with.sh DIR COMMAND...
#
# The command gets $KAFKA_BROKERS, $KAFKA_LIBS, $OBJECT_STORES, $POSTGRES_URL, $POSTGRES_PROGRAMS, $BROKERS,
# $BROKER_PROGRAMS, $OPENMSISTREAM, $CONFLUENT_PYTHON, $PYARROW_PYTHON, $WEBHOOKS_PYTHON and $DOCKER_COMPOSE. Servers
# whose variable is not set are installed below DIR, started, and stopped at the end.
set -euo pipefail
dir=${1:?a directory}
shift
here=$(dirname "${BASH_SOURCE[0]}")

started=()
stop() {
	for server in "${started[@]}"; do
		"$here/$server.sh" stop "$dir/$server" &
	done
	wait
}
trap stop EXIT

if [[ -z ${KAFKA_BROKERS:-} ]]; then
	started+=(kafka)
	KAFKA_BROKERS=$("$here/kafka.sh" start "$dir/kafka")
fi
if [[ -z ${OBJECT_STORES:-} ]]; then
	started+=(objects)
	OBJECT_STORES=$("$here/objects.sh" start "$dir/objects")
fi
if [[ -z ${POSTGRES_URL:-} ]]; then
	started+=(postgres)
	POSTGRES_URL=$("$here/postgres.sh" start "$dir/postgres")
fi
if [[ -z ${BROKERS:-} ]]; then
	started+=(brokers)
	BROKERS=$("$here/brokers.sh" start "$dir/brokers")
fi
BROKER_PROGRAMS=${BROKER_PROGRAMS:-$(realpath -m "$dir/brokers")}
POSTGRES_PROGRAMS=${POSTGRES_PROGRAMS:-$("$here/postgres.sh" programs "$dir/postgres")}
WEBHOOKS_PYTHON=${WEBHOOKS_PYTHON:-$("$here/webhooks.sh" "$dir/webhooks")}
OPENMSISTREAM=${OPENMSISTREAM:-$("$here/openmsistream.sh" "$dir/openmsistream")}
CONFLUENT_PYTHON=${CONFLUENT_PYTHON:-$("$here/confluent.sh" "$dir/confluent")}
PYARROW_PYTHON=${PYARROW_PYTHON:-$("$here/pyarrow.sh" "$dir/pyarrow")}
KAFKA_LIBS=${KAFKA_LIBS:-$("$here/kafka.sh" libs "$dir/kafka")}
DOCKER_COMPOSE=${DOCKER_COMPOSE:-$("$here/compose.sh" "$dir/compose")}
export KAFKA_BROKERS KAFKA_LIBS OBJECT_STORES POSTGRES_URL POSTGRES_PROGRAMS BROKERS BROKER_PROGRAMS
export OPENMSISTREAM CONFLUENT_PYTHON PYARROW_PYTHON WEBHOOKS_PYTHON DOCKER_COMPOSE
"$@"
