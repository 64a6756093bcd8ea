// SPDX-License-Identifier: Apache-2.0
//
// The scheduler and its parts, without a node.
#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <map>
#include <optional>

#include "raft/limits.h"
#include "server/node/scheduling/scheduler.h"

namespace kvorum::server {
namespace {

class Scheduling : public testing::Test, protected SchedulerFacts {
 protected:
  [[nodiscard]] Micros Time() const override { return now_; }
  [[nodiscard]] std::optional<size_t> UncommittedBytes() const override { return uncommitted_; }
  [[nodiscard]] Workload WorkloadOf(const Account& account) const override {
    return workloads_.contains(&account) ? workloads_.at(&account) : Workload();
  }
  void TearDown() override {
    scheduler_.EndVisit();
    EXPECT_EQ(scheduler_.BrokenInvariant(/*has_writes=*/true, /*has_sent=*/true), "");
  }

  bool AdmitInVisit(Account& account, Resource resource, Nanos cost) {
    scheduler_.BeginVisit(account);
    return scheduler_.Admit(account, resource, cost);
  }
  // Proposes writes until the account must wait.
  void FillLog(Account& account) {
    scheduler_.BeginVisit(account);
    while (scheduler_.Admit(account, Resource::kLog, kQuantumNs)) {
      writes_.push_back({.own = {.kind = 1, .ns = kQuantumNs}, .bytes = 10});
      scheduler_.NoteProposed(account, writes_.back());
    }
    scheduler_.EndVisit();
  }
  // Returns the time that the account gets before it must wait, and takes it out of the queue.
  Nanos FillTurn(Account& account) {
    Nanos admitted = 0;
    scheduler_.BeginVisit(account);
    while (scheduler_.Admit(account, Resource::kTurn, kQuantumNs)) admitted += kQuantumNs;
    scheduler_.Forget(account);
    return admitted;
  }
  void FillWindow(Account& account, size_t bytes) {
    while (window_.Admit(account, bytes)) shares_.push_back(window_.Take(bytes));
  }

  Micros now_ = 10'000'000;
  std::optional<size_t> uncommitted_ = 0;
  std::map<const Account*, Workload> workloads_;
  std::array<Account, 4> accounts_;
  Scheduler scheduler_{*this};
  SendWindow& window_ = scheduler_.WindowTo();
  std::deque<WriteCost> writes_;
  std::deque<SendWindow::Share> shares_;
};

TEST_F(Scheduling, AQueueSharesTimeAndNotRequests) {
  FairQueue queue(Resource::kTurn, *this);
  const std::array<Nanos, 2> costs{kQuantumNs, 10 * kQuantumNs};
  std::array<Nanos, 2> served{};
  for (size_t i = 0; i < costs.size(); ++i) queue.Join(accounts_[i], costs[i], true);
  for (int pick = 0; pick < 1'000; ++pick) {
    const auto i = static_cast<size_t>(&queue.TakeNext() - accounts_.data());
    queue.Charge(accounts_[i], costs[i]);
    served[i] += costs[i];
    queue.Join(accounts_[i], costs[i], true);
    ASSERT_TRUE(queue.IsConsistent());
    ASSERT_LE(std::abs(served[0] - served[1]), 2 * costs[1]);
  }
}

TEST_F(Scheduling, AShortRequestPassesBulkWork) {
  FairQueue queue(Resource::kLog, *this);
  for (size_t i = 0; i < 3; ++i) queue.Join(accounts_[i], kQuantumNs, true);
  queue.Charge(queue.TakeNext(), kQuantumNs);
  queue.Join(accounts_[3], 2 * kLightNs, false);
  EXPECT_EQ(&queue.TakeNext(), &accounts_[3]);
}

TEST_F(Scheduling, AfterATimeoutFreshRequestsGoFirst) {
  FairQueue queue(Resource::kLog, *this);
  for (size_t i = 0; i < 3; ++i) queue.Join(accounts_[i], kQuantumNs, false);
  now_ += 1'000'000;
  queue.NoteGivenUp(accounts_[0]);
  queue.Leave(accounts_[0]);
  queue.Join(accounts_[3], kQuantumNs, false);
  EXPECT_EQ(&queue.TakeNext(), &accounts_[3]);
  EXPECT_EQ(&queue.TakeNext(), &accounts_[1]);
}

// A follower's client may time out just after its request has reached the leader.
TEST_F(Scheduling, OneShortWaitDoesNotMakeFreshRequestsLate) {
  FairQueue queue(Resource::kLog, *this);
  queue.Join(accounts_[0], kQuantumNs, false);
  now_ += 900'000;
  queue.Join(accounts_[1], kQuantumNs, false);
  queue.Join(accounts_[2], kQuantumNs, false);
  now_ += 100'000;
  for (Account* const gone : {accounts_.data(), &accounts_[1]}) {
    queue.NoteGivenUp(*gone);
    queue.Leave(*gone);
  }
  queue.Join(accounts_[3], kQuantumNs, false);
  EXPECT_EQ(&queue.TakeNext(), &accounts_[2]);
}

TEST_F(Scheduling, AfterADroppedPipelineTheShortestGoesFirst) {
  FairQueue queue(Resource::kLog, *this);
  for (size_t i = 0; i < 3; ++i) {
    workloads_[&accounts_[i]].unparsed_bytes = 1'000 - i;
    queue.Join(accounts_[i], kQuantumNs, true);
  }
  accounts_[2].may_have_timed_out = true;
  queue.NoteDroppedPipeline();
  EXPECT_EQ(&queue.TakeNext(), &accounts_[1]);
}

TEST_F(Scheduling, ALightRequestSkipsTheQueueOfAFullTurn) {
  scheduler_.BeginTurn();
  scheduler_.BeginVisit(accounts_[0]);
  int admitted = 0;
  while (scheduler_.Admit(accounts_[0], Resource::kTurn, kQuantumNs)) ++admitted;
  EXPECT_EQ(admitted, kLongTurnNs / kQuantumNs);
  EXPECT_EQ(scheduler_.VisitNext(Resource::kTurn), nullptr);
  EXPECT_TRUE(AdmitInVisit(accounts_[1], Resource::kTurn, kRequestNs));
  EXPECT_FALSE(AdmitInVisit(accounts_[2], Resource::kTurn, 2 * kLightNs));
  EXPECT_EQ(scheduler_.Waiting(Resource::kTurn), 2U);
  scheduler_.BeginTurn();
  EXPECT_NE(scheduler_.VisitNext(Resource::kTurn), nullptr);
}

TEST_F(Scheduling, TheLogOpensWhenItsWritesAreAppliedOrLost) {
  scheduler_.BeginTurn();
  FillLog(accounts_[0]);
  EXPECT_FALSE(scheduler_.WantsTurn(/*takes_writes=*/true));
  EXPECT_NE(scheduler_.BrokenInvariant(/*has_writes=*/false, /*has_sent=*/false), "");
  scheduler_.NoteApplied(accounts_[0], writes_.front(), 900);
  for (writes_.pop_front(); !writes_.empty(); writes_.pop_front()) scheduler_.NoteLost(writes_[0]);
  EXPECT_EQ(scheduler_.BrokenInvariant(/*has_writes=*/false, /*has_sent=*/false), "");
  uncommitted_ = 2 * raft::kMaxInflightBytes;
  EXPECT_EQ(scheduler_.VisitNext(Resource::kLog), nullptr);
  uncommitted_ = 0;
  EXPECT_EQ(scheduler_.VisitNext(Resource::kLog), accounts_.data());
}

TEST_F(Scheduling, ShortRequestsGetHalfOfTheTimeBesideManyBulkJobs) {
  FairQueue queue(Resource::kLog, *this);
  std::array<Account, 30> jobs;
  for (Account& job : jobs) queue.Join(job, kQuantumNs, true);
  constexpr Nanos kCost = kQuantumNs - 1;
  queue.Join(accounts_[0], kCost, false);
  int served = 0;
  for (int pick = 0; pick < 1'000; ++pick) {
    Account& next = queue.TakeNext();
    const bool is_short = &next == accounts_.data();
    served += is_short ? 1 : 0;
    queue.Charge(next, kCost);
    queue.Join(next, kCost, !is_short);
  }
  EXPECT_NEAR(served, 500, 10);
}

TEST_F(Scheduling, OneVeryLongCommandIsSoonForgiven) {
  FairQueue queue(Resource::kTurn, *this);
  for (size_t i = 0; i < 2; ++i) queue.Join(accounts_[i], kQuantumNs, true);
  Account& slow = queue.TakeNext();
  queue.Charge(slow, 100 * kMostDebtNs);
  queue.Join(slow, kQuantumNs, true);
  Nanos waited = 0;
  for (Account* next = &queue.TakeNext(); next != &slow; next = &queue.TakeNext()) {
    queue.Charge(*next, kQuantumNs);
    queue.Join(*next, kQuantumNs, true);
    waited += kQuantumNs;
  }
  EXPECT_LT(waited, 3 * kMostDebtNs);
}

TEST_F(Scheduling, AClientThatClosesAtOnceSetsNobodyAside) {
  FairQueue queue(Resource::kLog, *this);
  queue.Join(accounts_[0], kQuantumNs, false);
  queue.Join(accounts_[1], kQuantumNs, false);
  now_ += kLeastTimeoutUs / 2;
  queue.NoteGivenUp(accounts_[0]);
  queue.Leave(accounts_[0]);
  queue.Join(accounts_[2], kQuantumNs, false);
  EXPECT_EQ(&queue.TakeNext(), &accounts_[1]);
}

TEST_F(Scheduling, ManyLightClientsLeaveAGreedyOneAShareOfTheTurn) {
  EXPECT_TRUE(AdmitInVisit(accounts_[1], Resource::kTurn, kRequestNs));
  scheduler_.EndVisit();
  scheduler_.BeginTurn();
  for (int visit = 0; visit < 1'000; ++visit)
    ASSERT_TRUE(AdmitInVisit(accounts_[1], Resource::kTurn, kRequestNs));
  EXPECT_GE(FillTurn(accounts_[0]), 1'000 * kVisitNs);
}

TEST_F(Scheduling, TheEndOfAPipelineIsNoLightClient) {
  scheduler_.BeginTurn();
  FillTurn(accounts_[0]);
  now_ += 1'000;
  scheduler_.BeginTurn();
  EXPECT_TRUE(AdmitInVisit(accounts_[0], Resource::kTurn, kRequestNs));
  scheduler_.EndVisit();
  scheduler_.BeginTurn();
  EXPECT_EQ(FillTurn(accounts_[0]), kLongTurnNs);
}

TEST_F(Scheduling, ShortRequestsAloneKeepTheLongTurns) {
  scheduler_.BeginTurn();
  EXPECT_TRUE(AdmitInVisit(accounts_[1], Resource::kTurn, kRequestNs));
  EXPECT_TRUE(scheduler_.Admit(accounts_[1], Resource::kLog, 2 * kLightNs));
  scheduler_.EndVisit();
  scheduler_.BeginTurn();
  EXPECT_EQ(FillTurn(accounts_[0]), kLongTurnNs);
}

TEST_F(Scheduling, ALargeReplyUsesUpTheTurn) {
  scheduler_.BeginTurn();
  scheduler_.BeginVisit(accounts_[0]);
  scheduler_.NoteRun(accounts_[0], {.kind = 1}, 0, kLongTurnNs * kSentBytesPerNs);
  EXPECT_EQ(FillTurn(accounts_[1]), 0);
}

TEST(Estimates, FollowACommandThatHasBecomeCheap) {
  CostEstimate estimate(1, 0);
  for (int request = 0; request < 10'000; ++request) estimate.Add(kQuantumNs);
  for (int request = 0; request < 1'000; ++request) estimate.Add(1'000);
  EXPECT_LT(estimate.ns(), 2'000);
}

TEST(Estimates, ApplyToTheNextOfAClientsGeneratedScripts) {
  CostModel model;
  SessionCosts own;
  for (uint32_t kind = 1; kind < 100; ++kind)
    model.Learn(own, {.kind = kind, .is_new_script = true, .ns = own.new_script_ns}, 5'000);
  EXPECT_LT(own.new_script_ns, 6'000);
}

TEST(LogWindow, SpreadsARoundTripsWorkOverThatTime) {
  WriteWindow window;
  window.NoteCommit(40'000, 0);
  for (int write = 0; write < 20; ++write) window.Add(1'000'000, 10, 0);
  EXPECT_FALSE(window.IsFull());
  EXPECT_GT(window.PacedUntil(), 10'000);
}

TEST(LogWindow, DoesNotGrowWithTheNodesOwnLongTurns) {
  WriteWindow window;
  window.NoteCommit(40'000, 39'000);
  for (int write = 0; write < 4; ++write) window.Add(1'000'000, 10, 0);
  EXPECT_TRUE(window.IsFull());
}

TEST(LogWindow, TakesMoreBytesBetweenDistantNodes) {
  WriteWindow window;
  window.NoteCommit(40'000, 0);
  window.Add(1'000, kNarrowWindowBytes, 0);
  EXPECT_FALSE(window.IsFull());
}

TEST(LogWindow, IsRefilledInLargeStepsWhileItIsWide) {
  WriteWindow window;
  window.SetWide(true);
  while (!window.IsFull()) window.Add(kQuantumNs, 10, 0);
  Nanos freed = 0;
  for (; window.IsFull(); freed += kQuantumNs) window.Remove(kQuantumNs, 10, kQuantumNs);
  EXPECT_GE(freed, kRefillNs);
}

TEST_F(Scheduling, AFormerLeaderReleasesItsWaitingWrites) {
  scheduler_.BeginTurn();
  FillLog(accounts_[0]);
  uncommitted_.reset();
  EXPECT_EQ(scheduler_.VisitNext(Resource::kLog), accounts_.data());
}

TEST_F(Scheduling, OnePreemptionDoesNotChangeAnEstimate) {
  CostModel model;
  SessionCosts& own = accounts_[0].costs;
  const RequestCost expected{.kind = 7, .ns = 1'000};
  EXPECT_EQ(model.Find(own, expected.kind), nullptr);
  for (int i = 0; i < 10; ++i) model.Learn(own, expected, 1'000);
  EXPECT_EQ(model.Learn(own, expected, 5'000'000), expected.ns);
  EXPECT_LE(model.Find(own, expected.kind)->ns(), 1'001);
  EXPECT_EQ(model.Learn(own, expected, 5'000'000), 5'000'000);
  EXPECT_GT(model.Find(accounts_[1].costs, expected.kind)->ns(), kQuantumNs);
}

TEST_F(Scheduling, AJobDoesNotTakeEveryByteThatItsWindowFrees) {
  constexpr size_t kBytes = 2'000;
  Account& job = accounts_[0];
  Account& other = accounts_[1];
  FillWindow(job, kBytes);
  EXPECT_FALSE(window_.Admit(other, kBytes));
  EXPECT_EQ(scheduler_.Waiting(Resource::kLink), 2U);
  EXPECT_EQ(scheduler_.VisitNext(Resource::kLink), nullptr);
  shares_.pop_front();
  EXPECT_FALSE(window_.Admit(accounts_[2], kBytes)) << "it must not pass those that wait";
  scheduler_.Forget(accounts_[2]);
  EXPECT_TRUE(scheduler_.WantsTurn(/*takes_writes=*/false));
  int turns_of_job = 0;
  for (; scheduler_.VisitNext(Resource::kLink) == &job; shares_.pop_front()) {
    ASSERT_LE(++turns_of_job, 2);
    FillWindow(job, kBytes);
  }
  EXPECT_TRUE(window_.Admit(other, kBytes));
}

TEST_F(Scheduling, AClientWaitsForOneLinkAtATime) {
  FillWindow(accounts_[0], 1 << 20);
  EXPECT_TRUE(scheduler_.WindowTo(NodeId(9)).Admit(accounts_[0], 1 << 20));
  EXPECT_EQ(scheduler_.Waiting(Resource::kLink), 0U);
  EXPECT_NE(scheduler_.BrokenInvariant(/*has_writes=*/false, /*has_sent=*/false), "");
  shares_.clear();
  EXPECT_EQ(scheduler_.BrokenInvariant(/*has_writes=*/false, /*has_sent=*/false), "");
}

TEST_F(Scheduling, ATurnWithAConfirmationAdmitsOnlyCheapRequests) {
  scheduler_.BeginTurn();
  scheduler_.Yield();
  EXPECT_FALSE(AdmitInVisit(accounts_[0], Resource::kTurn, kQuantumNs));
  EXPECT_TRUE(AdmitInVisit(accounts_[1], Resource::kTurn, kRequestNs));
  EXPECT_EQ(scheduler_.VisitNext(Resource::kTurn), nullptr);
  EXPECT_TRUE(scheduler_.WantsTurn(/*takes_writes=*/true));
}

TEST_F(Scheduling, ANodeThatConfirmsReadsHasShorterTurns) {
  scheduler_.BeginTurn(/*confirms=*/true);
  EXPECT_EQ(FillTurn(accounts_[0]), kConfirmingTurnNs);
  scheduler_.BeginTurn(/*confirms=*/false);
  EXPECT_EQ(FillTurn(accounts_[0]), kLongTurnNs);
}

TEST_F(Scheduling, ConfirmationsInEveryTurnStarveNobody) {
  for (int round = 0; round < 3; ++round) {
    scheduler_.BeginTurn();
    scheduler_.Yield();
    EXPECT_FALSE(AdmitInVisit(accounts_[0], Resource::kTurn, kQuantumNs));
    scheduler_.EndVisit();
    scheduler_.BeginTurn();
    scheduler_.Yield();
    EXPECT_EQ(scheduler_.VisitNext(Resource::kTurn), &accounts_[0]);
    scheduler_.EndVisit();
  }
}

}  // namespace
}  // namespace kvorum::server
