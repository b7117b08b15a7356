// Package pgserver gives tests a database of PostgreSQL, or a server of their own to stop, restart and promote. It
// uses the server's programs and no client library.
//
// The programs are in $POSTGRES_PROGRAMS; without it, test/servers/postgres.sh installs them. Databases are on the
// server at $POSTGRES_URL; without it, each gets a server.
package pgserver
