package sentinelserver

import "os/exec"

func setProcessGroup(*exec.Cmd) {}

func killScript(script *exec.Cmd) { _ = script.Process.Kill() } // fails only if the script has just exited
