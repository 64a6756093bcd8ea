# SPDX-License-Identifier: Apache-2.0
"""Builds what the tests install: the packages of releases, and the image."""
import platform
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from debian_root import minimal_system, run
from kvorum_releases import NEWEST
from released_programs import released_program

SOURCE = Path(__file__).resolve().parents[2]
IMAGE = "kvorum-deploy-test"
RELEASES = {"released": NEWEST}  # by the name of the package's file
PROGRAMS = ("kvorum-server", "kvorum-tool")
CERTIFICATES = Path("/etc/ssl/certs/ca-certificates.crt")


def released_package(commit: str, target: Path) -> None:
    """That release's own packaging, with its programs copied instead of compiled."""
    with tempfile.TemporaryDirectory() as name:
        tree = Path(name)
        run("git", "-C", SOURCE, "archive", "--output", tree / "source.tar", commit)
        run("tar", "-xf", tree / "source.tar", "-C", tree)
        run("cmake", "-S", tree, "--preset", "release", "-DKVORUM_TESTS=OFF", "-DKVORUM_BENCHMARKS=OFF")
        build = tree / "build/release"
        (tree / "build/distribution").symlink_to(build)  # what 0.8.0 packs
        (build / "bin").mkdir(exist_ok=True)
        programs = [shutil.copy(released_program(commit, name, tree), build / "bin" / name) for name in PROGRAMS]
        run(tree / "scripts/package-manual", *programs, tree / "deploy/kvorum.conf", build / "manual")
        script = tree / "scripts/package"
        lines = script.read_text().splitlines(keepends=True)
        builds = ("scripts/build ", "cmake --build ")
        script.write_text("".join(line for line in lines if not line.lstrip().startswith(builds)))
        # Without git, the package's version would have the present time, and be the newer one.
        run("env", "SOURCE_DATE_EPOCH=0", "OPTIMIZED=no", script)
        shutil.copy(next(tree.glob("build/kvorum_*.deb")), target)


def base_release(compiles: bool) -> str:
    """The programs of build/release need the libraries of this machine's Debian release."""
    if compiles:
        return str(re.findall(r"^ARG DEBIAN=(\d+)$", (SOURCE / "Dockerfile").read_text(), re.M)[0])
    return platform.freedesktop_os_release()["VERSION_ID"]


def dockerfile(folder: Path, compiles: bool) -> list[object]:
    """The options of a build. Unless it `compiles`, the programs of build/release replace the build stage."""
    if compiles:
        return ["--file", SOURCE / "Dockerfile", SOURCE]
    run("cmake", "--install", SOURCE / "build/release", "--component", "programs", "--strip",
        "--prefix", folder / "programs/out")
    text = (SOURCE / "Dockerfile").read_text()
    (folder / "Dockerfile").write_text(f"ARG DEBIAN={base_release(compiles)}" + text[text.rindex("\nFROM "):])
    return ["--build-context", f"build={folder}/programs", "--file", folder / "Dockerfile", SOURCE]


def build_with_docker(folder: Path, compiles: bool) -> None:
    run("docker", "build", "--tag", IMAGE, *dockerfile(folder, compiles))


def stand_in(buildah: list[str], name: str, files: dict[Path, str]) -> None:
    """Stores an image of these files under the name of a public one. A tar file is unpacked."""
    base = subprocess.check_output([*buildah, "from", "scratch"], text=True).strip()
    for source, target in files.items():
        run(*buildah, "add", "--quiet", base, source, target)
    run(*buildah, "config", "--env", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", base)
    run(*buildah, "commit", "--quiet", "--rm", "--format", "docker", base, f"docker.io/{name}")


def build_without_engine(folder: Path, compiles: bool, target: Path) -> None:
    """Writes an archive for `docker load`. Buildah runs each step in a chroot, at this machine's speed."""
    release = base_release(compiles)
    with tempfile.TemporaryDirectory(dir=folder) as storage:
        buildah = ["buildah", "--storage-driver", "vfs", "--root", f"{storage}/root", "--runroot", f"{storage}/run"]
        stand_in(buildah, f"library/debian:{release}-slim", {minimal_system(folder, release): "/"})
        if compiles:
            micromamba = shutil.which("micromamba") or sys.exit("without Docker, the image needs micromamba in PATH")
            stand_in(buildah, "mambaorg/micromamba:latest",
                     {Path(micromamba).resolve(): "/bin/micromamba", CERTIFICATES: str(CERTIFICATES)})
        run(*buildah, "build", "--isolation", "chroot", "--pull-never", "--format", "docker", "--tag", IMAGE,
            *dockerfile(folder, compiles))
        target.unlink(missing_ok=True)
        run(*buildah, "push", "--quiet", IMAGE, f"docker-archive:{target}:{IMAGE}:latest")
