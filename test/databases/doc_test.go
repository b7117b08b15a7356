// Package databases tests dataflow/sqldb on SQLite and MariaDB, and with -long on MySQL. It is a module because the
// drivers are no requirements of Flyball.
//
// TestTableSinks is the suite that each sink of a table must pass, and also runs dataflow/postgres. A further sink
// needs an adapter in adapter_test.go.
package databases
