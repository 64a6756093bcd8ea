# SPDX-License-Identifier: Apache-2.0
"""Tests build/kvorum_*.deb under systemd, and the Dockerfile's image under Docker.

It uses this machine's Docker if that runs, and its systemd if the machine has never had Kvorum. For the rest
it builds a Debian in build/deploy-test, and emulates it.
"""
import argparse
import contextlib
import shutil
import subprocess
import sys
import unittest
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "e2e"))
import artifacts  # noqa: E402
from image_cases import Image  # noqa: E402
from machines import Guest, ThisMachine  # noqa: E402
from package_cases import Package  # noqa: E402

FOLDER = artifacts.SOURCE / "build/deploy-test"
SHARE = FOLDER / "share"
PLUGIN_FOLDERS = ("/usr/libexec/docker/cli-plugins", "/usr/local/lib/docker/cli-plugins")


def share_compose() -> None:
    """Compose 2 is one static program, which also runs without `docker` in front."""
    program = shutil.which("docker-compose", path=":".join(PLUGIN_FOLDERS)) or shutil.which("docker-compose")
    if program and not subprocess.check_output([program, "version", "--short"], text=True).startswith("1."):
        shutil.copy(program, SHARE)


def chosen_tests(patterns: list[str]) -> Iterator[unittest.TestCase]:
    loader = unittest.TestLoader()
    loader.testNamePatterns = [f"*{pattern}*" for pattern in patterns] or None
    for case in (Package, Image):
        yield from loader.loadTestsFromTestCase(case)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--guest", action="store_true", help="use neither this machine's Docker nor its systemd")
    parser.add_argument("--quick", action="store_true", help="use build/release, which has no profile")
    parser.add_argument("-k", action="append", default=[], help="only the tests with this text in their name")
    options = parser.parse_args()
    tests = list(chosen_tests(options.k))
    cases = {type(test) for test in tests}
    if not tests:
        parser.error("no test has such a name")
    SHARE.mkdir(parents=True, exist_ok=True)
    runs_here = {Package: ThisMachine.can_try_package, Image: ThisMachine.has_docker}
    local = {case for case in cases if not options.guest and runs_here[case]()}
    if Package in cases:
        shutil.copy(next(artifacts.SOURCE.glob("build/kvorum_*.deb")), SHARE / "new.deb")
        subprocess.run([artifacts.SOURCE / "scripts/build-released", *artifacts.RELEASES.values()], check=True)
        for name, commit in artifacts.RELEASES.items():
            artifacts.released_package(commit, SHARE / f"{name}.deb")
    if Image in cases:
        share_compose()
        print("building the image", flush=True)
        if Image in local:
            artifacts.build_with_docker(FOLDER, not options.quick)
        else:
            artifacts.build_without_engine(FOLDER, not options.quick, SHARE / "image.tar")
    with contextlib.ExitStack() as cleanup:
        guest = cleanup.enter_context(contextlib.closing(Guest(FOLDER, SHARE))) if cases - local else None
        for case in cases:
            case.machine, case.share = ThisMachine(SHARE) if case in local else guest, SHARE
            print(f"{case.__name__}: {'on this machine' if case in local else 'in the guest'}", flush=True)
        return 0 if unittest.TextTestRunner(verbosity=2).run(unittest.TestSuite(tests)).wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
