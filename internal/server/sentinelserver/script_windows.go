package sentinelserver

import "os/exec"

func separate(*exec.Cmd) {}

func killScript(script *exec.Cmd) { _ = script.Process.Kill() } // or it has just ended
