// Package lake tests Parquet in object stores. It is a module of its own, because neither connector may require the
// other.
package lake
