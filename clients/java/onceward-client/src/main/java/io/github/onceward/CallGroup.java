package io.github.onceward;

import com.onceward.v1.RecordAddress;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The steps of one workflow object, or the inner calls of one attempt. It notices when two of their
 * effects share an address. To the sidecar, the second is a duplicate.
 */
final class CallGroup {
  /** The most addresses that a group remembers, and the most keys that an attempt does. */
  static final int REMEMBERED_MAX = 1000;

  private volatile Set<RecordAddress> ran = ConcurrentHashMap.newKeySet();

  /** What one call reports to its group. */
  final class Member {
    private final Set<RecordAddress> joined = ran;
    private final RecordAddress address;

    private Member(RecordAddress address) {
      this.address = address;
    }

    /** Called before the effect runs, because a concurrent duplicate can return before it ends. */
    void started() {
      if (joined.size() < REMEMBERED_MAX) {
        joined.add(address);
      }
    }

    void replayed() {
      if (joined == ran && joined.contains(address)) {
        Warnings.once(
            address.getOperation(),
            "shared key",
            "this call got the result of an earlier call in the same workflow or attempt, so its"
                + " effect did not run. Give each effect its own step name, such as ship-1 and"
                + " ship-2, or its own part in downstreamKey(part). If the call is a retry of the"
                + " same effect, keep its name and key, and create a new workflow object for each"
                + " try");
      }
    }

    /** Forgets the group's calls, because the program may now run them all again, as a retry. */
    void failed() {
      ran = ConcurrentHashMap.newKeySet();
    }
  }

  Member join(RecordAddress address) {
    return new Member(address);
  }
}
