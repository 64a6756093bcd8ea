# SPDX-License-Identifier: Apache-2.0
"""tidy.py <root>: the rules of this project that no compiler checks.

Which folder may include which, which names are forbidden where runs must repeat exactly, how long
files and functions may be, what every file and folder must have, and that links lead somewhere. Reads
the text only. The files are those of git when <root> is a repository, else everything under <root>.
"""
import pathlib
import re
import subprocess
import sys
import urllib.parse

import manual_rules

MAX_FILE_LINES = 1000
MAX_FUNCTION_LINES = 70

# folder: the folders that it may include, and single headers of others. A folder stands for all that
# is in it; where one has rooms, each file below it belongs to a room. Arrows between the rooms of
# store/, and of server/node/, only go downwards in this table, so a circle cannot come back.
STORE = (("base",), ("resp/reply.h", "resp/format.h", "resp/quoted.h"))


def of_store(*rooms):
    """The arrows of a room of store/: what the whole folder may include, and these rooms."""
    return STORE[0] + tuple(f"store/{name}" for name in rooms), STORE[1]


def of_node(*layers: str) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """The arrows of a layer of server/node/: what is below the node, and these layers."""
    below = ("base", "resp", "raft", "disk", "store", "replica", "server/config", "server/startup")
    if "session" in layers:  # each session has an account
        layers += ("scheduling",)
    return below + tuple(f"server/node/{name}" for name in layers), ()


TYPE_FOLDERS = ("strings", "lists", "hashes", "sets", "zsets", "streams", "json", "bloom")
NODE_LAYERS = ("dispatch", "edits", "cross_shard", "forward", "execute", "redis_sync", "backup", "acl", "push",
               "audit", "migration", "capacity", "cluster", "session", "topology", "context")
ARROWS = {
    "base": ((), ()),
    "resp": (("base",), ()),
    "raft": (("base",), ()),
    "disk": (("base",), ("raft/types.h",)),
    "store": of_store("lua", "search", "keys", "geo", *TYPE_FOLDERS, "migration", "entry", "users", "command", "rdb",
                      "keyspace", "tree"),
    "store/lua": of_store("geo", "users", "command", "rdb", "keyspace", "tree"),
    "store/keys": of_store("lists", "hashes", "sets", "zsets", "streams", "command", "rdb", "keyspace",
                           "tree", "users"),
    "store/search": of_store("json", "hashes", "geo", "users", "command", "keyspace", "tree"),
    "store/geo": of_store("zsets", "command", "keyspace", "tree"),
    **{f"store/{name}": of_store("command", "rdb", "keyspace", "tree") for name in TYPE_FOLDERS},
    "store/zsets": of_store("sets", "command", "rdb", "keyspace", "tree"),
    "store/users": of_store("command", "keyspace", "tree"),
    "store/migration": of_store("entry", "command", "keyspace", "tree"),
    "store/entry": of_store("users", "command", "keyspace", "tree"),
    "store/command": of_store("rdb", "keyspace", "tree"),
    "store/rdb": of_store("keyspace", "tree"),
    "store/keyspace": of_store("tree"),
    "store/tree": of_store(),
    "replica": (("base", "raft", "disk", "store"), ("resp/reply.h",)),
    "metrics": (("base",), ()),
    "server/tls": (("base",), ()),
    "server/config": (("base", "resp", "raft", "disk", "store"),
                      ("replica/limits.h", "server/tls/settings.h")),
    "server/startup": (("base", "resp", "raft", "disk", "store", "server/config"), ()),
    "server/archive": (("base", "raft", "disk", "store"), ()),
    "server/import": (("base", "resp", "store"), ()),
    "server/node": of_node(*NODE_LAYERS),
    "server/node/dispatch": of_node(*NODE_LAYERS),
    "server/node/edits": of_node("cross_shard", "audit", "cluster", "session", "topology", "context"),
    "server/node/cross_shard": of_node("forward", "execute", "acl", "push", "session", "topology", "context"),
    "server/node/forward": of_node("execute", "acl", "push", "cluster", "session", "topology", "context"),
    "server/node/execute": of_node("acl", "audit", "push", "capacity", "session", "topology", "context"),
    "server/node/migration": of_node("execute", "capacity", "session", "topology", "context"),
    "server/node/redis_sync": of_node("backup", "capacity", "session", "context"),
    "server/node/backup": of_node("context"),
    "server/node/acl": of_node("audit", "push", "session", "topology", "context"),
    "server/node/audit": of_node("session", "context"),
    "server/node/push": of_node("cluster", "session", "topology", "context"),
    "server/node/capacity": of_node("cluster", "topology", "context"),
    "server/node/cluster": of_node("session", "topology", "context"),
    "server/node/session": of_node("scheduling", "topology", "context"),
    "server/node/scheduling": (("base",), ("raft/limits.h", "server/config/limits.h")),
    "server/node/topology": of_node("context"),
    "server/node/context": of_node(),
    "server/commands": (("base", "resp", "raft", "disk", "store", "replica", "server/config",
                         "server/startup", "server/node"), ("metrics/process.h",)),
    "server/net": (("base", "resp", "raft", "disk", "store", "replica", "server/config",
                    "server/startup", "server/node", "server/tls", "server/import"), ("metrics/process.h",)),
    "server/tool": (("base", "resp", "raft", "disk", "store", "replica", "server/config", "server/net",
                     "server/archive", "server/import", "server/tls"), ()),
    "server": (("base", "resp", "raft", "disk", "store", "replica", "metrics", "server/config",
                "server/node", "server/commands", "server/net", "server/tls", "server/tool",
                "server/startup", "server/archive"), ()),
}
# Libraries, and the folders that may include them.
LIBRARIES = (
    (re.compile(r"^prometheus/"), ("metrics",)),
    (re.compile(r"^civetweb|^CivetServer"), ()),
    (re.compile(r"^boost/asio/ip/(address|network)"), ("server/config", "server/net")),
    (re.compile(r"^boost/asio(?!/ip/(address|network))"), ("server/net",)),
    (re.compile(r"^boost/beast"), ()),
    (re.compile(r"^openssl/"), ("server/net", "server/tls", "store")),
    (re.compile(r"^spdlog/"), ("server", "server/net")),
    (re.compile(r"^absl/strings/"), ()),
)
TEST_FOLDERS = ("tests", "benchmark")

# In these folders, the same input must give the same output on every node and in every run.
DETERMINISTIC = ("raft", "store", "replica", "server/startup", "server/node")
BANNED = (
    (re.compile(r"\b(system|steady|high_resolution|utc|file)_clock\b"), "a clock"),
    (re.compile(r"\b(gettimeofday|clock_gettime|localtime(_r)?|gmtime(_r)?|mktime)\b"), "a clock"),
    (re.compile(r"(?<![\w.>:])(std::)?(time|clock)\s*\("), "a clock"),
    (re.compile(r"(?<![\w.>])(std::)?s?rand(_r|om)?\s*\("), "chance"),
    (re.compile(r"\b(random_device|mt19937(_64)?|default_random_engine|\w+_distribution)\b"),
     "chance"),
    (re.compile(r"\bstd::(j?thread|mutex|shared_mutex|condition_variable|async|future)\b"),
     "threads"),
    (re.compile(r"#\s*include\s*<(thread|mutex|shared_mutex|future|condition_variable|random|"
                r"chrono|ctime|time\.h|pthread\.h)>"), "clocks, chance or threads"),
    (re.compile(r"\bpthread_\w+|\bthread_local\b|\bThread\b"), "threads"),
    (re.compile(r"\b(secure_)?getenv\b"), "the environment"),
    (re.compile(r"\b(strto(f|d|ld)|stof|stod|stold|atof|setlocale|std::locale)\b"),
     "number code that depends on the locale"),
    (re.compile(r"printf\s*\([^;]*%[-+ #0-9.*]*L?[aefgAEFG]"),
     "number code that depends on the locale"),
)
# In server/node, behaviour follows from a row's fields and not from its name. Only these files may compare
# these names, which belong to administrative and connection commands.
NAME_COMPARISON = re.compile(r'(?:(?:\.|->)name|ShortName\(\))\s*(?:[=!]=|\.(?:starts_with|ends_with)\()\s*"([^"]+)"')
COMPARED_NAMES = {
    "audit_arguments.cc": ("function|load", "function|delete", "config|set", "config|get", "acl|setuser",
                           "acl|deluser", "acl|getuser", "acl|dryrun"),
    "audit_log.cc": ("swapdb", "auth"),
    "busy_clients.cc": ("shutdown", "function|stats", "function", "exec"),
    "dispatcher.cc": ("subscribe", "psubscribe"),
}
VAGUE = r"(?:manager|helper|util(?:s|ity|ities)?|impl)"
VAGUE_FILE = re.compile(rf"(?:^|[_\-.]){VAGUE}(?:[_\-.]|$)", re.I)
VAGUE_TYPE = re.compile(r"\b(?:class|struct|union|enum(?:\s+class)?)\s+(?:\[\[\w+\]\]\s*)?"
                        r"(\w*(?:Manager|Helper|Utils?|Utility|Utilities|Impl))\b")
UNFINISHED = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b")
# Paths of one machine do not exist on others.
MACHINE = re.compile(r"(?<![\w.$}~])/(?:home|Users|root|work|mnt|build)/[\w.-]+")
LICENCE = "SPDX-License-Identifier: Apache-2.0"
LICENSED = {".h": "// ", ".cc": "// ", ".py": "# ", ".sh": "# "}
TEXT = {".h", ".cc", ".py", ".sh", ".md", ".txt", ".cmake", ".json", ".yaml", ".yml", ".conf",
        ".service", ".golden", ""}

CODE_BLOCK = re.compile(r"^ *```.*?^ *```", re.M | re.S)
CODE_SPAN = re.compile(r"`[^`\n]*(?:\n[^`\n]+)?`")
# [text](target "title"), and the definition of a reference: [name]: target
LINK = re.compile(r'\]\(([^)\s]+)(?:\s+"[^"]*")?\)|^\[[^\]\n]+\]: +(\S+)', re.M)
PAGE = re.compile(r"(?<![\w/-])docs/[\w/-]+\.md\b")

INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]', re.M)
RAW_STRING = re.compile(r'R"([^\s()\\]{0,16})\((.*?)\)\1"', re.S)
TOKEN = re.compile(r'//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])+\'', re.S)


def without(text, strings_too):
    """Replaces comments (and the text of literals) by blanks. Lines keep their numbers."""
    def blank(found):
        piece = found.group(0)
        if piece[0] == "'" and re.search(r"[0-9a-fA-F]$", text[:found.start()][-1:]):
            return piece  # a digit separator
        if piece[0] in "\"'":
            if not strings_too:
                return piece
            return piece[0] + " " * (len(piece) - 2) + piece[-1]
        return re.sub(r"[^\n]", " ", piece)

    if strings_too:
        text = RAW_STRING.sub(lambda m: '"' + re.sub(r"[^\n]", " ", m.group(0)[2:-1]) + '"', text)
    text = re.sub(r"(?<=[0-9a-fA-F])'(?=[0-9a-fA-F])", "_", text)
    return TOKEN.sub(blank, text)


def functions(text):
    """(first line, last line) of each function at namespace or class level.

    A heuristic for this project's format: the text before a brace shows whether it opens a
    namespace, a type or an initializer.
    """
    text = without(text, strings_too=True)
    text = re.sub(r"^[ \t]*#(?:[^\n]*\\\n)*[^\n]*", lambda m: re.sub(r"[^\n]", " ", m.group(0)),
                  text, flags=re.M)
    found, stack, begin = [], [], 0
    for at, char in enumerate(text):
        if char in ";":
            if not stack or stack[-1][0] != "code":
                begin = at + 1
        elif char == "{":
            head = text[begin:at]
            if stack and stack[-1][0] in ("code", "value"):
                stack.append(("code", None))
                continue
            if at and re.match(r"[\w>]", text[at - 1]):
                stack.append(("value", None))  # member{value}: a body's brace has a blank before it
                continue
            if re.search(r"\bnamespace\b[^()]*$", head) or re.search(r'\bextern\s*"[^"]*"\s*$', head):
                kind = "scope"
            elif re.search(r"\b(class|struct|union|enum)\b[^()=]*(\([^()]*\)[^()=]*)*$", head) \
                    and not re.search(r"\)\s*(const|noexcept|override|final|->[^{]*)*\s*$", head):
                kind = "scope"
            elif re.search(r"\)[^=]*$", head) and not re.search(r"=\s*$|\breturn\b", head):
                kind = "function"
            else:
                kind = "code"
            first = text.count("\n", 0, begin + len(head) - len(head.lstrip())) + 1
            if kind == "function":
                stack.append(("code", first))
            else:
                stack.append((kind, None))
            if kind == "scope":
                begin = at + 1
        elif char == "}":
            kind, first = stack.pop() if stack else ("scope", None)
            if first is not None:
                found.append((first, text.count("\n", 0, at) + 1))
            if kind != "value" and (not stack or stack[-1][0] != "code"):
                begin = at + 1
        elif char == ":" and (not stack or stack[-1][0] != "code"):
            if re.search(r"\b(public|private|protected)\s*$", text[begin:at]):
                begin = at + 1
    return found


def room(name):
    """The folder whose rules apply to this path: server/ and store/ have rooms with their own rules."""
    parts = str(name).split("/")
    depth = 1
    while depth < len(parts) - 1 and has_rooms("/".join(parts[:depth])):
        depth += 1
    return "/".join(parts[:depth])


def has_rooms(folder):
    return any(name.startswith(folder + "/") for name in ARROWS)


def within(folder, folders):
    """Whether folders has this folder, or one that it lies in."""
    return any(folder == name or folder.startswith(name + "/") for name in folders)


def line_of(text, at):
    return text.count("\n", 0, at) + 1


def blanked(text: str) -> str:
    return re.sub(r"[^\n]", " ", text)


def without_code_blocks(markdown: str) -> str:
    """Lines keep their numbers."""
    return CODE_BLOCK.sub(lambda m: blanked(m.group(0)), markdown)


def anchors(markdown: str) -> set[str]:
    """The anchors that GitHub gives to the headings. Repeated headings get -1, -2 and so on."""
    found: set[str] = set()
    for heading in re.findall(r"^#+ +(.*?) *$", without_code_blocks(markdown), re.M):
        text = re.sub(r"\]\([^)]*\)", "", heading)
        anchor = first = re.sub(r"[^\w\- ]", "", text.lower()).replace(" ", "-")
        repeats = 0
        while anchor in found:
            repeats += 1
            anchor = f"{first}-{repeats}"
        found.add(anchor)
    return found


class Tidy:
    def __init__(self, root):
        self.root = pathlib.Path(root)
        self.findings = []

    def say(self, path, line, what):
        self.findings.append(f"{path}:{line}: {what}" if line else f"{path}: {what}")

    def files(self):
        listed = subprocess.run(
            ["git", "-C", str(self.root), "ls-files", "-z", "--cached", "--others",
             "--exclude-standard"], capture_output=True, text=True)
        top = subprocess.run(["git", "-C", str(self.root), "rev-parse", "--show-prefix"],
                             capture_output=True, text=True)
        if listed.returncode == 0 and top.stdout.strip() == "":
            names = [pathlib.PurePosixPath(n) for n in listed.stdout.split("\0") if n]
        else:
            names = [p.relative_to(self.root) for p in self.root.rglob("*") if p.is_file()]
        return sorted(n for n in set(map(pathlib.PurePosixPath, names))
                      if (self.root / n).is_file())

    def includes(self, path, text):
        folder = room(path)
        for found in INCLUDE.finditer(without(text, strings_too=False)):
            kind, name = found.groups()
            line = line_of(text, found.start())
            if kind == "<" or re.match(r"(absl|boost|prometheus|spdlog)/", name):
                for pattern, allowed in LIBRARIES:
                    if pattern.search(name) and not within(folder, allowed + TEST_FOLDERS):
                        self.say(path, line, f"{folder}/ may not include {name}")
                continue
            target = room(name)
            if folder in TEST_FOLDERS or target == folder:
                if "/" not in name:
                    self.say(path, line, f'"{name}": includes are relative to the root')
                continue
            folders, headers = ARROWS[folder]
            if not within(target, folders) and name not in headers:
                self.say(path, line, f"{folder}/ may not include {name}")

    def banned(self, path, text):
        code = without(text, strings_too=False)
        for pattern, what in BANNED:
            for found in pattern.finditer(code):
                self.say(path, line_of(code, found.start()),
                         f"{found.group(0).strip()!r}: {what}, in a folder that must repeat exactly")

    def row_names(self, path: pathlib.PurePosixPath, text: str) -> None:
        code = without(text, strings_too=False)
        for found in NAME_COMPARISON.finditer(code):
            if found.group(1) not in COMPARED_NAMES.get(path.name, ()):
                self.say(path, line_of(code, found.start()), "a command's name is compared: use a field of its row")

    def sizes(self, path, text):
        lines = text.count("\n")
        if lines > MAX_FILE_LINES:
            self.say(path, 0, f"{lines} lines; the limit is {MAX_FILE_LINES}")
        if path.suffix not in (".h", ".cc"):
            return
        for first, last in functions(text):
            if last - first + 1 > MAX_FUNCTION_LINES:
                self.say(path, first, f"a function of {last - first + 1} lines; the limit is "
                                      f"{MAX_FUNCTION_LINES}")

    def words(self, path, text):
        if VAGUE_FILE.search(path.name):
            self.say(path, 0, "a file is named after what it is about")
        ours = path.parts[:2] == ("tests", "tidy")
        if path.suffix in (".h", ".cc"):
            for found in VAGUE_TYPE.finditer(without(text, strings_too=True)):
                self.say(path, line_of(text, found.start()),
                         f"{found.group(1)}: a type is named after what it is about")
        if ours:
            return
        for found in UNFINISHED.finditer(text):
            self.say(path, line_of(text, found.start()), f"{found.group(0)}: do it or leave it out")
        if "__builtin_prefetch" in text and path.name != "prefetch.h":
            self.say(path, line_of(text, text.index("__builtin_prefetch")),
                     "the compiler may drop this: use PrefetchLine of base/prefetch.h")
        for found in MACHINE.finditer(text):
            self.say(path, line_of(text, found.start()), f"{found.group(0)}: a path of one machine")

    def licence(self, path, text):
        if path.suffix not in LICENSED:
            return
        lines = text.split("\n", 2)
        first = lines[1] if text.startswith("#!") and len(lines) > 1 else lines[0]
        if first.rstrip() != LICENSED[path.suffix] + LICENCE:
            self.say(path, 1, f"the first line is '{LICENSED[path.suffix]}{LICENCE}'")
        if path.suffix == ".h" and "#pragma once" not in text:
            self.say(path, 1, "no #pragma once")

    def links(self, path: pathlib.PurePosixPath, text: str) -> None:
        """Each relative link of a Markdown file leads to a file, and to a heading if it names one."""
        prose = CODE_SPAN.sub(lambda m: blanked(m.group(0)), without_code_blocks(text))
        for found in LINK.finditer(prose):
            link = found.group(1) or found.group(2)
            if re.match(r"[a-z][a-z0-9+.-]*:", link):
                continue
            name, _, anchor = urllib.parse.unquote(link).partition("#")
            target = (self.root / path.parent / name if name else self.root / path).resolve()
            line = line_of(prose, found.start())
            if not target.exists() or not target.is_relative_to(self.root.resolve()):
                self.say(path, line, f"{link}: a link to no file of this repository")
            elif anchor and target.suffix == ".md" and anchor not in anchors(target.read_text("utf-8")):
                self.say(path, line, f"{link}: a link to no heading")

    def pages(self, path: pathlib.PurePosixPath, text: str) -> None:
        """Messages, comments and configuration files name pages by their path from the root."""
        for found in PAGE.finditer(text):
            if not (self.root / found.group(0)).is_file():
                self.say(path, line_of(text, found.start()), f"{found.group(0)}: no such page")

    def readmes(self, files):
        folders = {p.parts[0] for p in files if len(p.parts) > 1 and not p.parts[0].startswith(".")}
        for folder in sorted(folders - {"cmake", "scripts", "docs"}):
            if pathlib.PurePosixPath(folder, "README.md") not in files:
                self.say(folder, 0, "no README.md")

    def run(self):
        files = self.files()
        version = manual_rules.version_of(self.root)
        for path in files:
            if path.suffix not in TEXT:
                continue
            try:
                text = (self.root / path).read_text(encoding="utf-8")
            except UnicodeDecodeError:
                continue
            self.words(path, text)
            self.licence(path, text)
            if path.suffix == ".md":
                self.links(path, text)
                for at, what in manual_rules.page_faults(str(path), text, version):
                    self.say(path, line_of(text, at), what)
            if path.parts[:2] != ("tests", "tidy"):
                self.pages(path, text)
            if path.suffix in (".h", ".cc", ".py"):
                self.sizes(path, text)
            if path.suffix in (".h", ".cc"):
                if room(path) in tuple(ARROWS) + TEST_FOLDERS:
                    self.includes(path, text)
                elif has_rooms(path.parts[0]):
                    self.say(path, 0, f"{room(path)}/ is no room of the table ARROWS in tests/tidy/tidy.py")
            if path.suffix in (".h", ".cc") and within(room(path), DETERMINISTIC):
                self.banned(path, text)
            if path.suffix in (".h", ".cc") and within(room(path), ("server/node",)):
                self.row_names(path, text)
        self.readmes(set(files))
        if version:
            for page, what in manual_rules.lost_answers(self.root):
                self.say(page, 0, what)
        return self.findings


def main():
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    findings = Tidy(sys.argv[1]).run()
    for finding in findings:
        print(finding)
    print(f"{len(findings)} findings" if findings else "tidy")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
