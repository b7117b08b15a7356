package kafka

import (
	"context"
	"errors"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Converter changes records between a topic and the function that decodes or encodes them, for
// example to encrypt them.
type Converter interface {
	operator.Starter
	// Convert changes a record. Several goroutines may call it. It must not change the bytes to which
	// the record refers, but replace them.
	Convert(*Record) error
}

// BeforeDecode converts each record before the source decodes it. Errors of Convert are handled as
// in [ReadFunc].
func BeforeDecode[T any](c Converter) dataflow.ReadOption[T] {
	return option[T]("BeforeDecode", func(r *reading) error {
		if c == nil || r.converter != nil {
			return errors.New("want one converter")
		}
		r.converter = c
		return nil
	})
}

// AfterEncode converts each record after the sink has encoded it.
func AfterEncode(c Converter) WriteOption {
	return writeOption(func(w *writing) error {
		if c == nil || w.converter != nil {
			return errors.New("option kafka.AfterEncode: want one converter")
		}
		w.converter = c
		return nil
	})
}

// convertBefore returns a function that converts records before it decodes them.
func convertBefore[T any](decode func(Record, *T) error, c Converter) func(Record, *T) error {
	if c == nil {
		return decode
	}
	return func(r Record, to *T) error {
		if err := c.Convert(&r); err != nil {
			return err
		}
		return decode(r, to)
	}
}

// convertAfter returns a function that converts records after it has encoded them.
func convertAfter[T any](encode func(T, *Record) error, c Converter) func(T, *Record) error {
	if c == nil {
		return encode
	}
	return func(v T, into *Record) error {
		if err := encode(v, into); err != nil {
			return err
		}
		return c.Convert(into)
	}
}

// startAll starts the formats and converters that need it.
func startAll(ctx context.Context, at operator.Site, all ...any) error {
	for _, v := range all {
		if err := operator.RoleFormat.Start(ctx, at, v); err != nil {
			return err
		}
	}
	return nil
}
