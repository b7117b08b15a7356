// Package databases tests dataflow/sqldb on SQLite and MariaDB, and with -long on MySQL. It is a module because the
// drivers are no requirements of Flyball.
package databases
