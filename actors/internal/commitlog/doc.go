// Package commitlog appends records to a log in a state directory and in its replicas, with one round of syncs for
// each record. Package actors/internal/commits has the protocol that uses it.
//
// A log begins at a checkpoint, its base. Each further checkpoint that commits do not wait for begins another file, so
// that the earlier one can be removed as a whole. [Read] follows these files.
//
// # Replicas
//
// Invariant: each copy of a file has all records for which [Log.Append] has succeeded, and so do the files after it.
//
// A replica gets the files in one step, between two appends, and must acknowledge each record from then on. If it fails
// or is removed, the log is closed: it takes no more records, until [Log.Start] begins another one without that
// replica. So there are no outdated copies, and recovery may read any one. Kafka's in-sync replicas have the same rule.
//
// A replica writes the bytes without parsing them. They carry their own checksums, so it needs no durable certificates,
// and syncs one file for each record. This is the one-sided replication of Tailwind.
//
// # Format
//
// The file log-00000012 follows checkpoint 12. Numbers are little-endian, and checksums are CRC-32C.
//
//	header   0 "FLYLOG1\n"   8 generation   16 checksum   20 synced length   28 base of the next file   36 checksum
//	record   0 ID            8 length       12 checksum of the data          16 checksum                20 data
//
// The last checksum of a record covers its head, its offset and the base, so the bytes are valid in one place only.
//
// # A torn end, or damage
//
// A record is written only after the one before is synced. So a crash can tear only the last one, and an invalid record
// before a valid one is damage. That leaves damage to the last record, and the loss of a file's end. To tell these from
// a crash, the owner notes the synced length in the header after each sync. The note needs no extra sync, because
// it is true whenever it reaches the disk.
//
// A replica only appends, so it has no such note, and a power cut may take the owner's last one. There a last record
// with wrong bytes may be either, so readers leave it out and report it; see [File.IsGarbled].
package commitlog
