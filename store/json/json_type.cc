// SPDX-License-Identifier: Apache-2.0
#include "store/json/json_type.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "store/json/cbor.h"
#include "store/json/document.h"
#include "store/json/limits.h"
#include "store/json/parser.h"
#include "store/json/printer.h"

namespace kvorum::store::json {
namespace {

constexpr CommandTable kJsonTables[] = {JsonReadCommands, JsonSetCommands, JsonScalarCommands,
                                        JsonArrayCommands};

// Both have one string. All servers read the text, and Redis 8.8 writes CBOR.
constexpr ModuleId kAsText("ReJSON-RL", 3);
constexpr ModuleId kAsCbor("ReJSON-RL", 4);
constexpr ModuleId kJsonModules[] = {kAsText, kAsCbor};

bool LoadDocument(RdbType /*type*/, RdbReader& in, Document& document) {
  const bool is_text = ModuleId(in.Length()) == kAsText;
  std::string room;
  const std::string_view bytes = TakeModuleString(in, room);
  if (!TakeModuleField(in, ModuleField::kEnd)) return false;
  std::string value;
  Scratch scratch(in.most_scratch());
  const bool is_valid = is_text ? Parse(bytes, value, nullptr, scratch).has_value()
                                : ParseCbor(bytes, in.expansion_left(), value, scratch);
  if (scratch.has_failed()) return in.Expand(in.expansion_left() + 1);
  if (!in.Expand(value.size()) || !is_valid) return false;
  const Extent extent = ExtentOf(Node(value.data()));
  if (extent.text_bytes > kMaxTextBytes) return false;
  document.Assign(value, extent);
  return true;
}

class DocumentWriter final : public RdbValueWriter {
 public:
  explicit DocumentWriter(const Document& document)
      : document_(document), printer_(document.root()) {}

  [[nodiscard]] RdbType type() const override { return RdbType::kModule; }
  bool Next(size_t budget, std::string& out) override {
    if (!std::exchange(has_begun_, true)) {
      PutRdbLength(out, kAsText.bits());
      BeginModuleString(out, document_.text_bytes());
    }
    if (printer_.PrintUpTo(out.size() + std::min(budget, SIZE_MAX - out.size()), out)) return true;
    PutModuleField(out, ModuleField::kEnd);
    return false;
  }

 private:
  const Document& document_;
  Printer printer_;
  bool has_begun_ = false;
};

std::unique_ptr<RdbValueWriter> WriteDocument(const Collection& document,
                                              const RdbPurpose& /*purpose*/) {
  return std::make_unique<DocumentWriter>(static_cast<const Document&>(document));
}

CommandWords ReadDocument(const std::string& key, int64_t /*size*/) { return {"JSON.GET", key}; }

// Servers order members differently, and RedisJSON reads some doubles with a wrong last digit.
bool ValuesAgree(Node a, Node b) {
  constexpr double kTolerance = 1e-14;
  if (a.kind() != b.kind()) return false;
  if (a.kind() == Kind::kNumber && (a.tag() == Tag::kDouble || b.tag() == Tag::kDouble))
    return std::fabs(a.AsDouble() - b.AsDouble()) <= kTolerance * std::fabs(a.AsDouble());
  if (!a.is_container()) return a.bytes() == b.bytes();
  const auto children_of = [](Node parent) {
    std::vector<Child> all;
    Child child;
    for (Children children(parent); children.Next(child);) all.push_back(child);
    std::ranges::stable_sort(all, {}, &Child::name);
    return all;
  };
  return std::ranges::equal(children_of(a), children_of(b),
                            [](const Child& own, const Child& other) {
                              return own.name == other.name && ValuesAgree(own.node, other.node);
                            });
}

bool DocumentsAgree(const ShownValue& a, const ShownValue& b) {
  std::string values[2];
  return a == b || (a.content.size() == 1 && b.content.size() == 1 &&
                    Parse(a.content[0], values[0]) && Parse(b.content[0], values[1]) &&
                    ValuesAgree(Node(values[0].data()), Node(values[1].data())));
}

}  // namespace

constinit const TypeRow kJsonType{
    .type = Document::kType,
    .name = "ReJSON-RL",
    .level = kModulesLevel,
    .commands = kJsonTables,
    .comparison = {"EXISTS", ReadDocument, DocumentsAgree},
    .create = CreateValue<Document>,
    .rdb_modules = kJsonModules,
    .load_rdb = LoadValueWith<Document, LoadDocument>,
    .write_rdb = WriteDocument,
};

}  // namespace kvorum::store::json
