// Package broker gives tests real servers of NATS, RabbitMQ, Mosquitto, Redis, MariaDB and MySQL, on Linux.
//
// [Shared] returns the address of a server that all tests use, each under names of its own. [Start] starts a server
// for one test, which may configure, stop and kill it. The script test/servers/brokers.sh installs and runs both.
package broker
