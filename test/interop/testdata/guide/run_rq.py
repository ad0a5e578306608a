"""The producer. The worker imports this module to run the jobs."""
import sys

from jobs import queue


def show(name: str) -> None:
    print(name, flush=True)


if __name__ == "__main__":
    for name in map(str.strip, sys.stdin):
        queue.enqueue("run_rq.show", name)
