package kafka

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// watchLeftovers warns while a transaction that was open at the end of a [sweep] stays open in a topic. The sweep may
// have missed it, or it belongs to another program. The watch runs in the background until no such transaction is
// left or the attempt ends.
func watchLeftovers(attempt context.Context, at site, topic Topic, warnAfter time.Duration) {
	admin, err := newAdmin(topic.Cluster)
	if err != nil {
		return // the writers get the same error
	}
	list := func(request func(context.Context, ...string) (kadm.ListedOffsets, error)) (offsets, error) {
		ctx, cancel := context.WithTimeout(attempt, answerTime)
		defer cancel()
		return offsetsOf(request(ctx, topic.Name))
	}
	ends, _ := list(admin.ListEndOffsets)
	began := time.Now()

	go func() {
		defer admin.Close()
		shown := waitSet{begin: func(what string) func() {
			return at.Trouble(what, "the brokers do not say whose it is; it ends with its producer's commit or timeout")
		}}
		defer shown.report(nil)
		ctx, stop := context.WithCancel(attempt)
		defer stop()

		every(ctx, watchInterval, func() {
			stable, err := list(admin.ListCommittedOffsets)
			maps.DeleteFunc(ends, func(p topicPartition, end int64) bool { return stable[p] >= end })
			if len(ends) == 0 {
				stop()
			} else if err == nil && time.Since(began) >= warnAfter {
				shown.report([]string{fmt.Sprintf("a transaction from before this start is open in topic %s, and "+
					"hides new records from consumers", topic.Name)})
			}
		})
	}()
}
