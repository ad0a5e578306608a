"""The producer. The worker imports this module to run the jobs."""
import os
import sys

from tasks import app


@app.task(name="show")
def show(name: str) -> None:
    os.write(1, f"{name}\n".encode())  # the worker redirects sys.stdout to its log


if __name__ == "__main__":
    for line in sys.stdin:
        show.delay(line.strip())
