//go:build system

package e2e

import "errors"

func limitFiles(uint64) error { return errors.ErrUnsupported }
