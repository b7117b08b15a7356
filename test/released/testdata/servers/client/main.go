// Command client prepares and inspects the servers of the tests. It uses no package of Flyball, so what it prints
// does not depend on a release.
//
//	client create BROKER TOPIC PARTITIONS
//	client produce BROKER TOPIC VALUE...
//	client consume BROKER TOPIC committed|all   the records up to the present end, as JSON
//	client transactions BROKER TOPIC            the open transactions
//	client delete BROKER TOPIC...
//
//	client make URL BUCKET
//	client put URL BUCKET KEY TEXT
//	client objects URL BUCKET                   keys and the SHA-256 hashes of their contents
//	client uploads URL BUCKET KEY               the open uploads
//	client remove URL BUCKET
package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	log.SetFlags(0)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	command, server, name, args := os.Args[1], os.Args[2], os.Args[3], os.Args[4:]
	ask := askBroker
	if strings.Contains(server, "://") {
		ask = askStore
	}
	if err := ask(ctx, command, server, name, args); err != nil {
		log.Fatalf("%s %s at %s: %v", command, name, server, err)
	}
}

func askBroker(ctx context.Context, command, broker, topic string, args []string) error {
	options := []kgo.Opt{kgo.SeedBrokers(broker), kgo.DisableClientMetrics(), kgo.MetadataMinAge(100 * time.Millisecond)}
	committed := command == "consume" && args[0] == "committed"
	if command == "consume" {
		options = append(options, kgo.ConsumeTopics(topic), kgo.KeepControlRecords())
	}
	if committed {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()

	admin := kadm.NewClient(client)
	switch command {
	case "create":
		partitions, err := strconv.Atoi(args[0])
		if err != nil {
			return err
		}
		return create(ctx, admin, topic, int32(partitions))
	case "produce":
		var records []*kgo.Record
		for _, value := range args {
			records = append(records, &kgo.Record{Topic: topic, Value: []byte(value)})
		}
		return client.ProduceSync(ctx, records...).FirstErr()
	case "consume":
		return consume(ctx, client, topic, committed)
	case "transactions":
		all, err := admin.DescribeTransactions(ctx)
		for _, t := range all.Sorted() {
			if t.State == "Ongoing" && len(t.Topics[topic]) > 0 {
				fmt.Println(t.TxnID)
			}
		}
		return err
	case "delete":
		deleted, err := admin.DeleteTopics(ctx, append(args, topic)...)
		return errors.Join(err, deleted.Error())
	}
	return errors.New("no such command")
}

// create returns when all partitions of the new topic have a leader that answers.
func create(ctx context.Context, admin *kadm.Client, topic string, partitions int32) error {
	if _, err := admin.CreateTopic(ctx, partitions, -1, nil, topic); err != nil {
		return err
	}
	for {
		ends, err := admin.ListEndOffsets(ctx, topic)
		if err = errors.Join(err, ends.Error()); !kerr.IsRetriable(err) {
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// A record is a line of the command consume. The data of a long value is left out.
type record struct {
	Offset, Producer int64
	Key, Value       string
	Headers          map[string]string
}

func consume(ctx context.Context, client *kgo.Client, topic string, committed bool) error {
	list := kadm.NewClient(client).ListEndOffsets
	if committed {
		list = kadm.NewClient(client).ListCommittedOffsets
	}
	ends, err := list(ctx, topic)
	if err := errors.Join(err, ends.Error()); err != nil {
		return err
	}
	left := map[int32]int64{}
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			left[o.Partition] = o.Offset
		}
	})

	out := json.NewEncoder(os.Stdout)
	for len(left) > 0 {
		fetches := client.PollFetches(ctx)
		if err := errors.Join(ctx.Err(), fetches.Err()); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
			if r.Attrs.IsControl() {
				continue
			}
			line := record{Offset: r.Offset, Producer: r.ProducerID, Key: string(r.Key), Headers: map[string]string{}}
			if len(r.Value) < 1024 {
				line.Value = string(r.Value)
			}
			for _, h := range r.Headers {
				line.Headers[h.Key] = string(h.Value)
			}
			if err := out.Encode(line); err != nil {
				return err
			}
		}
	}
	return nil
}

func askStore(ctx context.Context, command, endpoint, bucket string, args []string) error {
	u, err := url.Parse(endpoint)
	if err != nil {
		return err
	}
	client, err := minio.New(u.Host, &minio.Options{
		Creds: credentials.NewStaticV4("flyball", "flyball-secret", ""), Region: "us-east-1", Secure: u.Scheme == "https",
	})
	if err != nil {
		return err
	}

	switch command {
	case "make":
		return client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{})
	case "put":
		_, err := client.PutObject(ctx, bucket, args[0], strings.NewReader(args[1]), int64(len(args[1])),
			minio.PutObjectOptions{})
		return err
	case "objects":
		return eachObject(ctx, client, bucket, func(key string) error { return printHash(ctx, client, bucket, key) })
	case "uploads":
		for upload := range client.ListIncompleteUploads(ctx, bucket, args[0], true) {
			if upload.Err != nil {
				return upload.Err
			}
			fmt.Println(upload.UploadID)
		}
		return nil
	case "remove":
		err := eachObject(ctx, client, bucket, func(key string) error {
			return client.RemoveObject(ctx, bucket, key, minio.RemoveObjectOptions{})
		})
		return errors.Join(err, client.RemoveBucket(ctx, bucket))
	}
	return errors.New("no such command")
}

func eachObject(ctx context.Context, client *minio.Client, bucket string, f func(key string) error) error {
	for o := range client.ListObjects(ctx, bucket, minio.ListObjectsOptions{Recursive: true}) {
		if o.Err != nil {
			return o.Err
		}
		if err := f(o.Key); err != nil {
			return err
		}
	}
	return nil
}

func printHash(ctx context.Context, client *minio.Client, bucket, key string) error {
	content, err := client.GetObject(ctx, bucket, key, minio.GetObjectOptions{})
	if err != nil {
		return err
	}
	defer content.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, content); err != nil {
		return err
	}
	fmt.Printf("%s %x\n", key, sum.Sum(nil))
	return nil
}
