// SPDX-License-Identifier: Apache-2.0
//
// Functions whose last bits differ between C libraries and processors. On replicas they must not.
// So these use only additions, multiplications and divisions, which IEEE 754 defines to the last
// bit. They are right to about 15 digits.
#pragma once

namespace kvorum::store {

double SameExp(double x);
double SameLog(double x);
double SamePow(double x, double y);

}  // namespace kvorum::store
