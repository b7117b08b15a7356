// Package changes has the step that makes a table from the changes of a database's rows. The connectors for Kafka and
// PostgreSQL share it.
package changes
