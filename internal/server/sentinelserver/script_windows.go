package sentinelserver

import "os/exec"

func setProcessGroup(*exec.Cmd) {}

func killScript(script *exec.Cmd) { _ = script.Process.Kill() } // fails only if it has just exited
