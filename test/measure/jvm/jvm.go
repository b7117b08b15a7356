// Package jvm builds and starts a rival's side of a measurement, which is a project of Maven.
package jvm

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A Project builds and starts a rival's side.
type Project struct {
	Source  string // directory of the Maven project
	Options string // of the virtual machine
	dir     string // compiled classes, and the file classpath that lists the libraries
}

// Build compiles the project into a new directory. Maven downloads the libraries that it lacks.
func (p *Project) Build(ctx context.Context) error {
	for _, tool := range []string{"java", "mvn"} {
		if _, err := exec.LookPath(tool); err != nil {
			return fmt.Errorf("build %s: %w; install Java 25 and Maven 3.10", p.Source, err)
		}
	}
	dir, err := os.MkdirTemp("", "flyball-jvm-")
	if err != nil {
		return err
	}
	p.dir = dir
	mvn := exec.CommandContext(ctx, "mvn", "-q", "-B", "-f", filepath.Join(p.Source, "pom.xml"), "-Dtarget="+dir,
		"compile", "dependency:build-classpath", "-Dmdep.outputFile="+p.classpathFile())
	if out, err := mvn.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", p.Source, err, out)
	}
	return nil
}

func (p *Project) classpathFile() string { return filepath.Join(p.dir, "classpath") }

// Remove deletes what Build has made.
func (p *Project) Remove() { _ = os.RemoveAll(p.dir) }

// Command returns the command line for a class and its arguments.
func (p *Project) Command(args ...string) ([]string, error) {
	libraries, err := os.ReadFile(p.classpathFile())
	if err != nil {
		return nil, err
	}
	classes := filepath.Join(p.dir, "classes") + string(filepath.ListSeparator) + string(libraries)
	return slices.Concat([]string{"java", "-cp", classes}, strings.Fields(p.Options), args), nil
}
