version: 2

updates:
  - package-ecosystem: gomod
    directories: [/, /test, /dist]
    schedule:
      interval: weekly
    groups:
      go:
        patterns: ["*"]

  - package-ecosystem: gomod
    directories: [/test/linters/*]
    schedule:
      interval: weekly
    # Go marks the module of a tool as indirect, and Dependabot skips those by default.
    allow:
      - dependency-name: github.com/golangci/golangci-lint/v2
        dependency-type: all
      - dependency-name: github.com/rhysd/actionlint
        dependency-type: all
      - dependency-name: golang.org/x/vuln
        dependency-type: all
    groups:
      linters:
        patterns: ["*"]

  - package-ecosystem: npm
    directories: [/test/console, /test/interop/frameworks, /test/interop/node, /test/interop/testdata/guide]
    schedule:
      interval: weekly
    groups:
      npm:
        patterns: ["*"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]
