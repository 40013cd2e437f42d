package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The compiler is a stand-in that writes its target, because six real builds take minutes.
func TestReleaseDescribesEachArchive(t *testing.T) {
	tools, folder := t.TempDir(), t.TempDir()
	compiler := "#!/bin/sh\n[ $1 = build ] || exec " + must(exec.LookPath("go")) + " \"$@\"\nfor last; do :; done\necho \"$GOOS-$GOARCH\" >\"$last\"\n"
	if err := os.WriteFile(filepath.Join(tools, "go"), []byte(compiler), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", tools+string(os.PathListSeparator)+os.Getenv("PATH"))
	if out, err := exec.Command("./release", "1.2", "https://example.org", folder).CombinedOutput(); err == nil || !strings.Contains(string(out), "such as v0.1.0") {
		t.Errorf("a wrong version gives %v: %s", err, out)
	}
	if out, err := exec.Command("./release", "v1.2.3", "https://example.org/v1.2.3/", folder).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	manifest, _ := os.ReadFile(filepath.Join(folder, "holdfast.yaml"))
	entry := regexp.MustCompile(`os: (\w+), arch: (\w+)}\n +uri: "https://example.org/v1.2.3/([^/]+)"\n +sha256: "(\w+)"\n +bin: (\S+)`)
	platforms := entry.FindAllStringSubmatch(string(manifest), -1)
	if len(platforms) != 6 {
		t.Fatalf("the manifest has %d platforms:\n%s", len(platforms), manifest)
	}
	for _, found := range platforms {
		target, archive, sum, program := found[1]+"-"+found[2], filepath.Join(folder, found[3]), found[4], found[5]
		packed, _ := os.ReadFile(archive)
		content, err := exec.Command("tar", "-xzOf", archive, program, "LICENSE", "THIRD-PARTY").Output()
		if err != nil || !strings.Contains(string(content), "==== k8s.io/client-go") || !strings.HasPrefix(string(content), target+"\n") || fmt.Sprintf("%x", sha256.Sum256(packed)) != sum ||
			strings.HasSuffix(program, ".exe") != (found[1] == "windows") {
			t.Errorf("%s: the archive does not match %q: %v", target, found[0], err)
		}
	}
}
