// SPDX-License-Identifier: Apache-2.0
#include "tests/judge/shortcut_requests.h"

#include "tests/store/printable.h"

namespace kvorum::judge {
namespace {

// In the arguments, each command follows the number of its words.
constexpr std::string_view kRunCommands =
    "local replies, at = {}, 1 while ARGV[at] do "
    "replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at])) "
    "at = at + ARGV[at] + 1 end return replies";

}  // namespace

Words LoadScript(TwinClusters& twins, size_t client, Form form, std::string_view code) {
  // A node remembers which scripts have written, so each gets another text.
  const std::string body = "if #ARGV == 0 then return " + std::to_string(twins.logged.LastIndex()) +
                           " end " + std::string(code);
  Words call = {"EVAL", body, "0"};
  if (form == Form::kEvalSha) {
    const Words load = {"SCRIPT", "LOAD", body};
    twins.direct.Send(client, {load});
    const std::string reply = twins.logged.Send(client, {load})[0];
    constexpr size_t kSha1Digits = 40;
    call = {"EVALSHA", reply.substr(reply.find('\n') + 1, kSha1Digits), "0"};
  } else if (form == Form::kFunction) {
    twins.Prepare(client,
                  {"FUNCTION", "LOAD", "REPLACE",
                   "#!lua name=generated\nredis.register_function('run', function(KEYS, ARGV) " +
                       body + " end)"});
    call = {"FCALL", "run", "0"};
  }
  twins.Prepare(client, call);  // the first call always goes through the log
  return call;
}

std::vector<Words> InForm(TwinClusters& twins, size_t client, Form form,
                          std::span<const Step> steps) {
  std::vector<Words> commands;
  for (const Step& step : steps) commands.push_back(step.command);
  if (form == Form::kPipeline) return commands;
  if (form == Form::kTransaction) {
    commands.insert(commands.begin(), Words{"MULTI"});
    commands.push_back({"EXEC"});
    return commands;
  }
  Words call = LoadScript(twins, client, form, kRunCommands);
  for (const Words& command : commands) {
    call.push_back(std::to_string(command.size()));
    call.insert(call.end(), command.begin(), command.end());
  }
  return {call};
}

std::string Comparable(RawReplies replies, Form form, std::span<const Step> steps) {
  const std::string header = "*" + std::to_string(steps.size()) + "\r\n";
  const bool has_results = form == Form::kPipeline || replies.back().starts_with(header);
  if (form != Form::kPipeline && has_results) {
    const RawReplies results = SplitReplies(replies.back().substr(header.size()));
    replies.back() = header;
    replies.insert(replies.end(), results.begin(), results.end());
  }
  for (size_t i = 0; has_results && i < steps.size(); ++i) {
    std::string& result = replies[replies.size() - steps.size() + i];
    result = Canonical(result, steps[i].order);
  }
  std::string text;
  for (const std::string& reply : replies) text += reply;
  return text;
}

std::string Shown(const std::vector<Words>& commands) {
  std::string text;
  for (const Words& command : commands) {
    text += "\n>";
    for (const std::string& word : command) text += " " + store::Quoted(word);
  }
  return text;
}

}  // namespace kvorum::judge
