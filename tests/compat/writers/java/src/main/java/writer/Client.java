// SPDX-License-Identifier: Apache-2.0
package writer;

import java.util.List;
import java.util.function.Consumer;

/** What the writer needs from a library. */
interface Client {
  void push(String key, String value);

  /** Returns null after a second without an element. */
  String pop(String key);

  /** Returns or throws when the library ends the subscription. */
  void listen(String channel, Consumer<String> heard) throws InterruptedException;

  /** The keys of one whole iteration. */
  default List<String> scan(String pattern) {
    throw new UnsupportedOperationException("scan");
  }
}
