// SPDX-License-Identifier: Apache-2.0
//
// The trigonometric functions of scripts, with the same bits on every processor.
#pragma once

#include "store/command/same_math.h"

namespace kvorum::store {

double SameSin(double x);
double SameCos(double x);
double SameAsin(double x);
double SameAcos(double x);
double SameAtan(double x);
double SameAtan2(double y, double x);
double SameSinh(double x);
double SameCosh(double x);
double SameTanh(double x);

}  // namespace kvorum::store
