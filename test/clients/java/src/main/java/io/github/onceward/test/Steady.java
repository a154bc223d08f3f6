package io.github.onceward.test;

import io.github.onceward.Onceward;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;

/** The Java caller of test/network/callers.ts, which describes its input and output. */
public final class Steady {
  private Steady() {}

  public static void main(String[] arguments) throws IOException {
    Map<String, Onceward> clients = new HashMap<>();
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      String[] words = line.split(" ");
      Onceward client =
          clients.computeIfAbsent(words[0], address -> Onceward.builder().address(address).build());
      Thread thread = new Thread(() -> charge(client, words[1]));
      thread.setDaemon(true);
      thread.start();
    }
  }

  private static void charge(Onceward client, String key) {
    try {
      client.once("charge", key, String.class).run(attempt -> effect(key));
      System.out.println("ok " + key);
    } catch (Exception e) {
      System.out.println("failed " + key + " " + e);
    }
  }

  private static String effect(String key) throws InterruptedException {
    System.out.println("ran " + key);
    Thread.sleep(1500);
    return key;
  }
}
