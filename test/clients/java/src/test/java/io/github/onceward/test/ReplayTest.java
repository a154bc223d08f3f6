package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.google.gson.reflect.TypeToken;
import io.github.onceward.Effect;
import io.github.onceward.JsonCodec;
import io.github.onceward.Onceward;
import io.github.onceward.Outcome;
import java.io.IOException;
import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.sql.Timestamp;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.Date;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A replay equals the first result, and a fingerprint tells requests apart, with every codec. */
class ReplayTest extends ClientTestBase {
  private static final long SEED = Long.parseLong(System.getenv().getOrDefault("SEED", "1"));
  private static final Onceward JACKSON_2 =
      withJackson(
          new ObjectMapper()
              .findAndRegisterModules()
              .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS));
  private static final Onceward JACKSON_3 = withJackson(new tools.jackson.databind.ObjectMapper());

  sealed interface Payment {}

  record Paid(String order) implements Payment {}

  record Refunded(String order) implements Payment {}

  record Declined(String order, String reason) implements Payment {}

  record History(List<Payment> payments) {}

  record Typed(
      String text,
      long cents,
      BigDecimal amount,
      Date date,
      OffsetDateTime at,
      Set<String> tags,
      Map<String, List<Integer>> lines) {}

  record Untyped(Object value) {}

  static class Card {
    public String holder = "u1";
  }

  static class CreditCard extends Card {
    public int limit = 5;
  }

  record Wallet(Card card) {}

  /** Has no getters, so Jackson 3 writes it as an empty object. */
  static class Money {
    private long cents;

    static Money of(long cents) {
      Money money = new Money();
      money.cents = cents;
      return money;
    }
  }

  record Price(Money money) {}

  private static Onceward withJackson(Object mapper) {
    return Onceward.builder().json(JsonCodec.jackson(mapper)).build();
  }

  static List<Onceward> clients() {
    return List.of(CLIENT, JACKSON_2, JACKSON_3);
  }

  private static Object replay(Onceward client, Type type, Object value) {
    var once = client.once(UUID.randomUUID().toString(), "order", type);
    assertSame(value, once.run(attempt -> value));
    return once.run(attempt -> "a second run");
  }

  private static String text(Random random) {
    List<String> pieces = List.of("a", "7", "\"", "\\", "\n", "\0", "é", "😀", "<", "null");
    return random
        .ints(random.nextInt(5), 0, pieces.size())
        .mapToObj(pieces::get)
        .collect(Collectors.joining());
  }

  private static Payment payment(Random random) {
    String order = text(random);
    return List.of(new Paid(order), new Refunded(order), new Declined(order, text(random)))
        .get(random.nextInt(3));
  }

  private static Typed typed(Random random) {
    Date date = new Date(random.nextLong(4_000_000_000_000L));
    return new Typed(
        text(random),
        random.nextLong(),
        BigDecimal.valueOf(random.nextLong(), random.nextInt(6)),
        date,
        date.toInstant().atOffset(ZoneOffset.ofHours(random.nextInt(-11, 12))),
        new LinkedHashSet<>(List.of(text(random), text(random), text(random))),
        Map.of(text(random), random.ints(2).boxed().toList()));
  }

  private static Object anything(Random random, int depth) {
    return switch (random.nextInt(depth == 0 ? 7 : 11)) {
      case 0 -> text(random);
      case 1 -> random.nextLong();
      case 2 -> random.nextInt();
      case 3 -> random.nextDouble();
      case 4 -> payment(random);
      case 5 -> typed(random);
      case 6 -> new BigInteger(80, random);
      case 7 -> Arrays.asList(anything(random, depth - 1), null);
      case 8 -> Set.of(anything(random, depth - 1));
      case 9 -> Map.of(random.nextInt(), anything(random, depth - 1));
      default -> Map.of(text(random), anything(random, depth - 1));
    };
  }

  @ParameterizedTest(autoCloseArguments = false)
  @MethodSource("clients")
  void generatedResultsOfDeclaredTypesAreReplayedEqual(Onceward client) {
    Random random = new Random(SEED);
    for (int round = 0; round < 25; round++) {
      Typed typed = typed(random);
      Payment payment = payment(random);
      assertEquals(typed, replay(client, Typed.class, typed), "SEED=" + SEED);
      assertEquals(payment, replay(client, Payment.class, payment), "SEED=" + SEED);
    }
    assertEquals(List.of(), warnings, "SEED=" + SEED);
  }

  @ParameterizedTest(autoCloseArguments = false)
  @MethodSource("clients")
  void generatedUntypedResultsWarnExactlyIfTheirReplayDiffers(Onceward client) {
    Random random = new Random(SEED);
    for (int round = 0; round < 80; round++) {
      warnings.clear();
      Untyped value = new Untyped(anything(random, 3));
      assertEquals(
          value.equals(replay(client, Untyped.class, value)),
          warnings.isEmpty(),
          "SEED=" + SEED + " " + value + warnings);
    }
  }

  @Test
  void theDefaultCodecKeepsWholeNumbersAndNestedSealedTypes() {
    Map<String, Object> numbers = Map.of("cents", 100L, "id", 9_007_199_254_740_993L, "rate", 2.0);
    assertEquals(numbers, replay(CLIENT, Map.class, numbers));
    List<Payment> payments = List.of(new Paid("1"), new Refunded("1"));
    assertEquals(payments, replay(CLIENT, new TypeToken<List<Payment>>() {}.getType(), payments));
    assertEquals(new History(payments), replay(CLIENT, History.class, new History(payments)));
    assertEquals(List.of(), warnings);
  }

  @Test
  void aLostFieldWarnsOnceAndFailsOnlyTheAffectedReplays() {
    List<Card> cards = List.of(new Card(), new CreditCard(), new CreditCard());
    cards.forEach(card ->
        CLIENT.once(id, "" + cards.indexOf(card), Wallet.class).run(attempt -> new Wallet(card)));
    assertEquals(1, warnings.size());
    assertEquals("u1", CLIENT.once(id, "0", Wallet.class).run(attempt -> null).card().holder);
    expectText(
        "card.limit",
        notRun(Outcome.RESULT_GONE, () -> CLIENT.once(id, "2", Wallet.class).run(attempt -> null)));
  }

  @Test
  void stateThatTheCodecDropsFailsTheReplay() {
    expectText(
        "field money",
        notRun(Outcome.RESULT_GONE, () -> replay(JACKSON_3, Price.class, new Price(Money.of(5)))));
    expectText(
        "field $", notRun(Outcome.RESULT_GONE, () -> replay(CLIENT, Card.class, new Card() {})));
  }

  private <T> T fromRow(Class<T> type, T value) throws IOException {
    DataSource database = Servers.databases().get(0);
    Effect<T, IOException> effect =
        attempt -> {
          T result = attempt.inTx(database, type, tx -> value);
          if (attempt.number() == 1) {
            throw new IOException("crash");
          }
          return result;
        };
    var once = CLIENT.once(id, type.getName(), type).repeatable();
    assertThrows(IOException.class, () -> once.run(effect));
    return once.run(effect);
  }

  @Test
  void aResultFromTheEffectsRowFollowsTheSameRules() throws IOException {
    assertEquals(new Refunded("1"), fromRow(Payment.class, new Refunded("1")));
    expectText(
        "card.limit",
        notRun(Outcome.RESULT_GONE, () -> fromRow(Wallet.class, new Wallet(new CreditCard()))));
  }

  record Order(@JsonProperty("total") BigDecimal amount, Set<String> tags, List<String> lines) {
    static Order of(String amount, String tags, String lines) {
      return new Order(
          new BigDecimal(amount),
          new LinkedHashSet<>(List.of(tags.split(""))),
          List.of(lines.split("")));
    }
  }

  private String send(Onceward client, Object request) {
    return client
        .once(id, "order", String.class)
        .fingerprint(request)
        .run(attempt -> UUID.randomUUID().toString());
  }

  @ParameterizedTest(autoCloseArguments = false)
  @MethodSource("clients")
  void fingerprintsIgnoreTrailingZerosAndTheOrderOfSets(Onceward client) {
    assertEquals(
        send(client, Order.of("10.50", "ab", "ab")), send(client, Order.of("10.5", "ba", "ab")));
    notRun(Outcome.MISMATCH, () -> send(client, Order.of("10.51", "ab", "ab")));
    notRun(Outcome.MISMATCH, () -> send(client, Order.of("10.5", "ab", "ba")));
  }

  @Test
  void aDecimalHasTheFingerprintOfItsText() {
    assertEquals(
        send(CLIENT, Map.of("amount", new BigDecimal("100.00"))),
        send(CLIENT, "{\"amount\":\"100\"}"));
  }

  /** Java 20 changed the space before AM and PM, which an early build put into fingerprints. */
  @ParameterizedTest
  @ValueSource(strings = {" ", "\u202f"})
  void aDateMatchesTheFingerprintOfAnEarlyBuildOnAnyJava(String space) {
    Timestamp at = Timestamp.valueOf("2026-01-02 15:04:05");
    String stored = "[\"Jan 2, 2026, 3:04:05%sPM\",\"Jan 2, 2026, 3:04:05%<sPM\",\"1\u202fPM\"]";
    Date date = new Date(at.getTime());
    assertEquals(
        send(CLIENT, stored.formatted(space)), send(CLIENT, List.of(date, at, "1\u202fPM")));
    notRun(Outcome.MISMATCH, () -> send(CLIENT, List.of(new Date(0), at, "1\u202fPM")));
    notRun(Outcome.MISMATCH, () -> send(CLIENT, List.of(date, at, "1 PM")));
  }

  @Test
  void fingerprintsIncludeStateThatTheCodecDrops() {
    assertEquals(send(JACKSON_3, new Price(Money.of(5))), send(JACKSON_3, new Price(Money.of(5))));
    notRun(Outcome.MISMATCH, () -> send(JACKSON_3, new Price(Money.of(9))));
  }
}
