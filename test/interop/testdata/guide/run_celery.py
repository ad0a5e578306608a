"""The producer. The worker imports this module to run the jobs."""
import os
import sys

from tasks import app


@app.task(name="show")
def show(name):
    os.write(1, f"{name}\n".encode())  # the worker redirects sys.stdout to its log


if __name__ == "__main__":
    for line in sys.stdin:
        while True:
            try:
                show.delay(line.strip())
                break
            except Exception as error:  # the guide makes no promise about these
                print(error, file=sys.stderr)
        print(line.strip(), flush=True)
