package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/measure/demo"
	"github.com/flyball-stream/flyball/test/measure/rig"
)

// The input of the flow balances opens an account with each payment, and then pays into a few of them again.
const (
	accounts = 1_000_000
	revisits = 50_000
	stride   = 19 // between two accounts that are revisited; the last is below the number of accounts
)

type payment struct {
	Account, Cents int64
	Holder         string
}

// holderOf returns the text that makes the state of an account large.
func holderOf(account int64) string {
	return strings.Repeat(fmt.Sprintf("customer %07d, ", account), 16)
}

// balance adds up the payments of an account, and keeps its holder.
var balance = agg.Of2(agg.First[payment](), agg.Sum(func(p payment) int64 { return p.Cents }),
	func(first payment, cents int64) payment { return payment{first.Account, cents, first.Holder} })

// paymentAt returns payment i. Only an account's second payment is negative.
func paymentAt(i int64) payment {
	if i < accounts {
		return payment{i, i%1000 + 1, holderOf(i)}
	}
	return payment{(i - accounts) * stride, -2000, ""}
}

// balances writes the accounts that are overdrawn. Each such row needs an entry that was written long before.
var balances = dataflow.Define("balances", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) {
	payments := gen.Records(g, "payments", accounts+revisits, paymentAt, gen.Splits[payment](1))
	byAccount := dataflow.KeyBy(payments, "by-account", func(p payment) int64 { return p.Account })
	sums := dataflow.Rolling(byAccount, "balance", balance)
	overdrawn := dataflow.FilterMap(sums, "overdrawn", func(e dataflow.Entry[int64, payment]) (payment, bool) {
		return e.Value, e.Value.Cents < 0
	})
	file.WriteJSON(overdrawn, "out", "-")
})

// showSpill runs the flow balances with all state in memory, and with most of it on the disk.
func showSpill(ctx context.Context, show *demo.Show, r *rig.Rig) error {
	show.Say("A flow keeps the balances of %d accounts, and then reads %d old ones again. It runs with all "+
		"state in memory, and with a memory goal that moves the least recently used entries to the disk.",
		accounts, revisits)
	var memory, times []demo.Bar
	for i, flags := range [][]string{nil, {"-memory", "160MiB", "-disk", "1GiB"}} {
		label := "all in memory"
		if flags != nil {
			label = strings.Join(flags, " ")
		}
		show.Step("%s", label)
		var messages bytes.Buffer
		c := r.Command(ctx, slices.Concat([]string{"run", "-quiet", "-state", fmt.Sprint("state", i)}, flags)...)
		c.Stderr = &messages
		out, err := c.Output()
		if err != nil {
			return fmt.Errorf("%s: %w: %s", label, err, &messages)
		}
		if err := checkOverdrawn(out); err != nil {
			return fmt.Errorf("%s: wrong results: %w", label, err)
		}

		mib := float64(platform.Peak(c.ProcessState) >> 20)
		seconds := (c.ProcessState.UserTime() + c.ProcessState.SystemTime()).Seconds()
		memory = append(memory, demo.Bar{Label: label, Value: mib, Text: fmt.Sprintf("%.0f MiB", mib)})
		times = append(times, demo.Bar{Label: label, Value: seconds, Text: fmt.Sprintf("%.1f s", seconds)})
	}
	show.Bars("Highest resident memory", memory...)
	show.Bars("CPU time of one run", times...)
	show.Checked("both runs have written the same %d balances as a plain loop.", revisits)
	return nil
}

// checkOverdrawn compares the output of the flow balances with the sums of the payments.
func checkOverdrawn(output []byte) error {
	want := map[int64]payment{}
	for i := range int64(revisits) {
		again := paymentAt(accounts + i)
		first := paymentAt(again.Account)
		want[first.Account] = payment{first.Account, first.Cents + again.Cents, first.Holder}
	}
	for line := range bytes.Lines(output) {
		var row payment
		if err := json.Unmarshal(line, &row); err != nil {
			return err
		}
		if balance, ok := want[row.Account]; !ok || balance != row {
			return fmt.Errorf("the row %s is repeated or false", bytes.TrimSpace(line))
		}
		delete(want, row.Account)
	}
	if len(want) > 0 {
		return fmt.Errorf("%d rows are missing", len(want))
	}
	return nil
}
