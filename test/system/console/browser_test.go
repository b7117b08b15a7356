//go:build system && unix

package console

import (
	"cmp"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/program"
)

var (
	only     = flag.String("only", "", "run only the browser tests whose file or title matches this `pattern`")
	pictures = flag.Bool("pictures", false, "make the pictures in docs instead of testing")
)

func TestBrowser(t *testing.T) {
	browser, err := exec.LookPath(cmp.Or(os.Getenv("CHROMIUM"), "chromium"))
	if err != nil {
		t.Skipf("%v; install Chromium, or set CHROMIUM", err)
	}
	web := filepath.Join(program.Root(t), "cluster", "console", "web")
	runner, err := exec.LookPath(filepath.Join(web, "node_modules", ".bin", "playwright"))
	if err != nil {
		t.Skipf("%v; run make console", err)
	}

	project := "tests"
	if *pictures {
		project = "pictures"
	}
	cmd := exec.CommandContext(t.Context(), runner, "test", "--project", project, "--grep", cmp.Or(*only, "."))
	if !long.All() && !*pictures && *only == "" {
		cmd.Args = append(cmd.Args, "embedded.test.ts", "records.test.ts", "safety.test.ts")
	}
	cmd.Dir, cmd.Stdout, cmd.Stderr = web, t.Output(), t.Output()
	cmd.Env = append(os.Environ(), "CHROMIUM="+browser, "SERVICE="+program.Build(t, "test/system/console/service"),
		"SHOP="+program.Build(t, "examples/shop"), "ODD="+program.Build(t, "test/system/console/odd"))

	// The flows never end. Those that a broken run leaves behind are in its process group.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }()
	if err := cmd.Wait(); err != nil {
		t.Errorf("the browser tests: %v", err)
	}
}
