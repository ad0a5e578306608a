package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestProgram runs the built program: the exit codes and the prompt reach the shell.
func TestProgram(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "redis-check-aof")
	if out, err := exec.Command("go", "build", "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	name := filepath.Join(dir, "a.aof")
	if err := os.WriteFile(name, []byte("*1\r\n$4\r\nPING\r\n*1\r\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(program, name).CombinedOutput(); err == nil {
		t.Errorf("a truncated file passed the check: %s", out)
	}
	fix := exec.Command("sh", "-c", "echo y | "+program+" --fix "+name)
	if out, err := fix.CombinedOutput(); err != nil {
		t.Errorf("--fix: %v\n%s", err, out)
	}
	if out, err := exec.Command(program, name).CombinedOutput(); err != nil {
		t.Errorf("after --fix: %v\n%s", err, out)
	}
}
