// SPDX-License-Identifier: Apache-2.0
#include "store/search/pipeline.h"

#include <algorithm>
#include <map>
#include <ranges>

#include "store/search/parts.h"

namespace kvorum::store::search {
namespace {

using StepKind = PipelineStep::Kind;

std::string_view WithoutAt(std::string_view name) {
  return name.substr(name.starts_with('@') ? 1 : 0);
}

std::string DefaultNameOf(const PipelineStep& reducer) {
  std::string name = "__generated_alias" + std::string(reducer.text);
  for (size_t i = 0; i < reducer.words.size(); ++i)
    name.append(i == 0 ? "" : ",").append(WithoutAt(reducer.words[i]));
  std::ranges::transform(name, name.begin(), resp::ToLower);
  return name;
}

std::optional<PipelineStep> TakeOneStep(Arguments& in) {
  const auto named = [&in](PipelineStep step) {
    if (in.Take("AS")) step.name = in.Next();
    return step;
  };
  if (in.Take("LOAD")) {
    if (in.Take("*")) return PipelineStep{StepKind::kLoadAll};
    return PipelineStep{StepKind::kLoad, in.List(3 * kMaxColumns)};
  }
  if (in.Take("APPLY")) return named({.kind = StepKind::kApply, .text = in.Next()});
  if (in.Take("FILTER")) return PipelineStep{.kind = StepKind::kFilter, .text = in.Next()};
  if (in.Take("GROUPBY")) return PipelineStep{StepKind::kGroup, in.List(kMaxColumns)};
  if (in.Take("REDUCE")) {
    const std::string_view function = in.Next();
    return named({StepKind::kReduce, in.List(kMaxColumns), function});
  }
  if (in.Take("SORTBY")) {
    PipelineStep step{StepKind::kArrange, in.List(2 * kMaxColumns)};
    if (const size_t most = in.Take("MAX") ? in.Number(0, INT64_MAX) : 0; most != 0)
      step.count = most;
    return step;
  }
  if (!in.Take("LIMIT")) return std::nullopt;
  return PipelineStep{.kind = StepKind::kArrange,
                      .offset = in.Number(0, INT64_MAX),
                      .count = in.Number(0, INT64_MAX)};
}

void AddArrangement(PipelineStep step, bool is_limit, std::vector<PipelineStep>& steps) {
  const auto earlier = std::ranges::find_last_if(steps, [](const PipelineStep& one) {
                         return one.kind == StepKind::kArrange || one.kind == StepKind::kGroup ||
                                one.kind == StepKind::kFilter;
                       }).begin();
  if (earlier == steps.end() || earlier->kind != StepKind::kArrange ||
      (!is_limit && !earlier->words.empty()))
    return steps.push_back(step);
  if (is_limit) {
    step.words = earlier->words;
    *earlier = step;
    return;
  }
  // The sort stays behind the steps that compute its keys.
  step.offset = earlier->offset;
  if (!step.count) step.count = earlier->count;
  steps.erase(earlier);
  steps.push_back(step);
}

}  // namespace

bool TakePipelineStep(Arguments& in, std::vector<PipelineStep>& steps) {
  const bool is_limit = Arguments(in).Take("LIMIT");
  const std::optional<PipelineStep> step = TakeOneStep(in);
  if (!step) return false;
  step->kind == StepKind::kArrange ? AddArrangement(*step, is_limit, steps)
                                   : steps.push_back(*step);
  if (steps.size() > kMaxStages)
    in.Fail("an aggregation has at most " + std::to_string(kMaxStages) + " steps");
  return true;
}

void ReplyColumns(const Tuple& tuple, const std::vector<std::string>& columns, resp::Reply& reply) {
  const auto is_shown = [&](size_t i) {
    return !tuple.values[i].is_missing() && columns[i] != kWordsColumn;
  };
  const auto is_other = [&](const auto& other) {
    return !std::ranges::contains(columns, other.first);
  };
  auto shown = std::views::iota(size_t{0}, tuple.values.size()) | std::views::filter(is_shown);
  auto others = tuple.others | std::views::filter(is_other);
  reply.Map(static_cast<size_t>(std::ranges::distance(shown) + std::ranges::distance(others)));
  for (const size_t i : shown) {
    reply.Bulk(columns[i]);
    ReplyValue(tuple.values[i], reply);
  }
  for (const auto& [name, text] : others) {
    reply.Bulk(name);
    reply.Bulk(text);
  }
}

class Pipeline::Compiler {
 public:
  Compiler(Pipeline& pipeline, const Input& input)
      : pipeline_(pipeline), columns_(pipeline.columns_), input_(input) {}

  Parsed<> Compile(std::span<const PipelineStep> steps) {
    for (const VectorClause& clause : input_.query.vectors) {
      if (!clause.name.empty()) ColumnOf(clause.name);
    }
    for (const Property& property : input_.loaded) {
      if (by_name_.contains(property.name))
        Fail("the property " + Quoted(property.name) + " appears twice");
      AddLoad(property);
    }
    while (!steps.empty() && error_.empty()) {
      size_t used = 1;
      while (steps[0].kind == StepKind::kGroup && used < steps.size() &&
             steps[used].kind == StepKind::kReduce)
        ++used;
      AddStep(steps.front(), steps.subspan(1, used - 1));
      steps = steps.subspan(used);
    }
    if (!error_.empty()) return std::unexpected(error_);
    if (input_.normalizes_score) AddNormalization();
    return {};
  }

 private:
  void Fail(const std::string& error) {
    if (error_.empty()) error_ = error;
  }

  size_t AddColumn(std::string_view name) {
    const size_t column = by_name_.try_emplace(std::string(name), columns_.size()).first->second;
    if (column == kMaxColumns)
      Fail("there are at most " + std::to_string(kMaxColumns) + " properties");
    if (column == columns_.size()) columns_.emplace_back(name);
    return column;
  }

  size_t AddLoad(Property property) {
    const size_t column = AddColumn(property.name);
    const Schema& schema = input_.schema;
    const Field* const field =
        property.kind == Property::Kind::kField ? &schema.fields[property.number] : nullptr;
    const bool is_stored = field != nullptr || property.kind == Property::Kind::kOther;
    pipeline_.loads_.emplace_back(
        Loaded{.property = std::move(property),
               .ignores_case = field != nullptr && field->is_sortable && !field->sorts_raw &&
                               field->type <= FieldType::kTag,
               .is_array = is_stored && schema.is_json && input_.options.dialect >= 3},
        column);
    pipeline_.loaded_columns_ = columns_.size();
    return column;
  }

  Property PropertyOf(std::string_view name) {
    if (name == kWordsColumn) return {.kind = Property::Kind::kWords, .name = std::string(name)};
    if (name == kScoreProperty && input_.has_score)
      return {.kind = Property::Kind::kScore, .name = std::string(name)};
    return FindProperty(name, input_.schema, input_.query, error_);
  }

  void AddNormalization() {
    std::vector<size_t> scores;
    for (const auto& [loaded, column] : pipeline_.loads_) {
      if (loaded.property.kind == Property::Kind::kScore) scores.push_back(column);
    }
    pipeline_.stages_.insert(pipeline_.stages_.begin(), {MakeNormalize(std::move(scores)), 0});
  }

  void NeedElements(size_t column) {
    for (auto& [loaded, its_column] : pipeline_.loads_) {
      if (its_column != column || loaded.is_array ||
          loaded.property.kind != Property::Kind::kField ||
          input_.schema.fields[loaded.property.number].type == FieldType::kVector)
        continue;
      loaded.needs_elements = pipeline_.loads_elements_ = true;
    }
  }

  // Until the first GROUPBY, a property of the schema is loaded when it is named.
  std::optional<size_t> FindColumn(std::string_view name) {
    if (const auto found = by_name_.find(name); found != by_name_.end()) return found->second;
    if (is_grouped_) return std::nullopt;
    Property property = PropertyOf(name);
    if (property.kind == Property::Kind::kOther && !pipeline_.loads_all_) return std::nullopt;
    return AddLoad(std::move(property));
  }

  size_t ColumnOf(std::string_view name) {
    const std::optional<size_t> column = FindColumn(WithoutAt(name));
    if (!column) Fail("the property " + Quoted(name) + " is neither loaded nor in the schema");
    return column.value_or(0);
  }

  void AddStage(std::unique_ptr<Stage> stage) {
    pipeline_.stages_.push_back({std::move(stage), columns_.size()});
  }

  void AddStep(const PipelineStep& step, std::span<const PipelineStep> reducers) {
    switch (step.kind) {
      case StepKind::kLoad:
      case StepKind::kLoadAll:
        return AddLoads(step);
      case StepKind::kApply:
      case StepKind::kFilter: {
        Parsed<Expression> expression = Expression::Parse(
            step.text, input_.options.parameters,
            [this](std::string_view name) { return FindColumn(name); }, expression_parts_);
        if (!expression) return Fail(expression.error());
        if (step.kind == StepKind::kFilter) return AddStage(MakeFilter(*std::move(expression)));
        return AddStage(
            MakeApply(*std::move(expression), AddColumn(step.name.value_or(step.text))));
      }
      case StepKind::kGroup:
        return AddGroup(step, reducers);
      case StepKind::kReduce:
        return Fail("REDUCE must follow GROUPBY");
      case StepKind::kArrange:
        return AddArrange(step);
    }
  }

  void AddArrange(const PipelineStep& step) {
    Arguments in(step.words);
    std::vector<SortKey> keys;
    while (in.HasMore()) keys.push_back(TakeSortKey(in));
    const size_t first = pipeline_.stages_.size();
    if (!keys.empty())
      AddStage(MakeSort(std::move(keys),
                        step.count ? std::max<size_t>(step.offset + *step.count, 1) : 0));
    if (!step.count) return;
    AddStage(MakeLimit(step.offset, *step.count));
    pipeline_.stages_[first].pages = true;
  }

  void AddLoads(const PipelineStep& step) {
    if (is_grouped_) return Fail("LOAD must come before GROUPBY");
    pipeline_.loads_all_ |= step.kind == StepKind::kLoadAll;
    Arguments in(step.words);
    while (in.HasMore()) {
      Property property = PropertyOf(WithoutAt(in.Next()));
      if (in.Take("AS")) property.name = in.Next();
      if (!by_name_.contains(property.name)) AddLoad(std::move(property));
    }
    Fail(in.error());
  }

  SortKey TakeSortKey(Arguments& in) {
    return {ColumnOf(in.Next()), !in.Take("ASC") && in.Take("DESC")};
  }

  Reducer ReducerOf(const PipelineStep& step) {
    using Takes = ReducerType::Takes;
    Reducer reducer{FindReducerType(step.text)};
    if (reducer.type == nullptr) {
      Fail("unknown or unsupported reducer " + Quoted(step.text));
      return {};
    }
    const Takes takes = reducer.type->takes;
    Arguments in(step.words);
    const std::string_view property = takes == Takes::kNothing ? "" : in.Next();
    if (takes == Takes::kOrder && in.Take("BY")) reducer.by = TakeSortKey(in);
    if (takes == Takes::kSize) reducer.number = static_cast<double>(in.Number(0, kMaxResults));
    if (takes == Takes::kShare) reducer.number = in.Real(0, 1);
    // The resolution of Redis's estimate.
    if (takes == Takes::kShare && in.HasMore()) in.Number(1, INT64_MAX);
    if (in.HasMore() || !in.ok()) Fail("wrong arguments for the reducer " + Quoted(step.text));
    if (takes != Takes::kNothing) reducer.column = ColumnOf(property);
    return reducer;
  }

  void AddGroup(const PipelineStep& step, std::span<const PipelineStep> steps) {
    std::vector<size_t> keys;
    std::vector<Reducer> reducers;
    std::vector<std::string> names;
    for (const std::string_view name : step.words) {
      keys.push_back(ColumnOf(name));
      if (!is_grouped_ && input_.schema.is_json) NeedElements(keys.back());
      names.emplace_back(WithoutAt(name));
    }
    for (const PipelineStep& reducer : steps) {
      reducers.push_back(ReducerOf(reducer));
      names.push_back(reducer.name ? std::string(*reducer.name) : DefaultNameOf(reducer));
    }
    AddStage(MakeGroup(std::move(keys), std::move(reducers)));
    is_grouped_ = true;
    columns_.clear();
    by_name_.clear();
    for (size_t i = 0; i < names.size(); ++i) {
      if (AddColumn(names[i]) != i)
        return Fail("the property " + Quoted(names[i]) + " appears twice");
    }
  }

  Pipeline& pipeline_;
  std::vector<std::string>& columns_;
  std::map<std::string, size_t, std::less<>> by_name_;  // the places in `columns_`
  const Input& input_;
  size_t expression_parts_ = 0;
  bool is_grouped_ = false;
  std::string error_;
};

Parsed<> Pipeline::Compile(std::span<const PipelineStep> steps, const Input& input) {
  return Compiler(*this, input).Compile(steps);
}

Tuple Pipeline::Load(Loader& loader, Slice& slice) const {
  Tuple tuple;
  tuple.values.resize(loaded_columns_);
  size_t bytes = 0;
  for (const auto& [loaded, column] : loads_) {
    tuple.values[column] = loader.Load(loaded.property);
    bytes += tuple.values[column].bytes();
    if (loaded.needs_elements && !tuple.values[column].is_missing()) {
      const std::vector<Value> elements =
          loader.Elements(static_cast<FieldId>(loaded.property.number));
      if (elements.size() != 1 || Compare(elements.front(), tuple.values[column]) != 0) {
        std::string& encoded = tuple.others.emplace_back(std::to_string(column), "").second;
        for (const Value& element : elements) PutValue(encoded, element);
        bytes += encoded.size();
      }
    }
    if (!slice.HasRoomFor(bytes)) return tuple;
  }
  // GROUPBY would drop these.
  if (loads_all_ && !loads_elements_ &&
      slice.HasRoomFor(bytes + loader.CountOfAll() * sizeof(tuple.others.front()))) {
    tuple.others.reserve(loader.CountOfAll());
    loader.LoadAll([&tuple](std::string_view name, std::string_view value) {
      tuple.others.emplace_back(name, value);
    });
  }
  return tuple;
}

void Pipeline::SetScores(std::span<const Value> scores, Tuple& tuple) const {
  for (const auto& [loaded, column] : loads_) {
    if (loaded.property.kind == Property::Kind::kScore)
      tuple.values[column] = scores[loaded.property.number];
  }
}

void Pipeline::Interpret(Tuple& tuple, Slice& slice) const {
  constexpr Work kByteWork = 5;
  for (const auto& [loaded, column] : loads_) {
    if (!loaded.ignores_case && !loaded.is_array) continue;
    Value& value = tuple.values[column];
    slice.work +=
        kMissWork + (loaded.is_array ? kByteWork * std::ssize(value.text) : WorkOfCase(value.text));
    loaded.is_array ? UnwrapArray(value) : value.IgnoreCase();
  }
  if (!loads_elements_) return;
  for (const auto& [name, encoded] : std::exchange(tuple.others, {})) {
    const std::optional<uint64_t> column = resp::ParseUnsigned(name);
    if (!column || *column >= tuple.values.size()) continue;
    Value& value = tuple.values[*column];
    for (Reader in(encoded); in.ok() && in.remaining() > 0;) value.list.push_back(GetValue(in));
    if (value.list.empty()) value.list.push_back(Value::Null());
    slice.work += kMissWork * std::ssize(value.list);
  }
}

bool Pipeline::Advance(absl::FunctionRef<std::optional<Tuple>()> input, Slice& slice) {
  while (source_ <= stages_.size()) {
    if (slice.IsOver() || !slice.HasRoomFor(bytes())) return false;
    if (!passing_) {
      stage_ = source_;
      passing_ = source_ == 0 ? input() : Counted(source_ - 1, &Stage::Flush);
      if (passing_ && source_ == 0) Interpret(*passing_, slice);
      slice.work += kMissWork * static_cast<Work>(1 + (passing_ ? passing_->values.size() : 0));
      if (!passing_) ++source_;
    } else if (stage_ == stages_.size()) {
      tuples_.Push(*std::exchange(passing_, std::nullopt));
    } else {
      Planned& planned = stages_[stage_];
      slice.work += kMissWork * static_cast<Work>(1 + planned.columns);
      passing_->values.resize(std::max(passing_->values.size(), planned.columns));
      ++planned.taken;
      if (!Counted(stage_++, [&](Stage& stage) { return stage.Take(*passing_, slice); }))
        passing_.reset();
    }
  }
  KV_CHECK(held_bytes_ == 0);
  return true;
}

size_t Pipeline::total() const {
  for (const Planned& planned : stages_ | std::views::reverse) {
    if (planned.pages) return planned.taken;
  }
  return tuples_.all().size();
}

size_t Pipeline::bytes() const {
  return tuples_.bytes() + held_bytes_ + (passing_ ? passing_->bytes() : 0);
}

}  // namespace kvorum::store::search
