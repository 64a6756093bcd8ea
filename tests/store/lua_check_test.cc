// SPDX-License-Identifier: Apache-2.0
#include "store/lua/lua_check.h"

#include <gtest/gtest.h>

namespace kvorum::store {
namespace {

TEST(LuaBuild, EachHookCountsTheReleasedWork) { EXPECT_EQ(CheckLuaBuild().message(), ""); }

}  // namespace
}  // namespace kvorum::store
