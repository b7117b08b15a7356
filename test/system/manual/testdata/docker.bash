# Stands in for Docker in TestLessonsWithServers, which sets the variables. Compose parses the page's file, and the
# programs of its containers run on this machine, against the test servers. The images themselves are not run.

docker() {
	case $* in
	'compose up --wait') "$DOCKER_COMPOSE" config --quiet && check_health ;;
	'compose exec -T '*) "$DOCKER_COMPOSE" config --services | grep -qxF "$4" && in_container "${@:5}" ;;
	'compose down --volumes') ;;
	*) echo "the test has no stand-in for: docker $*" >&2 && return 1 ;;
	esac
}

# check_health runs the health check of the file's only service.
check_health() {
	local check
	read -ra check < <(sed -n 's/^ *test: //p' compose.yaml) && in_container "${check[@]}" >/dev/null
}

in_container() {
	case $1 in
	/opt/kafka/bin/kafka-topics.sh) kafka_tool TopicCommand "${@:2}" ;;
	/opt/kafka/bin/kafka-console-producer.sh) kafka_tool ConsoleProducer "${@:2}" ;;
	/opt/kafka/bin/kafka-console-consumer.sh) kafka_tool consumer.ConsoleConsumer "${@:2}" ;;
	psql | pg_isready) PSQLRC=/dev/null "$POSTGRES_PROGRAMS/$1" -d "$PAGE_DATABASE" "${@:2}" ;;
	mosquitto_pub) "$MOSQUITTO_PUB" -h "${PAGE_MQTT%:*}" -p "${PAGE_MQTT##*:}" "${@:2}" ;;
	*) echo "the test has no stand-in for: $1" >&2 && return 1 ;;
	esac
}

kafka_tool() { java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$KAFKA_LIBS/*" "org.apache.kafka.tools.$1" "${@:2}"; }
