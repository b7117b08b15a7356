// Package truth tests that each table that a job publishes is the answer on a state that its source really had.
//
// The job is a flow in Go or a script in SQL, and runs alone or on three nodes. After each commit of the source,
// PostgreSQL computes the answers to the job's queries. An observer compares them with each commit of the targets,
// which it reads from the WAL, and with each answer to its lookups in the served tables.
//
// No situation depends on timing. A proxy stalls a load or a transaction at a chosen row, and triggers stall a
// publication. The flag -sql tests another build of flyball-sql.
package truth
