// SPDX-License-Identifier: Apache-2.0
#include "store/search/pipeline.h"

#include <algorithm>
#include <map>
#include <ranges>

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

}  // namespace

std::optional<PipelineStep> TakePipelineStep(Arguments& in) {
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
    PipelineStep step{StepKind::kSort, in.List(2 * kMaxColumns)};
    if (in.Take("MAX")) step.count = in.Number(0, INT64_MAX);
    return step;
  }
  if (!in.Take("LIMIT")) return std::nullopt;
  return PipelineStep{.kind = StepKind::kLimit,
                      .offset = in.Number(0, INT64_MAX),
                      .count = in.Number(0, INT64_MAX)};
}

class Pipeline::Compiler {
 public:
  Compiler(Pipeline& pipeline, const Schema& schema, const Query& query,
           const Parameters& parameters)
      : pipeline_(pipeline),
        columns_(pipeline.columns_),
        schema_(schema),
        query_(query),
        parameters_(parameters) {}

  Parsed<> Compile(std::span<const PipelineStep> steps, bool adds_scores) {
    for (const VectorClause& clause : query_.vectors) {
      if (!clause.name.empty()) ColumnOf(clause.name);
    }
    if (adds_scores) AddLoad({.kind = Property::Kind::kScore, .name = std::string(kScoreProperty)});
    while (!steps.empty() && error_.empty()) {
      size_t used = 1;
      while (steps[0].kind == StepKind::kGroup && used < steps.size() &&
             steps[used].kind == StepKind::kReduce)
        ++used;
      AddStep(steps.front(), steps.subspan(1, used - 1));
      steps = steps.subspan(used);
    }
    if (!error_.empty()) return std::unexpected(error_);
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
    pipeline_.loads_.emplace_back(std::move(property), column);
    pipeline_.loaded_columns_ = columns_.size();
    return column;
  }

  // Until the first GROUPBY, a property of the schema is loaded when it is named.
  std::optional<size_t> FindColumn(std::string_view name) {
    if (const auto found = by_name_.find(name); found != by_name_.end()) return found->second;
    if (is_grouped_) return std::nullopt;
    Property property = FindProperty(name, schema_, query_, error_);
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
            step.text, parameters_, [this](std::string_view name) { return FindColumn(name); },
            expression_parts_);
        if (!expression) return Fail(expression.error());
        if (step.kind == StepKind::kFilter) return AddStage(MakeFilter(*std::move(expression)));
        return AddStage(
            MakeApply(*std::move(expression), AddColumn(step.name.value_or(step.text))));
      }
      case StepKind::kGroup:
        return AddGroup(step, reducers);
      case StepKind::kReduce:
        return Fail("REDUCE must follow GROUPBY");
      case StepKind::kSort: {
        Arguments in(step.words);
        std::vector<SortKey> keys;
        while (in.HasMore()) keys.push_back(TakeSortKey(in));
        return AddStage(MakeSort(std::move(keys), step.count));
      }
      case StepKind::kLimit:
        return AddStage(MakeLimit(step.offset, step.count));
    }
  }

  void AddLoads(const PipelineStep& step) {
    if (is_grouped_) return Fail("LOAD must come before GROUPBY");
    pipeline_.loads_all_ |= step.kind == StepKind::kLoadAll;
    Arguments in(step.words);
    while (in.HasMore()) {
      Property property = FindProperty(WithoutAt(in.Next()), schema_, query_, error_);
      if (in.Take("AS")) property.name = in.Next();
      if (!by_name_.contains(property.name)) AddLoad(std::move(property));
    }
    Fail(in.error());
  }

  SortKey TakeSortKey(Arguments& in) {
    return {ColumnOf(in.Next()), !in.Take("ASC") && in.Take("DESC")};
  }

  Reducer ReducerOf(const PipelineStep& step) {
    const auto* const name = std::ranges::find_if(kReducerNames, [&step](std::string_view known) {
      return resp::EqualsIgnoreCase(known, step.text);
    });
    if (name == std::end(kReducerNames)) {
      Fail("unknown or unsupported reducer " + Quoted(step.text));
      return {};
    }
    Reducer reducer{static_cast<Reducer::Kind>(name - std::begin(kReducerNames)), 0, std::nullopt};
    Arguments in(step.words);
    const std::string_view property = reducer.kind == Reducer::Kind::kCount ? "" : in.Next();
    if (reducer.kind == Reducer::Kind::kFirstValue && in.Take("BY")) reducer.by = TakeSortKey(in);
    if (in.HasMore() || !in.ok()) Fail("wrong arguments for the reducer " + Quoted(step.text));
    if (reducer.kind != Reducer::Kind::kCount) reducer.column = ColumnOf(property);
    return reducer;
  }

  void AddGroup(const PipelineStep& step, std::span<const PipelineStep> steps) {
    std::vector<size_t> keys;
    std::vector<Reducer> reducers;
    std::vector<std::string> names;
    for (const std::string_view name : step.words) {
      keys.push_back(ColumnOf(name));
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
  const Schema& schema_;
  const Query& query_;
  const Parameters& parameters_;
  size_t expression_parts_ = 0;
  bool is_grouped_ = false;
  std::string error_;
};

Parsed<> Pipeline::Compile(std::span<const PipelineStep> steps, const Schema& schema,
                           const Query& query, const Parameters& parameters, bool adds_scores) {
  return Compiler(*this, schema, query, parameters).Compile(steps, adds_scores);
}

Tuple Pipeline::Load(Loader& loader, Slice& slice) const {
  Tuple tuple;
  tuple.values.resize(loaded_columns_);
  size_t bytes = 0;
  for (const auto& [property, column] : loads_) {
    tuple.values[column] = loader.Load(property);
    bytes += tuple.values[column].bytes();
    if (!slice.HasRoomFor(bytes)) return tuple;
  }
  if (loads_all_ && slice.HasRoomFor(bytes + loader.CountOfAll() * sizeof(tuple.others.front()))) {
    tuple.others.reserve(loader.CountOfAll());
    loader.LoadAll([&tuple](std::string_view name, std::string_view value) {
      tuple.others.emplace_back(name, value);
    });
  }
  return tuple;
}

bool Pipeline::Advance(absl::FunctionRef<std::optional<Tuple>()> input, Slice& slice) {
  while (source_ <= stages_.size()) {
    if (slice.IsOver() || !slice.HasRoomFor(bytes())) return false;
    if (!passing_) {
      stage_ = source_;
      passing_ = source_ == 0 ? input() : Counted(source_ - 1, &Stage::Flush);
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
    if (planned.stage->pages()) return planned.taken;
  }
  return tuples_.all().size();
}

size_t Pipeline::bytes() const {
  return tuples_.bytes() + held_bytes_ + (passing_ ? passing_->bytes() : 0);
}

}  // namespace kvorum::store::search
