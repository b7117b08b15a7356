package main

import "github.com/flyball-stream/flyball/dataflow"

func alert(s dataflow.Stream[Entry], url string) {}
