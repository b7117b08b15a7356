package dataflowtest_test

import (
	"testing"

	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	virtual.Main(m, 4)
}
