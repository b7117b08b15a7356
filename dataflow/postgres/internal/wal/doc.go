// Package wal is the client of logical replication with the plugin pgoutput.
package wal
