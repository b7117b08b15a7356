// Package chunks sends files through topics of Apache Kafka.
//
//   - [Write] writes the chunks of files, which package transfer reads from a directory.
//   - [Read] reads them, so that package transfer can assemble them again.
//   - [Encrypt] and [Decrypt] are options for brokers that are not trusted.
//   - [WriteOpenMSI] and [ReadOpenMSI] exchange files with the programs of OpenMSIStream.
//
// This sends a directory to a topic, and another flow writes it to an archive:
//
//	chunks.Write(transfer.ReadDirectory(g, "instrument", p.From), "files", p.Kafka.Topic("files"))
//
//	transfer.WriteDirectory(chunks.Read(g, "files", p.Kafka.Topic("files")), "archive", p.To)
//
// # Format
//
// The key of a record is the path of the file, and the value is the data of the chunk. The header
// flyball-chunk has the other fields of the chunk as JSON, and the number of the format. A record
// with the index -1 and an empty value withdraws its version; see transfer.Withdraw.
//
// All records of a marker have the field manifestParts; see transfer.Markers. Those with the indexes -2, -3 and so on
// have the parts of its manifest, of at most 128 KiB each. A manifest has a line for each file that the marker waits
// for: its version, its size, the seconds and nanoseconds of its modification time, and its path below the marker's
// directory as a quoted string of Go. Spaces separate the fields, and empty lines pad the parts.
//
// An encrypted record has the header flyball-encrypted and a key that tells nothing. Its value is
// encrypted with age. The content is a MessagePack array of the key, the names and values of the
// headers, and the value of the original record.
//
// # Size
//
// A chunk must fit into a record. Brokers limit records to 1 MiB by default (message.max.bytes of
// the broker, max.message.bytes of the topic), so the default of 512 KiB for chunks fits, also when
// encrypted.
package chunks
