package main

import (
	"fmt"
	"strconv"
)

// A sale is a record of the input. Times are in milliseconds since 1970.
type sale struct {
	ID    int64  `json:"id"`
	User  string `json:"user"`
	Page  string `json:"page"`
	Cents int64  `json:"cents"`
	At    int64  `json:"at"`
}

// A total is a record of the output.
type total struct {
	User  string `json:"user"`
	Start int64  `json:"start"`
	Sales int64  `json:"sales"`
	Cents int64  `json:"cents"`
}

// A balance is a record of the output of the section fresh: the sums of a user up to a sale.
type balance struct {
	ID    int64  `json:"id"`
	User  string `json:"user"`
	Sales int64  `json:"sales"`
	Cents int64  `json:"cents"`
}

type sums struct{ Sales, Cents int64 }

const (
	partitions = 2
	users      = 5_000  // each has sales in every window
	perWindow  = 50_000 // sales in a second of event time
	closing    = 200    // sales of the next window after which all partitions have passed a window

	// The user of sale i is i*stride modulo users, and stride*inverse is 1 modulo users.
	stride, inverse = 2_919, 2_679
)

// userOf returns the user of sale i. All sales of a user are in one partition.
func userOf(i int64) string { return "user-" + strconv.FormatInt(i*stride%users, 10) }

func centsOf(i int64) int64 { return 100 + i*i%9_973 }

// encodeSale returns sale number i of an input that begins at a whole second.
func encodeSale(i, begin int64) []byte {
	return fmt.Appendf(nil, `{"id":%d,"user":"user-%d","page":"/shop/items/%d/checkout","cents":%d,"at":%d}`,
		i, i*stride%users, i%977, centsOf(i), begin+i*1000/perWindow)
}

// sumsOf returns the right result for a user in a window.
func sumsOf(window, user int64) (s sums) {
	for i := window*perWindow + user*inverse%users; i < (window+1)*perWindow; i += users {
		s.Sales, s.Cents = s.Sales+1, s.Cents+centsOf(i)
	}
	return s
}
