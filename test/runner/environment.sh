# shellcheck shell=bash
# The settings that all runs share, except for a quick run by itself.
export CGO_ENABLED=0
# Without the checkout's path in them, the compiled packages in Go's cache also serve a new clone.
GOFLAGS="$(go env GOFLAGS) -trimpath"
export GOFLAGS
export PYTHONDONTWRITEBYTECODE=1 # mkdocs would leave files in the source tree
