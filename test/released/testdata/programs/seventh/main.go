// Command seventh has the flows that were written for the seventh release, and two commands of its own:
//
//	seventh watch STATE CHECKPOINT    embeds the flow withheld, and prints its table as each kind of watcher sees it
//	seventh query FILE STATEMENT      prints the first column of a statement's result in SQLite
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"iter"
	"log"
	"net/http/httptest"
	"os"
	"strconv"

	_ "modernc.org/sqlite"

	"github.com/flyball-stream/flyball/cluster"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"

	"released/appended"
	"released/withheld"
)

func main() {
	own := map[string]func(a, b string) error{"watch": watch, "query": query}
	if len(os.Args) != 4 || own[os.Args[1]] == nil {
		cluster.Main(withheld.Withheld, appended.Appended)
	} else if err := own[os.Args[1]](os.Args[2], os.Args[3]); err != nil {
		log.Fatal(err)
	}
}

func watch(state, checkpoint string) error {
	from, err := strconv.ParseUint(checkpoint, 10, 64)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	job, err := cluster.Start(ctx, withheld.Withheld, struct{}{},
		cluster.Config{State: state, From: from, AllowRepeats: true, AllowGaps: true})
	if err != nil {
		return err
	}
	err = errors.Join(show("Watch", job.Watch[int64, int64](ctx, "minutes"), withheld.Minutes),
		show("WatchKey", job.WatchKey[int64, int64](ctx, "minutes", 1), 1), list(ctx, job))
	stop()
	return errors.Join(err, job.Wait())
}

// show prints a copy of a table at the first commit at which it has n rows.
func show(name string, updates iter.Seq2[cluster.TableUpdate[int64, int64], error], n int) error {
	rows := map[int64]int64{}
	for {
		for u, err := range updates {
			if errors.Is(err, cluster.ErrUnavailable) || errors.Is(err, cluster.ErrWatchLimit) {
				break
			} else if err != nil {
				return err
			}
			if u.Start {
				clear(rows)
			}
			for _, c := range u.Changes {
				if rows[c.Key] = c.Row; c.Deleted {
					delete(rows, c.Key)
				}
			}
			if u.Commit != 0 && len(rows) >= n {
				fmt.Println(name, rows)
				return nil
			}
		}
	}
}

// list prints the table as a client of the node API gets it.
func list(ctx context.Context, job *cluster.Job) error {
	server := httptest.NewServer(job.Handler())
	defer server.Close()
	stream, err := nodev1connect.NewTableWatchClient(server.Client(), server.URL).
		WatchTable(ctx, &nodev1.WatchTableRequest{Table: "minutes", Once: true})
	if err != nil {
		return err
	}
	rows := map[string]string{}
	for stream.Receive() {
		for _, u := range stream.Msg().GetUpdates() {
			for _, c := range u.GetChanges() {
				rows[c.GetKey()] = c.GetJson()
			}
		}
	}
	fmt.Println("WatchTable", rows)
	return errors.Join(stream.Err(), stream.Close())
}

func query(path, statement string) error {
	db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(60000)")
	if err != nil {
		return err
	}
	defer db.Close()
	rows, err := db.Query(statement)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var text string
		if err := rows.Scan(&text); err != nil {
			return err
		}
		fmt.Println(text)
	}
	return rows.Err()
}
