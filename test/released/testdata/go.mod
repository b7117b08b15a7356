// This file keeps the stored releases out of the module that users download.
module github.com/flyball-stream/flyball/test/released/testdata

go 1.27
