# A menu of the usual commands. Nothing needs make: each target is one line that can be typed as well.

.PHONY: help build run quick repeat lint test standard full bench packages clean

help: ## show this menu
	@awk -F':.*## ' '/^[a-z]+:.*## / { printf "make %-9s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## build all programs into bin/
	go build -o bin/ ./cmd/...

run: ## run the server
	go run ./cmd/redis-server

quick: ## after each change: the quick run, which needs only Go
	./test/quick

repeat: ## before each commit: the changed tests, beside busy loops
	./test/repeat

lint: ## the linters, which the gate includes
	./test/lint

test: ## before each push: the gate
	.ci/run

standard: ## daily, and when a feature is finished: the standard run, which installs what it needs
	./test/all

full: ## before a release: the full run; PARTS="fuzz soak" selects parts
	./test/full $(PARTS)

bench: ## compare with Redis and Valkey
	go run -C test ./bench

packages: ## build the packages and images
	go -C dist run ./build

clean: ## remove bin/
	rm -rf bin
