package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// A Transaction is an open transaction of a flow. Consumers of committed records do not see the
// records after it in its partitions.
type Transaction struct {
	ID string
	// State is the ID of the flow's state directory, and Step the sink.
	State, Step string
	// Generation identifies the attempt of the flow, and Subtask the writer.
	Generation uint64
	Subtask    int
	// Began is when the first record was written. The broker aborts the transaction after Timeout.
	Began   time.Time
	Timeout time.Duration
	// Ending is true if the transaction was committed or aborted, but not yet in all partitions.
	Ending bool
	Topics []string

	producer int64
	epoch    int16
}

// Transactions returns the transactions that flows have not ended, in the order of their IDs. It
// includes the transactions of running flows, and omits those with another TransactionPrefix.
func (c Cluster) Transactions(ctx context.Context) ([]Transaction, error) {
	admin, err := newAdmin(c)
	if err != nil {
		return nil, err
	}
	defer admin.Close()

	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()

	listed, err := admin.ListTransactions(ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort"})
	if err != nil {
		return nil, listingError(c, err)
	}
	ids := slices.DeleteFunc(listed.TransactionalIDs(), func(id string) bool {
		rest, ok := strings.CutPrefix(id, c.prefix())
		return !ok || strings.Count(rest, "/") != idParts-1 // other programs may share the prefix
	})

	if len(ids) == 0 {
		return nil, nil
	}
	described, err := admin.DescribeTransactions(ctx, ids...)
	if err != nil {
		return nil, listingError(c, err)
	}

	var open []Transaction
	for _, d := range described.Sorted() {
		if d.Err != nil && !errors.Is(d.Err, kerr.TransactionalIDNotFound) {
			return nil, listingError(c, d.Err)
		}
		if d.Err == nil && d.StartTimestamp > 0 { // otherwise it has ended meanwhile
			open = append(open, describedTransaction(d, c.prefix()))
		}
	}

	slices.SortFunc(open, func(a, b Transaction) int { return cmp.Compare(a.ID, b.ID) })
	return open, nil
}

// listingError is clusterError for the requests that list and describe transactions.
func listingError(c Cluster, err error) error {
	named := clusterError("list transactions", c, err)
	if isLoginFailure(err) || isDown(err) {
		return named
	}
	return fmt.Errorf("%w. If the service lists none, run the flow once more to end its transactions, or wait for "+
		"their timeout", named)
}

// idParts is the number of parts of a transactional ID after its prefix, see transactionID.
const idParts = 5

func describedTransaction(d kadm.DescribedTransaction, prefix string) Transaction {
	t := Transaction{
		ID: d.TxnID, Began: time.UnixMilli(d.StartTimestamp), Timeout: millis(int64(d.TimeoutMillis)),
		Ending: d.State != "Ongoing", Topics: d.Topics.Topics(), producer: d.ProducerID, epoch: d.ProducerEpoch,
	}
	slices.Sort(t.Topics)
	parts := strings.Split(strings.TrimPrefix(d.TxnID, prefix), "/")
	t.State, t.Step = parts[0], strings.ReplaceAll(parts[1], "%2F", "/")
	t.Generation, _ = strconv.ParseUint(parts[2], 10, 64)
	t.Subtask, _ = strconv.Atoi(parts[3])
	return t
}

// EndTransaction commits or aborts a transaction of a flow that will not run again. A flow that
// runs again writes the records after its last checkpoint once more, so an open transaction with
// such records must not be committed.
func (c Cluster) EndTransaction(ctx context.Context, t Transaction, commit bool) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()

	if err := endTransaction(ctx, client, token{ID: t.ID, Producer: t.producer, Epoch: t.epoch}, commit); err != nil {
		return clusterError(fmt.Sprintf("end transaction %s", t.ID), c, err)
	}
	askForMarkers(ctx, c)
	return nil
}
