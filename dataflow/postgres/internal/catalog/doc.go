// Package catalog checks that a server and its tables can be followed, and keeps the publication and the slot of a
// source. An error that a repetition would not mend is permanent, and has the statement that mends it.
package catalog
