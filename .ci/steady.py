#!/usr/bin/env python3
"""Finds flaky Go tests by running each one repeatedly on its own. `make steady` runs this script.

A fixed seed does not make a test deterministic: map iteration, goroutine scheduling and select differ between runs.
"""

import argparse
import itertools
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

# Each batch of runs has the next of these as GOMAXPROCS, so that a test meets the orders of other machines.
PROCESSORS = (2, 4, 1, 8)
# A test that hangs ends with its goroutines printed. The longest takes under a minute.
TIMEOUT = "10m"


@dataclass
class Test:
    package: str
    folder: str
    binary: Path
    name: str
    runs: int = 0
    output: str = ""  # of the batch that failed


def find(packages: list[str], pattern: str, work: Path) -> Iterator[Test]:
    template = "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} {{.Dir}}{{end}}"
    for line in subprocess.check_output(["go", "list", "-f", template, *packages], text=True).splitlines():
        package, folder = line.split(" ", 1)
        binary = work / package.replace("/", "-")
        subprocess.check_call(["go", "test", "-c", "-o", binary, package])
        for name in subprocess.check_output([binary, "-test.list", pattern], cwd=folder, text=True).split():
            if re.match("Test|Fuzz", name):
                yield Test(package, folder, binary, name)


def repeat(test: Test, runs: int, seconds: float) -> Test:
    """Runs a test in growing batches, because starting a process takes longer than most tests."""
    start, batch = time.monotonic(), 1
    for processors in itertools.cycle(PROCESSORS):
        if batch < 1:
            break
        done = subprocess.run(
            [test.binary, f"-test.run=^{test.name}$", f"-test.count={batch}", f"-test.timeout={TIMEOUT}"],
            cwd=test.folder, env=os.environ | {"GOMAXPROCS": str(processors)},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
        )
        test.runs += batch
        if done.returncode != 0:
            test.output = f"GOMAXPROCS={processors} go test -count={batch} -run '^{test.name}$' {test.package}\n{done.stdout}"
            print(test.output, flush=True)
            break
        spent = time.monotonic() - start
        batch = min(runs - test.runs, 4 * batch, runs // len(PROCESSORS) + 1, int((seconds - spent) * test.runs / spent))
    return test


def main() -> int:
    flags = argparse.ArgumentParser(description=__doc__)
    flags.add_argument("packages", nargs="*", default=["./..."])
    flags.add_argument("--run", default=".", help="run only the tests that match this pattern, as in go test")
    flags.add_argument("--runs", type=int, default=500, help="runs per test (500 runs find 99%% of tests that fail once in 100 runs)")
    flags.add_argument("--seconds", type=float, default=4, help="time limit per test")
    flags.add_argument("--jobs", type=int, default=(os.cpu_count() or 1) + 1, help="tests to run in parallel; more jobs than cores simulates a busy machine")
    args = flags.parse_args()
    with tempfile.TemporaryDirectory(prefix="maille-steady-") as work, ThreadPoolExecutor(args.jobs) as pool:
        tests = list(pool.map(lambda t: repeat(t, args.runs, args.seconds), find(args.packages, args.run, Path(work))))
    failed = [t for t in tests if t.output]
    short = sorted((t for t in tests if not t.output and t.runs < args.runs), key=lambda t: -t.runs)
    for t in short:
        print(f"only {t.runs:4} runs  {t.package} {t.name}")
    for t in failed:
        print(f"FAILED within {t.runs} runs  {t.package} {t.name}")
    print(f"{len(tests) - len(short) - len(failed)} tests passed {args.runs} times, {len(short)} passed as many runs as "
          f"--seconds {args.seconds:g} allows, {len(failed)} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
