# SPDX-License-Identifier: Apache-2.0
"""Puts each kind of fault into a small tree. The tool must find it and nothing else."""
import pathlib
import tempfile
import unittest

import manual_rules
from tidy import Tidy, functions

HEAD = "// SPDX-License-Identifier: Apache-2.0\n"
LONG = "void Long() {\n" + "  Step();\n" * 70 + "}\n"


class TidyTest(unittest.TestCase):
    def findings(self, files):
        with tempfile.TemporaryDirectory() as root:
            tree = {folder + "/README.md": "# x\n" for folder in {f.split("/")[0] for f in files}}
            tree.update(files)
            for name, text in tree.items():
                path = pathlib.Path(root, name)
                path.parent.mkdir(parents=True, exist_ok=True)
                if text is not None:
                    path.write_text(text)
            return Tidy(root).run()

    def clean(self, name, text):
        self.assertEqual(self.findings({name: text}), [])

    def finds(self, expected, name, text, count=1):
        found = self.findings({name: text})
        self.assertEqual(len(found), count, found)
        self.assertTrue(all(expected in f for f in found), found)
        self.assertTrue(all(f.startswith(name) for f in found), found)

    def test_names_of_rows(self):
        for test in ('row.name == "get"', 'step->name != "get"', 'row.name.starts_with("eval")'):
            self.finds("name is compared", "server/node/dispatch/dispatcher.cc", HEAD + f"bool is = {test};\n")
        self.clean("server/node/dispatch/dispatcher.cc", HEAD + 'bool is = row.name == "subscribe";\n')

    def test_older_releases_in_the_manual(self):
        text = "Release 0.4.0. It has [feature level](README.md) 9.\n"
        self.finds("older releases", "docs/operate.md", text, count=2)
        self.clean("docs/upgrading.md", text)
        self.clean("docs/internals/a.md", "Release 0.4.0\n")
        self.clean("docs/a.md", "127.0.0.1, 0.0.0.0 and Lua 5.1.5\n")

    def test_measured_figures_in_the_manual(self):
        for text in "48,708/s", "a median of 21 ms", "at commit 5593c2a1", "| 0.75 x |":
            self.finds("measured figure", "docs/a.md", text)
            self.clean("docs/a.md", f"<!-- figures: a -->\n{text}\n<!-- end -->\nThe limit is 64 MiB/s.")

    def test_long_cells_in_the_manual(self):
        self.finds("make it a section", "docs/a.md", "| One. **Two.** `three` too. Four. |\n")
        self.clean("docs/a.md", "| One. Two `a. B`. Three. | Four. |\n")

    def test_what_releases_name_in_the_manual(self):
        self.assertTrue(manual_rules.version_of(pathlib.Path(__file__).resolve().parents[2]))
        with tempfile.TemporaryDirectory() as folder:
            root = pathlib.Path(folder)
            (root / "docs").mkdir()
            (root / "CMakeLists.txt").write_text("project(kvorum VERSION 0.7.0)")
            (root / "docs/troubleshooting.md").write_text("## Capacity alerts\n[Node alerts](.) [Quorum loss](.)")
            found = "\n".join(Tidy(root).run())
        for lost in "docs/limits.md", "#Node alerts", "Two clusters":
            self.assertIn(lost, found)
        self.assertNotRegex(found, "Capacity alerts|Quorum loss")

    def test_arrows(self):
        allowed = {
            "base/a.cc": "base/b.h", "resp/a.cc": "base/b.h", "raft/a.cc": "base/b.h",
            "disk/a.cc": "raft/types.h", "store/a.cc": "resp/reply.h", "replica/a.cc": "disk/wal.h",
            "metrics/a.cc": "base/b.h", "server/a.cc": "metrics/catalog.h",
            "tests/a/b.cc": "server/node/node.h", "store/lua/a.cc": "store/command/call.h",
            "replica/b.cc": "store/keyspace/feature.h", "store/b.cc": "store/lists/a.h",
            "server/node/a.cc": "server/node/push/b.h", "server/net/a.cc": "server/node/session/b.h",
            "server/node/forward/a.cc": "server/node/execute/b.h",
        }
        for name, header in allowed.items():
            self.clean(name, HEAD + f'#include "{header}"\n')
        refused = {
            "base/a.cc": ("resp/b.h", "raft/b.h", "server/b.h"),
            "resp/a.cc": ("store/b.h", "raft/types.h"),
            "raft/a.cc": ("disk/wal.h", "store/b.h", "resp/reply.h", "metrics/b.h"),
            "disk/a.cc": ("raft/core.h", "store/b.h"),
            "store/a.cc": ("raft/types.h", "resp/parser.h", "disk/wal.h", "server/node/node.h"),
            "replica/a.cc": ("server/node/node.h", "metrics/b.h", "resp/parser.h"),
            "metrics/a.cc": ("server/node/node.h", "store/b.h"),
            "server/a.cc": ("tests/fixture.h",),
            "server/node/a.cc": ("server/commands/b.h", "server/net/b.h", "metrics/b.h"),
            "server/node/dispatch/a.cc": ("server/node/node.h", "server/commands/b.h"),
            "server/node/execute/a.cc": ("server/node/forward/b.h", "server/node/dispatch/b.h"),
            "server/node/session/a.cc": ("server/node/push/b.h", "server/node/node.h"),
            "server/commands/a.cc": ("server/net/b.h",),
            "server/net/a.cc": ("server/commands/b.h",),
            "server/config/a.cc": ("server/node/b.h", "server/net/b.h"),
            "store/tree/a.cc": ("store/keyspace/b.h", "store/machine.h", "raft/types.h"),
            "store/keyspace/a.cc": ("store/command/b.h", "store/machine.h"),
            "store/lists/a.cc": ("store/hashes/b.h", "store/machine.h"),
        }
        for name, headers in refused.items():
            for header in headers:
                self.finds(header, name, HEAD + f'#include "{header}"\n')

    def test_a_new_room_needs_its_arrows(self):
        self.finds("no room", "store/misc/a.cc", HEAD)
        self.finds("no room", "server/misc/a.cc", HEAD)
        self.finds("no room", "server/node/misc/a.cc", HEAD)

    def test_includes_start_at_the_root(self):
        self.finds("relative to the root", "tests/a/b.cc", HEAD + '#include "fixture.h"\n')

    def test_libraries(self):
        self.clean("metrics/a.cc", HEAD + "#include <prometheus/registry.h>\n")
        self.clean("server/net/a.cc", HEAD + "#include <boost/asio/ip/tcp.hpp>\n")
        self.clean("server/config/a.cc", HEAD + "#include <boost/asio/ip/address.hpp>\n")
        self.finds("asio", "server/config/a.cc", HEAD + "#include <boost/asio/ip/tcp.hpp>\n")
        self.finds("asio", "server/node/a.cc", HEAD + "#include <boost/asio/ip/address.hpp>\n")
        self.finds("prometheus", "server/a.cc", HEAD + "#include <prometheus/registry.h>\n")
        self.finds("civetweb", "store/a.cc", HEAD + "#include <civetweb.h>\n")
        self.finds("asio", "replica/a.cc", HEAD + "#include <boost/asio.hpp>\n")
        self.finds("beast", "server/a.cc", HEAD + "#include <boost/beast.hpp>\n")
        self.finds("absl", "store/a.cc", HEAD + '#include "absl/strings/str_cat.h"\n')

    def test_banned_names(self):
        for code in ("auto t = std::chrono::steady_clock::now();", "auto t = time(nullptr);",
                     "auto t = std::time(nullptr);", "int r = rand();", "srand(1);",
                     "std::random_device entropy;", "std::thread t;", "std::mutex m;",
                     "thread_local int x;", 'getenv("HOME");', "double d = strtod(s, nullptr);",
                     "double d = std::stod(s);", 'setlocale(LC_ALL, "");',
                     'snprintf(b, 9, "%.17g", d);', 'std::printf("%f", d);', "clock_gettime(c, &t);",
                     "#include <thread>", "#include <random>", "#include <chrono>"):
            for folder in ("raft", "store", "store/lua", "replica", "server/node"):
                self.finds("must repeat exactly", f"{folder}/a.cc", HEAD + code + "\n")
            self.clean("server/a.cc", HEAD + code + "\n")

    def test_names_that_only_look_banned(self):
        for code in ("// time(nullptr) would be wrong here", "/* rand() */", "Wall time(now);"[5:6],
                     "x.time();", "int strand(int);", "EndTime(now);", 'printf("%d", x);',
                     "int64_t expire_time(int);", 'snprintf(b, 9, "%u%%", x);'):
            self.clean("store/a.cc", HEAD + code + "\n")

    def test_sizes(self):
        self.clean("base/a.cc", HEAD + "\n" * 999)
        self.finds("1001 lines", "base/a.cc", HEAD + "\n" * 1000)
        self.finds("72 lines", "base/a.cc", HEAD + LONG)
        self.finds("72 lines", "base/a.h", HEAD + "#pragma once\nnamespace a {\nnamespace {\n" + LONG + "}\n}\n")
        self.finds("72 lines", "base/a.h", HEAD + "#pragma once\nclass A final : public B {\n public:\n" + LONG + "};\n")
        self.finds("72 lines", "base/a.cc", HEAD + "A::A(int b)\n    : b_{b} {\n" + "  Step();\n" * 69 + "}\n",
                   count=1)
        self.finds("72 lines", "base/a.cc", HEAD + "TEST(A, B) {\n" + "  Step();\n" * 70 + "}\n")
        self.clean("base/a.cc", HEAD + LONG.replace("  Step();\n", "", 2))

    def test_tables_types_and_namespaces_are_no_functions(self):
        rows = '    {.name = "a(b) {", .arity = 2},\n' * 100
        self.clean("base/a.cc", HEAD + "namespace a {\nconstexpr Row kRows[] = {\n" + rows + "};\n}\n")
        self.clean("base/a.cc", HEAD + "struct A {\n" + "  int a = 0;\n" * 100 + "};\n")
        self.clean("base/a.cc", HEAD + "enum class A : int {\n" + "  kA,\n" * 100 + "};\n")

    def test_braces_in_literals_do_not_count(self):
        text = "void A() {\n  Put(\"{{{\");\n  Put('{');\n  int n = 1'000;\n  Put(R\"(} {)\");\n}\n"
        self.assertEqual(functions(text * 3), [(1, 6), (7, 12), (13, 18)])

    def test_licence_and_guard(self):
        self.finds("first line", "base/a.cc", "int a;\n")
        self.finds("first line", "tests/a.py", "print()\n")
        self.clean("tests/a.py", "#!/usr/bin/env python3\n# SPDX-License-Identifier: Apache-2.0\n")
        self.finds("#pragma once", "base/a.h", HEAD + "int a;\n")

    def test_words(self):
        self.finds("TODO", "base/a.cc", HEAD + "// TODO: later\n")
        self.finds("PrefetchLine", "base/a.cc", HEAD + "void F() { __builtin_prefetch(0); }\n")
        self.finds("FIXME", "docs/a.md", "FIXME\n")
        self.finds("SlotManager", "base/a.cc", HEAD + "class SlotManager {};\n")
        self.finds("TextUtils", "base/a.cc", HEAD + "struct TextUtils;\n")
        self.finds("CoreImpl", "base/a.cc", HEAD + "class CoreImpl;\n")
        for name in ("base/text_util.cc", "base/helpers_helper.cc", "base/impl.cc", "base/slot_manager.cc"):
            self.finds("named after", name, HEAD)
        self.clean("base/simple.cc", HEAD + "class Simplifier;\n")

    def test_machine_paths(self):
        self.finds("one machine", "docs/a.md", "see " + "/home" + "/joe/src\n")
        self.finds("one machine", "base/a.cc", HEAD + '"' + "/work" + '/main/x"\n')
        self.clean("docs/a.md", "`build/release/bin` and https://example.com/home/page and ./build/x\n")

    def test_links(self):
        self.finds("no file", "docs/a.md", "[b](b.md) ![picture](b.png)\n\n[name]: c.md\n", count=3)
        self.finds("no file", "docs/a.md", "[outside](../..)\n")
        self.finds("no file", "docs/a.md", "[`code` over\ntwo lines](b.md)\n")
        self.clean("docs/a.md", "[a](README.md) [b](../docs) [c](https://example.com/b.md#c) `t[1](x)`\n"
                                "```\n[d](b.md)\n```\n")

    def test_anchors(self):
        page = "# Using a `redis.conf`, twice\n## Disk\n## Disk\n```\n# comment\n```\n"
        self.clean("docs/a.md", page + "[a](#using-a-redisconf-twice) [b](a.md#disk-1) [c](README.md#x)\n")
        for link in ("#disk-2", "#comment", "#Disk", "README.md#disk"):
            self.finds("no heading", "docs/a.md", page + f"[a]({link})\n")

    def test_pages_named_in_code(self):
        self.finds("no such page", "base/a.cc", HEAD + "// See docs/gone.md.\n")
        self.assertEqual(self.findings({"base/a.cc": HEAD + "// docs/a.md\n", "docs/a.md": ""}), [])

    def test_every_folder_has_a_readme(self):
        found = self.findings({"base/a.cc": HEAD, "base/README.md": None})
        self.assertEqual(found, ["base: no README.md"])


if __name__ == "__main__":
    unittest.main()
