// Flyball-transfer moves the files of a directory through a Kafka topic to another directory or to an S3 bucket, each
// version of a file exactly once:
//
//	flyball-transfer topics                     make the topics, once
//	flyball-transfer up -dir ./instrument       send the files of a directory, now and later
//	flyball-transfer down -dir ./archive        receive them on another machine
//	flyball-transfer status                     show senders and receivers, and how many files are under way
//	flyball-transfer status -csv files.csv      list all files with their hashes
//	flyball-transfer status -missing            list the files that receivers lack; up -resend sends them again
//	flyball-transfer forget PLACE               remove an end that is gone from status
//
// The flag -kafka-brokers tells where the brokers are, and -topic the topic. Both programs resume where they stopped.
// Each takes the flags and commands of every Flyball program after its name, such as "flyball-transfer up -http
// localhost:8080" for the console and "flyball-transfer up why".
package main
