package io.github.onceward.bench;

import io.github.onceward.Onceward;

/** Makes pairs with the client, as an application does. */
final class ClientPair {
  private ClientPair() {}

  static Pair open(String address) {
    Onceward onceward = Onceward.builder().address(address).build();
    return key -> onceward.once("charge", key, Pair.Receipt.class).run(attempt -> Pair.charge(key));
  }
}
