package io.github.onceward.test.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** JSON values, converted values and embeddables inside the caller's entity. */
class EntityValueTest extends EntityCase {
  EntityValueTest() {
    jdbc.execute(Quote.SCHEMA);
    jdbc.update("INSERT INTO quote VALUES (?, '{\"days\":0}', 'a')", ref);
    jdbc.update("INSERT INTO quote_items VALUES (?, 0)", ref);
  }

  private Quote quote() {
    return entities.find(Quote.class, ref);
  }

  @Override
  List<String> describeRows() {
    return jdbc.queryForList(
        """
        SELECT format('days=%s memo=%s items=%s', terms->>'days', memo, quantity)
        FROM quote JOIN quote_items ON quote_id = id WHERE id = ?
        """,
        String.class, ref);
  }

  @Test
  void valuesWithoutEqualsDoNotOverwriteAConcurrentUpdate() throws Exception {
    String update = "UPDATE quote SET terms = '{\"days\":7}', memo = 'b' WHERE id = ?";
    Runnable controller =
        () ->
            call(
                quote().id,
                unused -> {
                  if (failures.get() > 0) {
                    CompletableFuture.runAsync(() -> jdbc.update(update, ref)).join();
                  }
                  charge();
                });
    assertEquals("200 charges=1 [days=7 memo=b items=0]", request(controller));
  }

  @Test
  void theCallersChangesToValuesWithoutEqualsAreSaved() throws Exception {
    Runnable controller =
        () -> {
          quote().terms.days++;
          quote().footer.memo.text += "b";
          call(ref, unused -> charge());
        };
    assertEquals("200 charges=1 [days=1 memo=ab items=0]", request(controller));
  }

  @Test
  void unchangedValuesCanBeArguments() throws Exception {
    Runnable controller =
        () -> call(List.of(quote().terms, quote().footer, quote().items.get(0)), parts -> charge());
    assertEquals("200 charges=1 [days=0 memo=a items=0]", request(controller));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aLoadedSetWithoutEqualsStopsTheTriesOnlyIfChanged(boolean isChanged) throws Exception {
    jdbc.update("INSERT INTO quote_extras VALUES (?, 1), (?, 2)", ref, ref);
    Runnable controller =
        () -> {
          quote().extras.forEach(item -> item.quantity = isChanged ? 2 : item.quantity);
          call(
              ref,
              unused -> {
                quote().extras.forEach(item -> item.quantity += 10);
                charge();
              });
        };
    if (isChanged) {
      assertEquals("500 charges=0 [days=0 memo=a items=0]", request(controller));
    }
    assertEquals("200 charges=1 [days=0 memo=a items=0]", request(controller));
    String extras = "SELECT quantity FROM quote_extras WHERE quote_id = ? ORDER BY 1";
    assertEquals(List.of(isChanged ? 12 : 11, 12), jdbc.queryForList(extras, Integer.class, ref));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aChangeToAPassedElementStopsTheTries(boolean passesCollection) throws Exception {
    Runnable controller =
        () -> {
          Quote.Item item = quote().items.get(0);
          call(
              passesCollection ? quote().items : item,
              unused -> {
                item.quantity++;
                charge();
              });
        };
    assertEquals("500 charges=0 [days=0 memo=a items=0]", request(controller));
    assertEquals("200 charges=1 [days=0 memo=a items=1]", request(controller));
  }

  @Test
  void aLateChangeToAPassedNestedValueFailsBeforeTheCommit() throws Exception {
    Runnable controller =
        () ->
            call(
                quote().footer.memo,
                memo -> {
                  charge();
                  memo.text = "b";
                });
    assertEquals("500 charges=1 [days=0 memo=a items=0]", request(controller));
  }
}
