# SPDX-License-Identifier: Apache-2.0
"""The newest Redis and Valkey of Debian's packages, in a folder of their own.

debootstrap unpacks a small Debian there. Its programs start with its own loader and libraries, and
see this machine's files. Takes a minute and 250 MB, once.
"""
import os
import platform
import shutil
import subprocess
import sys

SUITE = "sid"
PROGRAMS = {"redis8": "redis-server", "valkey": "valkey-server"}


def command_of(folder, program):
    """The command that starts the program, or None."""
    for machine in (platform.machine() + "-linux-gnu",):
        libraries = os.path.join(folder, "usr/lib", machine)
        binary = os.path.join(folder, "usr/bin", program)
        loaders = [os.path.join(folder, "usr", where, name)
                   for where, name in (("lib64", "ld-linux-x86-64.so.2"), ("lib", "ld-linux-aarch64.so.1"))]
        for loader in loaders:
            if os.path.exists(loader) and os.path.exists(binary):
                return [loader, "--library-path", libraries, binary]
    return None


def find(folder):
    folder = os.path.abspath(folder)
    found = {name: command_of(folder, program) for name, program in PROGRAMS.items()}
    if not found["valkey"] and (installed := shutil.which(PROGRAMS["valkey"])):
        found["valkey"] = [installed]
    return {name: command for name, command in found.items() if command}


def prepare(folder):
    """(commands by name, a message about missing ones or '')"""
    found = find(folder)
    if len(found) == len(PROGRAMS):
        return found, ""
    debootstrap = shutil.which("debootstrap", path=os.environ.get("PATH", "") + ":/usr/sbin:/sbin")
    if debootstrap is None:
        return found, "The newest Redis and Valkey are left out: no debootstrap here."
    if os.geteuid() != 0:
        return found, "The newest Redis and Valkey are left out: debootstrap needs root."
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(os.path.dirname(os.path.abspath(folder)), exist_ok=True)
    log = os.path.abspath(folder) + ".log"
    with open(log, "wb") as out:
        done = subprocess.run([debootstrap, "--variant=minbase", "--include=valkey-server,redis-server",
                               SUITE, folder], stdout=out, stderr=out, stdin=subprocess.DEVNULL)
    if done.returncode != 0:
        return {}, f"The newest Redis and Valkey are left out: debootstrap failed, see {os.path.relpath(log)}."
    return find(folder), ""


def valkey_or_exit(folder: str | os.PathLike[str]) -> list[str]:
    """The command of the newest Valkey, which is kept below this folder."""
    newer, why_not = prepare(os.path.join(folder, SUITE))
    if "valkey" not in newer:
        sys.exit(f"This comparison needs Valkey. {why_not}")
    return list(newer["valkey"])


def version(command):
    """'8.0.2', or '?'."""
    done = subprocess.run([*command, "--version"], capture_output=True, text=True)
    words = dict(word.split("=", 1) for word in done.stdout.split() if "=" in word)
    return words.get("v", "?")
