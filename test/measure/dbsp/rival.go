package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/flyball-stream/flyball/test/measure/script"
)

// buildRival builds the program in Rust, and returns its path. The first build takes long, so its products stay in the
// user's cache.
func buildRival(ctx context.Context) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	target := filepath.Join(cache, "flyball", "dbsp")
	cargo := exec.CommandContext(ctx, "cargo", "build", "--release", "--locked", "--target-dir", target)
	cargo.Dir, cargo.Stderr = "test/measure/dbsp/rust", os.Stderr
	if err := cargo.Run(); err != nil {
		return "", fmt.Errorf("build %s, which needs Rust 1.100: %w", cargo.Dir, err)
	}
	return filepath.Join(target, "release", "rival"), nil
}

// runRival runs DBSP in a mode of rust/src/main.rs. If flyball-sql would follow its files, the CPU time covers only
// the stream.
func (s *survey) runRival(
	ctx context.Context, w workload, in input, at pace, mode string, rows io.Writer,
) (script.Cost, error) {
	cmd := exec.CommandContext(ctx, s.rival, w.name, in.dir, w.format, fmt.Sprint(at.step), mode,
		fmt.Sprint(at.pause.Milliseconds()))
	cmd.Stdout = rows
	p, err := script.Start(cmd)
	if err != nil {
		return script.Cost{}, err
	}
	cost, err := p.Wait()
	if err != nil || at.pause == 0 && !w.hasChanges() {
		return cost, err
	}
	var began, ended float64
	if _, err := fmt.Sscan(p.Log(), &began, &ended); err != nil {
		return cost, fmt.Errorf("read the times of DBSP from %q: %w", p.Log(), err)
	}
	cost.CPU = ended - began
	return cost, nil
}
